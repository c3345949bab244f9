// Asks the hub for the workers, models, jobs, incidents and throughput.
import type {Incident, Job, Minute, Overview, Partition, Status} from './api';
import {movesBetween} from './moves';
import {go} from './navigation';
import {hub, pollNow} from './polling';
import {latestPerSource} from './sources';
import type {Cluster} from './state';
import {change, state} from './store';

const MOVES_MS = 60_000;
const MAX_INCIDENTS = 100;
const RECENT_JOBS = 100;

// A gateway's cameras describe themselves.
export const noteSources = (jobs: Job[]) => change({latest: latestPerSource([...state.latest, ...jobs.filter(job => !job.from_gateway)])});

export async function lookAtRecentJobs() {
  const {jobs} = await hub.ask<{jobs: Job[]}>('jobs', {state: 'done', most: RECENT_JOBS});
  change({recent: jobs});
  noteSources(jobs);
}

const askForIncidents = () => hub.ask<{incidents: Incident[]}>('incidents').then(({incidents}) => incidents, () => state.incidents);

// The overview has only the latest ones.
async function withOlder(latest: Incident[]): Promise<Incident[]> {
  const oldest = latest.at(-1);
  const index = state.incidents.findIndex(({unix_ms, text}) => unix_ms === oldest?.unix_ms && text === oldest.text);
  return !oldest ? [] : index < 0 ? askForIncidents() : [...latest, ...state.incidents.slice(index + 1)].slice(0, MAX_INCIDENTS);
}

export async function lookAtCluster() {
  const overview = await hub.ask<Overview>('overview').catch((error: Error) => {
    change({isSilent: true});
    throw error;
  });
  const {workers, models, partitions, status} = overview;
  const jobs = (overview.jobs as Job[]).sort((a, b) => (b.finished_unix_ms ?? Infinity) - (a.finished_unix_ms ?? Infinity) || 0);
  workers.sort((a, b) => a.id.localeCompare(b.id, 'en', {numeric: true}));  // w2 before w10
  const cluster: Cluster = {workers, models, copies: partitions, jobs, status};
  if (!state.cluster) await lookAtRecentJobs();
  noteSources(jobs);
  const incidents = await withOlder(overview.incidents);
  const now = performance.now();
  const moves = [...movesBetween(state.cluster?.copies ?? [], partitions, now), ...state.moves.filter(({at}) => now - at < MOVES_MS)];
  if (!state.place.view) go({view: status.cameras ? 'cameras' : 'cluster'}, 'correction');
  const endedOf = (one?: Status) => one && one.jobs_done + one.jobs_failed;
  if (state.place.view === 'cluster' && (state.isSilent || endedOf(status) !== endedOf(state.cluster?.status))) pollNow(lookAtHour);
  const previous = state.cluster && {workers: state.cluster.workers, copies: state.cluster.copies, at: state.at};
  change({cluster, previous, at: now, gone: new Set(), problem: '', isSilent: false, isHubDown: false});
  change({incidents, moves, verdicts: overview.verdicts, resultsPerSecond: overview.results_per_second});
  for (const plan of state.plans.keys()) {
    if (!models.some(model => model.plan === plan)) state.plans.delete(plan);
  }
  for (const {name, plan} of models) {
    if (!plan || state.plans.has(plan)) continue;
    const model = await hub.ask<{plan: string; plan_json: {partitions: Partition[]}}>('model', {name});
    if (model.plan_json) state.plans.set(model.plan, model.plan_json.partitions);
    change();
  }
}

export async function lookAtHour() {
  const {minutes} = await hub.ask<{minutes: Minute[]}>('hour');
  change({minutes});
}
