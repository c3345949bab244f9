// Jobs: what is stored of them, what they were answered, and when what was computed.
import {useRef} from 'preact/hooks';

import type {Answer, Camera, Job, Point, Result, WholeJob} from './api';
import type {Actions, State} from './state';
import {Overlay} from './overlay';
import {cropNotices, objectText, resultText} from './results';
import {duration, plural, time} from './words';

export const outcome = (job: Pick<Job, 'state' | 'error'> & Result) => (job.state === 'failed' ? job.error : resultText(job) ?? job.state);

export const CropNotices = ({answer}: {answer?: Answer | null}) => <>{cropNotices(answer ?? {}).map(notice => <p class="warning" key={notice}>{notice}</p>)}</>;

// Objects with the results of second models get a line each.
export function Outcome({job}: {job: WholeJob}) {
  const objects = job.answer?.detections ?? [];
  const isList = objects.some(({then}) => then);
  return (
    <>
      <p class={job.state === 'failed' ? 'bad' : 'answer'}>
        {isList ? plural(objects.length, 'object') : outcome({...job, ...job.answer, state: job.state, error: job.error})}
      </p>
      {isList && <ul class="objects" tabIndex={0} aria-label="Objects">{objects.map((found, i) => <li key={i}>{objectText(found)}</li>)}</ul>}
      <CropNotices answer={job.answer} />
    </>
  );
}

const MOST_SHOWN = 14;

// New jobs would push the focused one out, so the list stands still while the keyboard is in it.
export function Jobs({state, actions}: {state: State; actions: Actions}) {
  const list = useRef<HTMLUListElement>(null);
  const shown = useRef<Job[]>([]);
  const latest = state.cluster?.jobs.slice(0, MOST_SHOWN) ?? [];
  const isHeld = state.job || list.current?.querySelector(':focus-visible');
  shown.current = isHeld ? shown.current.map(old => latest.find(({job}) => job === old.job) ?? old) : latest;
  return (
    <ul class="jobs" ref={list}>
      {shown.current.map(job => (
        <li key={job.job} class={job.state}>
          <button onClick={() => actions.open(job.job)} title={`Show the timeline; accepted at ${time(new Date(job.accepted_unix_ms))}`}>
            {job.name || job.source || job.job}
          </button>
          <progress value={job.stored} max={Math.max(1, job.partitions)}
                    aria-label={`${job.stored} of ${plural(job.partitions, 'partition')} stored`} />
          <span class="outcome">{outcome(job)}</span>
          <span class="number">{job.state === 'done' ? duration(job.latency_ms) : ''}</span>
        </li>
      ))}
    </ul>
  );
}

interface Span {
  partition: string;
  worker: string;
  from: number;
  to?: number;
  lost?: string;  // why it was taken back
}

// Each time that a partition was given to a worker.
function spansOf({timeline}: WholeJob): Span[] {
  const spans: Span[] = [];
  for (const {event, ms, partition, worker = '', detail = ''} of timeline) {
    if (!partition) continue;
    const open = spans.filter(span => span.partition === partition && span.to === undefined);
    const own = open.findLast(span => !worker || span.worker === worker);
    const queued = open.find(span => detail.startsWith(`taken from ${span.worker},`));  // A stolen task never ran there.
    if (event === 'started' && queued) spans.splice(spans.indexOf(queued), 1);
    if (event === 'started') spans.push({partition, worker, from: ms});
    if (event === 'stored') open.forEach(span => (span.to = ms));
    if (event === 'recovered' && own) Object.assign(own, {to: ms, lost: detail || 'reassigned'});
  }
  return spans;
}

// A job can have hundreds of numbered tasks, such as windows[3]. Those of one partition share a row on each worker, unless they were lost.
export function rowsOf(job: WholeJob) {
  const rows = new Map<string | number, Span & {name: string; spans: Span[]}>();
  for (const [i, span] of spansOf(job).entries()) {
    const stem = span.partition.match(/^(.*)\[\d+\]$/)?.[1];
    const key = stem && !span.lost ? `${stem} ${span.worker}` : i;
    const row = rows.get(key);
    if (row) row.name = `${stem} ×${row.spans.push(span)}`;
    else rows.set(key, {...span, name: span.partition, spans: [span]});
  }
  return [...rows.values()];
}

export function Timeline({job}: {job: WholeJob}) {
  const end = Math.max(1, job.latency_ms, ...job.timeline.map(({ms}) => ms));
  const percent = (ms: number) => `${(100 * ms) / end}%`;
  return (
    <div class="timeline">
      <ol>
        {rowsOf(job).map(({name, worker, from: start, lost, spans}, i) => (
          <li key={i} class={lost ? 'lost' : ''} title={lost}>
            <span>{name} <span class="dim">{worker}</span></span>
            <span class="track">
              {spans.map(({partition, from, to = end}, n) => (
                <span key={n} title={lost ?? `${partition}: ${duration(to - from)}`} style={{left: percent(from), width: `max(3px, ${percent(to - from)})`}} />
              ))}
            </span>
            <span class="number">{duration(Math.max(...spans.map(({to = end}) => to)) - start)}</span>
          </li>
        ))}
      </ol>
      <p class="axis"><span>0</span><span>{duration(end)}</span></p>
      <p class="legend"><span>On a worker</span><span class="reassigned">Lost and reassigned</span></p>
      {job.waits_for.length > 0 && <p class="warning">Waiting for {job.waits_for.join('; ')}</p>}
    </div>
  );
}

// A picture with its boxes; the network's pixels are the answer's, whatever the size on the screen.
export function Framed({src, answer, alt, camera, path}: {src: string; answer?: Answer | null; alt: string; camera?: Camera; path?: Point[]}) {
  return (
    <span class="framed">
      <img src={src} alt={alt} onError={event => { event.currentTarget.hidden = true; }} onLoad={event => { event.currentTarget.hidden = false; }} />
      {answer && <Overlay answer={answer} camera={camera} path={path} />}
    </span>
  );
}
