// Says why a job cannot go on. Pure functions.
import type {Job, Worker} from './api';
import type {Cluster} from './state';

export const takesWork = ({online, draining}: Worker) => online && !draining;

/** It returns nothing for a job that has ended, or that only needs time. */
export function waitingText({state, model}: Pick<Job, 'state' | 'model'>, {workers, models, status}: Cluster): string | undefined {
  if (state !== 'waiting' && state !== 'running') return undefined;
  if (status.accelerators?.some(one => one.model === model && one.state === 'serving')) return undefined;
  if (workers.some(({awaited}) => awaited)) return undefined;
  if (!workers.some(({online}) => online)) return 'Waiting: no worker is online';
  const own = models.find(({name}) => name === model);
  if (own?.available !== false || !own.problem) return undefined;
  return `Waiting: ${workers.some(takesWork) ? own.problem : 'every worker is drained'}`;
}
