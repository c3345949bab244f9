import assert from 'node:assert/strict';
import {test} from 'node:test';

import type {Copy, Job, Model, Status, Worker} from './api';
import {movesBetween, serviceNews, tell, type Cluster} from './feed';

const worker = (id: string, more: Partial<Worker> = {}): Worker => ({
  id, online: true, draining: false, zone: 'safe', cores: 4, memory_bytes: 1, resident_bytes: 1, arriving_bytes_per_s: 0,
  tasks: 0, done: 0, compute_ms: 0, problem: '', reputation: {agreements: 0, lies: 0, quarantined: false}, ...more,
} as Worker);
const copy = (partition: string, at: string): Copy => ({
  model: 'm', plan: 'm@1', partition, kind: 'vertical', worker: at, runs: 0, running: 0, replicas: 1, state: 'loaded',
} as Copy);
const model = {
  name: 'm', state: 'ready', problem: '', plan: 'm@1', partitions: 3, jobs_waiting: 0, jobs_running: 3, jobs_done: 0, jobs_failed: 0,
} as Model;
const cluster = (more: Partial<Cluster> = {}): Cluster => ({
  workers: [worker('w1'), worker('w2')],
  models: [model],
  copies: [copy('a', 'w1'), copy('b', 'w2'), copy('c', 'w2')],
  jobs: [],
  status: {
    unix_ms: 0, release: '', workers_online: 2, workers_offline: 0, jobs_waiting: 0, jobs_running: 3, jobs_done: 0, jobs_failed: 0,
    accepting: true, problem: '',
  } as Status,
  ...more,
});
const at = new Date(0);
const texts = (before: Cluster, after: Cluster) => tell([], before, after, at).map(({text}) => text);

test('services come and go', () => {
  assert.equal(serviceNews('hub', 'hub', false).text, 'the hub is offline: jobs wait for it');
  assert.equal(serviceNews('voter', 'v2', true).text, 'the voter v2 is back');
});

test('nothing happened, nothing is told', () => assert.deepEqual(texts(cluster(), cluster()), []));

test('a new leader is named', () => {
  const led = (leader: string) =>
    cluster({status: {...cluster().status, control: {cluster: 'f0', node: leader, leader, nodes: [], survives_failure: true, problem: '', term: 1, retired: false}}});
  assert.deepEqual(texts(led('c1'), led('c2')), ['c2 was elected as the new leader']);
  assert.deepEqual(texts(led('c1'), led('c1')), []);
});

test('a partition moves to the worker that has newly got it', () => {
  const moves = movesBetween([copy('a', 'w1'), copy('a', 'w2'), copy('b', 'w1'), copy('b', 'w2')], [copy('a', 'w1'), copy('a', 'w3'), copy('b', 'w1')], 0);
  assert.deepEqual(moves.map(({partition, from, to}) => [partition, from, to]), [['a', 'w2', 'w3'], ['b', 'w2', undefined]]);
});

test('what moves between workers that are there is counted', () => {
  const after = cluster({copies: [copy('a', 'w1'), copy('b', 'w1'), copy('c', 'w1')]});
  assert.deepEqual(texts(cluster(), after), ['2 partitions moved from w2 to w1']);
});

test('drained workers, models and failed jobs are told', () => {
  const failed = {job: 'j', model: 'm', state: 'failed' as const, accepted_unix_ms: 0, finished_unix_ms: 0, latency_ms: 0, recoveries: 0,
                  stored: 0, partitions: 3, error: 'no image'};
  const after = cluster({
    workers: [worker('w1', {draining: true}), worker('w2'), worker('w3')],
    models: [{...model, plan: 'm@2'}],
    copies: [],
    jobs: [failed as Job],
  });
  assert.deepEqual(texts(cluster(), after).sort(), [
    'job j failed: no image',
    'm runs in 3 partitions',
    'w1 is being drained: its partitions move to others',
    'w3 has joined',
  ]);
});

test('a deployment is red only if it cannot succeed', () => {
  const isRed = (more: Partial<Model>) => tell([], cluster(), cluster({models: [{...model, problem: 'a reason', ...more}]}), at)[0]?.bad;
  assert.ok(!isRed({state: 'waiting'}));
  assert.ok(isRed({state: 'failed'}));
  assert.ok(isRed({state: 'waiting', fits_nowhere: true}));
});
