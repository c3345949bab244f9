import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Copy, Partition, Span, WholeJob} from './api';
import {hasPassed, workerOf} from './journey';
import {movesBetween} from './moves';
import {featureMapOf, labelOf, layersOf, shortName, stagesOf} from './stages';

const values = (names: string[]) => names.map(name => ({name, type: 'float32', shape: [1, 8]}));
const partition = (name: string, kind: string, layers: string[], inputs: string[], outputs: string[]): Partition =>
  ({name, kind, layers, inputs: values(inputs), outputs: values(outputs), weight_bytes: 0});
const left = partition('h01.0', 'horizontal', ['fc'], ['b'], ['c#0']);
const right = partition('h01.1', 'horizontal', ['fc'], ['b'], ['c#1']);
const plan = [
  partition('ingest', 'ingest', [], ['@image'], ['a', '@picture']),
  partition('v01', 'vertical', ['conv', 'pool'], ['a'], ['b']),
  left,
  right,
  partition('report', 'report', [], ['c#0', 'c#1', '@picture'], ['@answer']),
];
const job = (state: string, ...spans: [string, string, string][]) =>
  ({state, spans: spans.map(([partition, worker, outcome]) => ({partition, worker, outcome}) as Span)}) as WholeJob;

test('slices share a stage, and partitions are named by their layers', () => {
  assert.deepEqual(stagesOf(plan).map(stage => stage.map(one => labelOf(one, layersOf(plan)))), [['decode'], ['layers 1–2'], ['layer 3', 'layer 3'], ['result']]);
});

test('a layer’s name loses its operator, and the words that most layers share', () => {
  const shorten = (...layers: string[]) => layers.map(layer => shortName(layer, layers));
  assert.deepEqual(shorten('/conv1/Conv', '/fc/Gemm', 'Conv_41', '/Gemm'), ['conv1', 'fc', 'Conv_41', '/Gemm']);
  assert.deepEqual(shorten('net.stem.conv', 'net.body.stages.0.conv', 'net.body.stages.0.pool', 'net.body.stages.0.add', 'head.1'),
                   ['stem.conv', 'stages.0.conv', 'stages.0.pool', 'stages.0.add', 'head.1']);
});

test('a partition shows its largest feature map, and never an overlap', () => {
  const outputs = Object.entries({'small': 7, 'large': 14, '@overlap#0': 28}).map(([name, side]) => ({name, type: 'float32', shape: [1, 4, side, side]}));
  assert.equal(featureMapOf({...left, outputs})?.name, 'large');
});

test('the replay waits for every slice of a stage', () => {
  const half = job('running', ['h01.0', 'w1', 'stored'], ['h01.1', 'w2', 'running']);
  assert.deepEqual([undefined, half, job('done')].map(one => hasPassed([left, right], one)), [false, false, true]);
  assert.ok(hasPassed([left], half));
});

test('the replay follows the attempt that counts', () => {
  assert.equal(workerOf(left, job('running', ['h01.0', 'w1', 'lost'], ['h01.0', 'w2', 'running'])), 'w2');
  assert.equal(workerOf(left, job('done', ['h01.0', 'w1', 'stored'], ['h01.0', 'w2', 'outvoted'])), 'w1');
});

test('a partition moves to the worker that has newly got it', () => {
  const copy = (partition: string, worker: string) => ({plan: 'm@1', partition, worker}) as Copy;
  const moves = movesBetween([copy('a', 'w1'), copy('a', 'w2'), copy('b', 'w1'), copy('b', 'w2')], [copy('a', 'w1'), copy('a', 'w3'), copy('b', 'w1')], 0);
  assert.deepEqual(moves.map(({partition, from, to}) => [partition, from, to]), [['a', 'w2', 'w3'], ['b', 'w2', undefined]]);
});
