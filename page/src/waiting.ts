// Says why a job cannot go on. Pure functions.
import type {Job} from './api';
import type {Cluster} from './state';

/** It returns nothing for a job that has ended, or that only needs time. */
export function waitingText({state, model}: Pick<Job, 'state' | 'model'>, {workers, models, status}: Cluster): string | undefined {
  if (state !== 'waiting' && state !== 'running') return undefined;
  if (status.accelerators?.some(one => one.model === model && one.state === 'serving')) return undefined;
  if (workers.some(({awaited}) => awaited)) return undefined;
  if (!workers.some(({online}) => online)) return 'Waiting: no worker is online';
  const own = models.find(({name}) => name === model);
  return own?.available === false && own.problem ? `Waiting: ${own.problem}` : undefined;
}
