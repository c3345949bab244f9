// The cluster's events from before the page was opened.
import type {Incident, Job} from './api';
import type {Cluster, Entry} from './feed';

const label = ({name, source, job}: Job) => name || (source ? `a frame from ${source}` : `job ${job}`);

// A hub before 0.5.0 has no incidents, so only the present faults are known.
export function earlierEvents({workers, models, jobs}: Cluster, recent: Job[], incidents: Incident[], at: Date): Entry[] {
  const faults = [
    ...workers.filter(worker => !worker.online).map(({id}) => `${id} is offline`),
    ...workers.filter(worker => worker.reputation.quarantined).map(({id}) => `${id} is quarantined`),
    ...models.filter(model => model.state === 'failed').map(({name, problem}) => `${name}: ${problem}`),
  ];
  const ended = [...jobs.filter(job => job.state === 'failed'), ...recent.filter(job => job.recoveries > 0).slice(0, 5)];
  const dated = [
    ...incidents.map(({unix_ms, text, failure}) => ({at: new Date(unix_ms), text, bad: failure})),
    ...ended.map(job => ({
      at: new Date(job.finished_unix_ms),
      text: `${label(job)} ${job.state === 'failed' ? `failed: ${job.error}` : 'finished after a recovery'}`,
      bad: job.state === 'failed',
    })),
  ];
  return [
    ...faults.filter(fault => !incidents.some(({text}) => text === fault)).map(text => ({at, text, bad: true, undated: true})),
    ...dated.sort((a, b) => b.at.getTime() - a.at.getTime()),
  ];
}
