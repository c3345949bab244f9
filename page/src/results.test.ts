import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Finding, WholeJob} from './api';
import {rowsOf} from './jobs';
import {captionOf, cropNotices, nestedBoxes, resultText} from './results';

const plate: Finding = {id: 0, label: 'plate', score: 0.9, box: [1, 2, 3, 4], then: {reader: {text: 'AB123'}}};
const car: Finding = {id: 2, label: 'car', score: 0.8, then: {
  colour: {top: [{id: 1, label: 'red', score: 0.97}, {id: 0, label: 'blue', score: 0.03}]},
  plates: {detections: [plate]},
  reid: {embedding: [0.6, 0.8]},
  raw: {},
}};

test('describes the results of second models at every depth', () => {
  assert.equal(resultText({detections: [car, {id: 5, score: 0.5, then: {}}]}),
               'car 80 % (colour: red 97 %; plates: plate 90 % (reader: “AB123”); reid: embedding of 2 values; raw: tensors), class 5 50 %');
  assert.deepEqual([car, ...nestedBoxes(car)].map(captionOf), ['car · red', 'plate · AB123']);
});

test('tells an empty result from one that has only tensors', () => {
  assert.deepEqual([{text: ''}, {detections: []}, {top: []}, {}].map(resultText), ['no text', 'nothing found', 'nothing found', undefined]);
});

test('shows the summary of a result that the history has abridged', () => {
  assert.deepEqual([{summary: 'AB123'}, {summary: ''}].map(resultText), ['AB123', 'too large to keep']);
});

test('gives a notice only for a model that skipped objects', () => {
  assert.deepEqual(cropNotices({crops: {plates: {limit: 32, omitted: 1}, colour: {limit: 32, omitted: 0}}}),
                   ['plates skipped 1 object, because its limit is 32 crops per image.']);
});

test('puts a worker’s numbered tasks into one row, and a lost task into its own', () => {
  const timeline = [
    ['started', 0, 'windows[0]', 'w1'], ['started', 0, 'windows[1]', 'w2'], ['started', 1, 'windows[10]', 'w1'],
    ['stored', 4, 'windows[10]', 'w1'], ['stored', 5, 'windows[0]', 'w1'], ['recovered', 6, 'windows[1]', 'w2'],
    ['started', 6, 'windows[1]', 'w1'], ['stored', 8, 'windows[1]', 'w1'], ['started', 8, 'report', 'w1'],
  ].map(([event, ms, partition, worker]) => ({event, ms, partition, worker}));
  const rows = rowsOf({timeline} as WholeJob).map(({name, worker, lost, spans}) => [name, worker, lost, spans.map(({to}) => to)]);
  assert.deepEqual(rows, [['windows ×3', 'w1', undefined, [5, 4, 8]], ['windows[1]', 'w2', 'reassigned', [6]], ['report', 'w1', undefined, [undefined]]]);
});

test('shows a stolen task only where it ran, and ends a speculative copy with the first result', () => {
  const timeline = [
    {event: 'started', ms: 0, partition: 'windows[0]', worker: 'w1'},
    {event: 'started', ms: 2, partition: 'windows[0]', worker: 'w2', detail: 'taken from w1, where it was queued'},
    {event: 'started', ms: 7, partition: 'windows[0]', worker: 'w3'},
    {event: 'stored', ms: 9, partition: 'windows[0]', worker: 'w3'},
  ];
  assert.deepEqual(rowsOf({timeline} as WholeJob).map(({worker, from, to}) => [worker, from, to]), [['w2', 2, 9], ['w3', 7, 9]]);
});
