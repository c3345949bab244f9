import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {CameraEvent, CountedDay, Visit} from './api';
import {csvOf, rowsOf, spanOf, timesOf, widerPeriodOf} from './tally';
import {byDay, coverOf, pathOf} from './visit';
import {nameFor} from './words';

process.env.TZ = 'Asia/Kolkata';
const now = new Date('2026-12-30T12:00');
const event = (more: Partial<CameraEvent>) => ({score: 0.9, has_picture: true, picture: {width: 100, height: 100}, ...more}) as CameraEvent;
const visitAt = (time: string): Visit => ({sequence: 1, events: [event({captured_unix_ms: Date.parse(time)})]});

test('a tile shows the largest object that is not cut', () => {
  const [cut, whole, leave] = [event({box: [0, 10, 50, 60]}), event({box: [20, 10, 60, 50]}), event({box: [5, 5, 95, 95], has_picture: false})];
  assert.equal(coverOf({sequence: 1, events: [cut, whole, leave]}), whole);
  assert.deepEqual(pathOf({sequence: 1, events: [cut, whole]}), [[25, 60], [40, 50]]);
  assert.deepEqual(pathOf({sequence: 1, events: [cut, {...leave, path: [[1, 2], [3, 4]]}]}), [[1, 2], [3, 4]]);
});

test('visits are grouped by local day', () => {
  const days = byDay(['2026-12-29T23:59', '2026-12-30T00:01', '2026-12-28T09:00'].map(visitAt), now).map(([day]) => day);
  assert.deepEqual(days.slice(0, 2), ['Today', 'Yesterday']);
  assert.match(days[2] ?? '', /28 December 2026/);
});

test('counts follow a time zone with half an hour, and names stay text', () => {
  const days: CountedDay[] = [{unix_ms: Date.parse('2026-12-29T00:00Z'), counts: [
    {camera: 'door', line: '=1+"2"', label: 'Car', direction: 'up', quarters: [[73, 1], [74, 2], [77, 3]]},
    {camera: 'door', line: 'gate', label: 'dog', direction: 'up', quarters: [[74, 9]]},
  ]}];
  const today = spanOf({since_unix_ms: Date.parse('2026-12-30T00:00')}, now);
  assert.equal(timesOf(today).length, 24);
  assert.equal(timesOf(spanOf({}, now)).length, 7);
  assert.equal(csvOf(rowsOf(days, today, {label: 'person, car'})).split('\r\n')[1], '2026-12-30 00:00,"door","\'=1+""2""","Car","up",5');
  assert.deepEqual(rowsOf(days, spanOf({}, now), {label: 'car'}).map(({time, count}) => [time, count]), [['2026-12-29', 1], ['2026-12-30', 5]]);
});

test('counts know the groups of the hub, and the hour that repeats', context => {
  const zone = process.env['TZ'];
  context.after(() => void (process.env['TZ'] = zone));
  process.env['TZ'] = 'Europe/Berlin';
  const day: CountedDay = {unix_ms: Date.parse('2026-10-25T00:00Z'), counts: [{camera: 'door', line: 'gate', label: 'bus', direction: 'up', quarters: [[0, 1], [4, 2]]}]};
  assert.deepEqual(rowsOf([day], {since: 0, until: Infinity, by: 'hour'}, {label: 'vehicle'}).map(({time, count}) => `${time} ${count}`),
                   ['2026-10-25 02:00 1', '2026-10-25 02:00 2']);
});

test('a typed name becomes a valid one', () => {
  assert.deepEqual(['Door_1', 'Front Door', ' Haustür! ', '玄関'].map(name => nameFor(name, [])), ['Door_1', 'front-door', 'haustur', 'camera']);
  assert.equal(nameFor('裏口', ['camera']), 'camera-2');
});

test('counts cover whole quarters of an hour', () => {
  const at = (time: string) => Date.parse(`2026-12-30T${time}`);
  assert.deepEqual(widerPeriodOf({since: at('08:07'), until: at('08:08'), by: 'hour'}), [at('08:00'), at('08:15')]);
  assert.equal(widerPeriodOf({since: at('08:15'), until: at('09:00'), by: 'hour'}), undefined);
});
