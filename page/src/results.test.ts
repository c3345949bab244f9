import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Finding, Span} from './api';
import {captionOf, cropNotices, nestedBoxes, resultText} from './results';
import {rowsOf} from './timeline';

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
  const spans = [['windows[0]', 'w1'], ['windows[1]', 'w1', true], ['windows[10]', 'w1'], ['windows[1]', 'w2'], ['report', 'w1']]
    .map(([partition, worker, failure]) => ({partition, worker, failure}) as Span);
  assert.deepEqual(rowsOf(spans).map(({name, worker}) => `${name} ${worker}`), ['windows ×2 w1', 'windows[1] w1', 'windows[1] w2', 'report w1']);
});

test('puts agreeing replicas into one row, and an outvoted one into its own', () => {
  const spans = [['w1', 'agreed'], ['w2', 'outvoted'], ['w3', 'stored'], ['w4', 'unused']].map(([worker, outcome]) => ({partition: 'v01', worker, outcome}) as Span);
  assert.deepEqual(rowsOf(spans).map(({name, worker, agreed, spans}) => [name, worker, agreed, spans.length]), [['v01', 'w3', ['w1'], 3], ['v01', 'w2', [], 1]]);
});

test('says that a list may be cut', () => {
  assert.equal(resultText({detections: [{id: 0, label: 'cat', score: 0.5}], possibly_cut: true}), 'cat 50 %, and possibly more');
});

test('shows a class’s probability, and never a logit as a percentage', () => {
  assert.deepEqual([{score: 7.61, probability: 0.5}, {score: 7.61}].map(found => resultText({top: [{id: 0, label: 'cat', ...found}]})), ['cat 50 %', 'cat 7.61']);
});
