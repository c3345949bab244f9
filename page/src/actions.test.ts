import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Answer, CameraEvent} from './api';
import {definitionOf, newShape, pointsOf, shapesOf, withoutLastPoint, withPoint} from './shapes';
import {Tracks} from './tracks';
import {eventText, shellWords} from './words';

test('an untouched shape keeps its exact coordinates', () => {
  const shapes = shapesOf({zones: {yard: [[0, 0.12345], [1, 0], [1, 1]]}, lines: {gate: [[0.5, 0], [0.5, 1]]}, masks: {bush: [[0, 0], [0.1, 0], [0, 0.1]]}});
  assert.deepEqual(shapes.map(definitionOf), ['yard=0,0.12345,1,0,1,1', 'gate=0.5,0,0.5,1', 'bush=0,0,0.1,0,0,0.1']);
});

test('points are rounded and kept inside the image, and a line has two', () => {
  const line = withPoint(withPoint(newShape('line', []), [-0.1, 1 / 3]), [1.2, 0.5]);
  assert.equal(definitionOf(line), 'line1=0,0.333,1,0.5');
  assert.equal(withPoint(line, [0.2, 0.2], 0).text, '0.2,0.2,1,0.5');
  assert.equal(withPoint(line, [0.2, 0.2]).text, '0.2,0.2');
  assert.equal(withPoint(line, [0.01, 0.99]).text, '0,1');
  assert.equal(withoutLastPoint(line).text, '0,0.333');
  assert.equal(newShape('line', [line]).name, 'line2');
});

test('half-typed points are not drawn', () => {
  assert.deepEqual(pointsOf({kind: 'zone', name: 'z', text: '0.1, 0.2,x,1,0.5,'}), [[0.1, 0.2]]);
});

test('an image gets the tracks of its own job, for as long as it is shown', () => {
  const result = (job: number): Answer => ({job: String(job), state: 'done', detections: [{id: 0, track: job}]});
  const tracks = new Tracks();
  for (let job = 0; job < 1000; job++) tracks.add(result(job), [result(0)]);
  assert.deepEqual([0, 1, 999, 1000].map(job => tracks.of({job: String(job), state: 'done'})), [result(0), undefined, result(999), undefined]);
});

test('events are described in words', () => {
  const events = [{event: 'enter'}, {event: 'leave', zone: 'yard'}, {event: 'cross', line: 'gate', direction: 'left'}, {event: 'update'}];
  assert.deepEqual(events.map(event => eventText({label: 'car', track: 7, ...event} as CameraEvent)),
                   ['car #7 entered', 'car #7 left yard', 'car #7 crossed gate, going left', 'car #7 has a new reading']);
});

test('a suggested command is safe to paste', () => {
  assert.equal(shellWords(['hyps', 'a=0.1,1', "it's $HOME"]), String.raw`hyps a=0.1,1 'it'\''s $HOME'`);
});
