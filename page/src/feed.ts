// What happened, in sentences: what differs between two looks at the cluster. Pure.
import type {Copy, Job, Model, Status, Worker} from './api';
import {plural} from './words';

export interface Cluster {
  workers: Worker[];
  models: Model[];
  copies: Copy[];
  jobs: Job[];
  status: Status;
}

export interface Entry {
  at: Date;
  text: string;
  bad?: boolean;
  undated?: boolean;  // It happened at an unknown time before the page was opened.
  job?: string;
}

export const MOST_ENTRIES = 100;

// Failures are the hub's incidents.
function workersNews(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const entries: Omit<Entry, 'at'>[] = [];
  const known = new Map(before.workers.map(worker => [worker.id, worker]));
  for (const worker of after.workers) {
    const old = known.get(worker.id);
    const {id} = worker;
    if (!old && worker.online) entries.push({text: `${id} has joined`});
    if (!old?.draining && worker.draining) entries.push({text: `${id} is being drained: its partitions move to others`});
    if (worker.problem && worker.problem !== old?.problem) entries.push({text: `${id}: ${worker.problem}`, bad: true});
  }
  return entries;
}

// Of workers that are still there: the manager found something better.
function moves(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const online = new Set(after.workers.filter(worker => worker.online).map(worker => worker.id));
  const counts = new Map<string, number>();
  for (const old of before.copies) {
    const copies = after.copies.filter(copy => copy.plan === old.plan && copy.partition === old.partition);
    const next = copies.find(copy => copy.worker && copy.worker !== old.worker);
    if (!online.has(old.worker) || !next || copies.some(copy => copy.worker === old.worker)) continue;
    const way = `from ${old.worker} to ${next.worker}`;
    counts.set(way, (counts.get(way) ?? 0) + 1);
  }
  return [...counts].map(([way, count]) => ({text: `${plural(count, 'partition')} moved ${way}`}));
}

function modelsNews(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const entries: Omit<Entry, 'at'>[] = [];
  for (const model of after.models) {
    const old = before.models.find(({name}) => name === model.name);
    if (model.plan !== old?.plan && model.plan) {
      entries.push({text: `${model.name} runs in ${plural(model.partitions, 'partition')}`});
    }
    const bad = model.state !== 'waiting' || model.fits_nowhere || after.status.workers_online === 0;
    if (model.problem && model.problem !== old?.problem) entries.push({text: `${model.name}: ${model.problem}`, bad});
  }
  for (const {name} of before.models) {
    if (!after.models.some(model => model.name === name)) entries.push({text: `${name} was removed`});
  }
  return entries;
}

function jobsNews(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const known = new Set(before.jobs.filter(job => job.state === 'failed').map(({job}) => job));
  const errors = new Map<string, string[]>();
  for (const {job, state, error, name, source} of after.jobs) {
    if (state === 'failed' && !known.has(job)) errors.set(error, [...(errors.get(error) ?? []), name || source || `job ${job}`]);
  }
  const entries: Omit<Entry, 'at'>[] = [...errors].map(([error, jobs]) => (
    {text: `${jobs.length === 1 ? jobs[0] : `${jobs.length} jobs`} failed: ${error}`, bad: true}));
  const {accepting, problem} = after.status;
  if (!accepting && before.status.accepting) entries.push({text: `new jobs are refused: ${problem}`, bad: true});
  if (accepting && !before.status.accepting) entries.push({text: 'new jobs are accepted again'});
  return entries;
}

function controlNews(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const [old, leader] = [before, after].map(({status}) => status.control?.leader);
  return old && leader && leader !== old ? [{text: `${leader} was elected as the new leader`}] : [];
}

// Of a service without which jobs wait, or some of them. Workers have better sentences.
export function serviceNews(service: string, id: string, online: boolean): Omit<Entry, 'at'> {
  const name = id === service ? `the ${service}` : `the ${service} ${id}`;
  if (online) return {text: `${name} is back${service === 'hub' ? ': jobs resume from their checkpoints' : ''}`};
  return {text: `${name} is offline${service === 'hub' ? ': jobs wait for it' : ''}`, bad: true};
}

// Newest first.
export function tell(feed: Entry[], before: Cluster, after: Cluster, at: Date): Entry[] {
  const entries = [controlNews, workersNews, moves, modelsNews, jobsNews].flatMap(news => news(before, after));
  return [...entries.map(entry => ({...entry, at})).reverse(), ...feed].slice(0, MOST_ENTRIES);
}

/** The failures of models and jobs from before the page was opened. */
export const earlierEvents = ({models, jobs}: Cluster, at: Date): Entry[] => [
  ...models.filter(({state}) => state === 'failed').map(({name, problem}) => ({at, text: `${name}: ${problem}`, bad: true, undated: true})),
  ...jobs.filter(({state}) => state === 'failed').map(({job, name, source, error, finished_unix_ms}) => (
    {at: new Date(finished_unix_ms), text: `${name || (source ? `a frame from ${source}` : `job ${job}`)} failed: ${error}`, bad: true, job})),
];

export interface Move {
  plan: string;
  partition: string;
  from: string;
  to?: string;  // It is absent if the other copies carry on alone.
  at: number;
}

export function movesBetween(before: Copy[], after: Copy[], at: number): Move[] {
  const keyOf = ({plan, partition, worker}: Copy) => `${plan}/${partition}/${worker}`;
  const [old, current] = [new Set(before.map(keyOf)), new Set(after.map(keyOf))];
  return before.filter(copy => copy.worker && !current.has(keyOf(copy))).map(({plan, partition, worker}) => (
    {plan, partition, from: worker, to: after.find(copy => copy.plan === plan && copy.partition === partition && !old.has(keyOf(copy)))?.worker, at}));
}
