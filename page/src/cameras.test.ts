import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Camera, Finding, Job} from './api';
import {filtered} from './filter';
import {latestPerSource, plainSource, ratesOf, sourcesOf} from './sources';

const frame = (source: string, finished_unix_ms: number) => ({model: 'm', state: 'done', source, finished_unix_ms}) as Job;
const camera: Camera = {
  name: 'door', display_name: '', model: 'm', state: 'online', problem: '', warnings: [], measured_fps: 2,
  zones: {yard: [[0, 0.5], [1, 0.5], [1, 1], [0, 1]]}, thresholds: {dog: 0.6},
  runs_on: '', url: '', gateway: '', fps: 5, rotation: 0, max_side: 1280,
};

test('a detection must reach its threshold and stand in a zone', () => {
  const dog = (score: number, bottom: number): Finding => ({id: 1, label: 'hound, Dog', score, box: [0, 0, 10, bottom]});
  const answer = {job: '', state: 'done', picture: {width: 100, height: 100}, detections: [dog(0.6, 100), dog(0.5, 100), dog(0.9, 40)]};
  assert.deepEqual(filtered(answer, camera).detections, [dog(0.6, 100)]);
  const classes = (score: number, probability: number) => filtered({...answer, top: [{id: 1, label: 'dog', score, probability}]}, camera).top?.length;
  assert.deepEqual([classes(7, 0.1), classes(-1, 0.9)], [0, 1]);
  assert.deepEqual(filtered(answer, {...camera, only: ['person']}).detections, []);
  assert.deepEqual(filtered(answer, {...camera, only: ['animal']}).detections, [dog(0.6, 100)]);
  assert.deepEqual(filtered(answer, {...camera, masks: camera.zones}).detections, []);
});

test('a quiet source stays beside a busy one, and only measured rates are shown', () => {
  const busy = Array.from({length: 50}, (_, i) => frame('busy', 5000 - 100 * i));
  const rates = (now: number) => latestPerSource([...busy, frame('quiet', 0)]).map(job => plainSource(job, busy, now).fps);
  assert.deepEqual(rates(5000), [10, undefined]);
  assert.deepEqual(rates(50_000), [undefined, undefined]);
});

test('a camera that stops reporting is marked and then dropped', () => {
  assert.deepEqual([0, 6000, 61_000].map(now => sourcesOf([], [{camera, at: 0}], now)[0]?.health), ['online', 'silent', undefined]);
});

test('the frame rates name what limits them', () => {
  assert.equal(ratesOf({asked_fps: 60, computed_fps: 7.04, reused_fps: 0, limited_by: 'workers'}), '60.0 fps asked for, 7.0 computed, 0.0 reused; limited by the workers');
  assert.equal(ratesOf({}), '');
});
