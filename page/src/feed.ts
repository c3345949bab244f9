// What happened, in sentences: what differs between two looks at the cluster. Pure.
import type {Copy, Job, Model, Status, Worker} from './api';
import {list, plural} from './words';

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
  // Of a worker that is gone: its partitions, which move while people read.
  loss?: {worker: string; had: string[]; jobs: number};
}

export const MOST_ENTRIES = 100;
const MOVING_MS = 10_000;

const key = ({model, partition}: Copy) => `${model}/${partition}`;
const held = (copies: Copy[], worker: string) => copies.filter(copy => copy.worker === worker).map(key);

// "w2 is offline, 2 partitions moved to w1, 3 jobs continue"
export function loss(worker: string, had: string[], jobs: number, copies: Copy[]): string {
  const left = held(copies, worker).filter(name => had.includes(name));
  const moved = had.filter(name => !left.includes(name));
  const takers = [...new Set(copies.filter(copy => copy.worker && moved.includes(key(copy))).map(copy => copy.worker))];
  return [
    `${worker} is offline`,
    moved.length > 0 && takers.length > 0 && `${plural(moved.length, 'partition')} moved to ${list(takers.slice(0, 5))}`,
    left.length > 0 && `${plural(left.length, 'partition')} without a worker`,
    jobs > 0 && `${plural(jobs, 'job')} ${jobs === 1 ? 'continues' : 'continue'}`,
  ].filter(Boolean).join(', ');
}

function workersNews(before: Cluster, after: Cluster): Omit<Entry, 'at'>[] {
  const entries: Omit<Entry, 'at'>[] = [];
  const known = new Map(before.workers.map(worker => [worker.id, worker]));
  for (const worker of after.workers) {
    const old = known.get(worker.id);
    const {id} = worker;
    if (old?.online && !worker.online) {
      const had = held(before.copies, id);
      const jobs = after.status.jobs_running;
      entries.push({text: loss(id, had, jobs, after.copies), bad: true, loss: {worker: id, had, jobs}});
    }
    if (!old?.online && worker.online) entries.push({text: old ? `${id} is back` : `${id} has joined`});
    if (!old?.draining && worker.draining) entries.push({text: `${id} is being drained: its partitions move to others`});
    const suspect = worker.reputation.quarantined;
    if (suspect && !old?.reputation.quarantined) entries.push({text: `${id} returned an incorrect result and is quarantined`, bad: true});
    if (!suspect && old?.reputation.quarantined) entries.push({text: `${id} has left quarantine`});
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
  const old = feed.map(entry => {
    if (!entry.loss || at.getTime() - entry.at.getTime() > MOVING_MS) return entry;
    const {worker, had, jobs} = entry.loss;
    return {...entry, text: loss(worker, had, jobs, after.copies)};
  });
  return [...entries.map(entry => ({...entry, at})).reverse(), ...old].slice(0, MOST_ENTRIES);
}
