// Jobs: what is stored of them, what they were answered, and when what was computed.
import {useRef} from 'preact/hooks';

import type {Answer, Camera, Job, WholeJob} from './api';
import type {Actions, State} from './main';
import {Overlay} from './overlay';
import {duration, finding, plural, time} from './words';

export function outcome(job: Pick<Job, 'state' | 'error' | 'top' | 'detections'> & Pick<Answer, 'segments'>): string {
  if (job.state === 'failed') return job.error;
  const found = job.detections ?? job.segments;
  if (found) return found.map(finding).join(', ') || 'nothing found';
  return job.top?.[0] ? finding(job.top[0]) : job.top ? 'nothing found' : job.state;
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
export function spansOf({timeline}: WholeJob): Span[] {
  const spans: Span[] = [];
  for (const {event, ms, partition, worker = '', detail = ''} of timeline) {
    if (!partition) continue;
    const open = spans.findLast(span => span.partition === partition && span.to === undefined && (!worker || span.worker === worker));
    if (event === 'started') spans.push({partition, worker, from: ms});
    if (event === 'stored' && open) open.to = ms;
    if (event === 'recovered' && open) Object.assign(open, {to: ms, lost: detail || 'reassigned'});
  }
  return spans;
}

export function Timeline({job}: {job: WholeJob}) {
  const spans = spansOf(job);
  const end = Math.max(1, job.latency_ms, ...job.timeline.map(({ms}) => ms));
  const percent = (ms: number) => `${(100 * ms) / end}%`;
  return (
    <div class="timeline">
      <ol>
        {spans.map(({partition, worker, from, to = end, lost}, i) => (
          <li key={i} class={lost ? 'lost' : ''} title={lost}>
            <span>{partition} <span class="dim">{worker}</span></span>
            <span class="track"><span style={{left: percent(from), width: `max(3px, ${percent(to - from)})`}} /></span>
            <span class="number">{duration(to - from)}</span>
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
export function Framed({src, answer, alt, camera}: {src: string; answer?: Answer | null; alt: string; camera?: Camera}) {
  return (
    <span class="framed">
      <img src={src} alt={alt} onError={event => { event.currentTarget.hidden = true; }} onLoad={event => { event.currentTarget.hidden = false; }} />
      {answer && <Overlay answer={answer} camera={camera} />}
    </span>
  );
}
