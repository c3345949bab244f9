// Reconstructs events from before the page was opened, because the hub has no event log.
import type {Job} from './api';
import type {Cluster, Entry} from './feed';

const label = ({name, source, job}: Job) => name || (source ? `a frame from ${source}` : `job ${job}`);

export function earlierEvents({workers, models, jobs}: Cluster, recent: Job[], at: Date): Entry[] {
  const faults = [
    ...workers.filter(worker => !worker.online).map(({id}) => `${id} is offline`),
    ...workers.filter(worker => worker.reputation.quarantined).map(({id}) => `${id} is quarantined`),
    ...models.filter(model => model.state === 'failed').map(({name, problem}) => `${name}: ${problem}`),
  ];
  const ended = [...jobs.filter(job => job.state === 'failed'), ...recent.filter(job => job.recoveries > 0).slice(0, 5)];
  return [
    ...faults.map(text => ({at, text, bad: true, undated: true})),
    ...ended.sort((a, b) => b.finished_unix_ms - a.finished_unix_ms).map(job => ({
      at: new Date(job.finished_unix_ms),
      text: `${label(job)} ${job.state === 'failed' ? `failed: ${job.error}` : 'finished after a recovery'}`,
      bad: job.state === 'failed',
    })),
  ];
}
