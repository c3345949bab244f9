// A job's attempts over time, and its checkpoints.
import {useState} from 'preact/hooks';

import type {Channel, Checkpoint, Span, WholeJob} from './api';
import {Outcome} from './jobs';
import {Plane} from './maps';
import type {Actions, Followed} from './state';
import {bytes, duration, list, sentence, withoutFingerprint} from './words';

// A job can have hundreds of numbered tasks, such as windows[3]. Those of one partition share a row on each worker, unless they failed.
// A replica that agreed, or was not needed, shares the row of the attempt whose output was stored.
export function rowsOf(spans: Span[]) {
  const rows = new Map<string | number, Span & {name: string; spans: Span[]; agreed: string[]}>();
  const storedFor = ({partition, outcome}: Span) =>
    (outcome === 'agreed' || outcome === 'unused' ? spans.findLast(other => other.partition === partition && other.outcome === 'stored') : undefined);
  for (const span of spans) {
    const main = storedFor(span) ?? span;
    const stem = main.partition.match(/^(.*)\[\d+\]$/)?.[1];
    const key = stem && !main.failure ? `${stem} ${main.worker} ${main.text}` : spans.indexOf(main);
    const row = rows.get(key) ?? {...main, name: main.partition, spans: [], agreed: []};
    rows.set(key, row);
    row.spans.push(span);
    if (span !== main && span.outcome === 'agreed' && !row.agreed.includes(span.worker)) row.agreed.push(span.worker);
    const tasks = new Set(row.spans.map(({partition}) => partition)).size;
    if (tasks > 1) row.name = `${stem} ×${tasks}`;
  }
  return [...rows.values()];
}

const markOf = ({failure, again, outcome, text}: Span) => (failure ? '✕' : again ? '↻' : text.startsWith('checkpoint') ? '◆' : outcome === 'agreed' ? '✓' : '');

function Timeline({job, isExplained}: {job: WholeJob; isExplained: boolean}) {
  const end = Math.max(1, job.latency_ms, ...job.timeline.map(({ms}) => ms));
  const percent = (ms: number) => `${(100 * ms) / end}%`;
  const resumptions = job.timeline.filter(({event}) => event === 'resumed' || event === 'recovered');
  return (
    <div class="timeline">
      {job.story && <p class="advice story">{withoutFingerprint(job.story)}</p>}
      <ol>
        {rowsOf(job.spans ?? []).map((row, i) => (
          <li key={i} class={`${row.outcome} ${row.failure ? 'failure' : row.saved ? 'saved' : row.again ? 'again' : ''}`}>
            <span>{row.name} <span class="dim">{row.name && 'on '}{row.worker}</span></span>
            <span class="track">
              {row.spans.map(({partition, worker, outcome, from_ms, to_ms}, n) => (
                <span key={n} class={outcome} title={`${partition}: ${worker}, ${duration(to_ms - from_ms)}`} style={{left: percent(from_ms), width: `max(3px, ${percent(to_ms - from_ms)})`}} />
              ))}
              {resumptions.map(({n, ms}) => <i key={n} style={{left: percent(ms)}} />)}
            </span>
            <span class="fate">{markOf(row)} {row.text}{row.agreed.length > 0 && `; ${list(row.agreed)} agreed`}</span>
          </li>
        ))}
      </ol>
      <p class="axis"><span>0</span><span>{duration(end)}</span></p>
      <p class="legend">
        <span>◆ The hub has stored this partition’s output, so it need not run again.</span>
        {resumptions.length > 0 && <span>┊ The job resumed here.</span>}
      </p>
      {job.waits_for.length > 0 && !isExplained && <p class="warning">Waiting for {job.waits_for.join('; ')}</p>}
    </div>
  );
}

function CheckpointRow({job, checkpoint, actions}: {job: string; checkpoint: Checkpoint; actions: Actions}) {
  const {partition, worker, tensor, shape, digest, agree, differ, kept} = checkpoint;
  const [drawn, setDrawn] = useState<Channel[] | Error>([]);
  const draw = () => actions.fetchChannels(job, tensor).then(setDrawn, setDrawn);
  const votes = `${list(agree)} agreed${differ.length > 0 ? `, ${list(differ)} differed` : ''}`;
  return (
    <li title={tensor}>
      <b>{partition}</b> {[`from ${worker}`, shape.join('×'), bytes(checkpoint.bytes), digest.slice(0, 8), agree.length > 0 && votes].filter(Boolean).join(' · ')}{' '}
      {kept ? shape.length > 1 && <button class="link" aria-label={`Draw ${partition}`} onClick={draw}>Draw</button> : <span class="dim">no longer needed</span>}
      {drawn instanceof Error ? <p class="warning">{sentence(drawn.message)}</p> : <p class="planes">{drawn.map(one => <Plane key={one.index} channel={one} />)}</p>}
    </li>
  );
}

export const JobView = ({followed: {job, problem, whole, checkpoints = []}, waiting, actions}: {followed: Followed; waiting?: string; actions: Actions}) => (
  <div class="job">
    <div role="status">{whole && !problem && !waiting ? <Outcome job={whole} /> : <p class={problem ? 'bad' : 'answer'}>{problem ?? waiting ?? 'Asking the hub…'}</p>}</div>
    {whole && <Timeline job={whole} isExplained={Boolean(waiting)} />}
    {checkpoints.length > 0 && <h3 class="hint">Checkpoints</h3>}
    <ul class="checkpoints">{checkpoints.map(one => <CheckpointRow key={job + one.tensor} job={job} checkpoint={one} actions={actions} />)}</ul>
  </div>
);
