// Jobs and their results.
import {useRef} from 'preact/hooks';

import type {Answer, Camera, Job, Point, Result, WholeJob} from './api';
import type {Actions, Cluster, State} from './state';
import {Overlay} from './overlay';
import {cropNotices, objectText, resultText} from './results';
import {cameraName} from './sources';
import {waitingText} from './waiting';
import {duration, plural, time} from './words';

export const outcome = (job: Pick<Job, 'state' | 'error'> & Result) =>
  (job.state === 'failed' ? job.error?.replace('--preprocess', '“Preprocessing”') : resultText(job) ?? job.state);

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

const MOST_SHOWN = 8;

// New jobs would push the focused one out, so the list stands still while the keyboard is in it.
export function Jobs({state, actions, cluster}: {state: State; actions: Actions; cluster: Cluster}) {
  const list = useRef<HTMLUListElement>(null);
  const shown = useRef<Job[]>([]);
  const latest = cluster.jobs.slice(0, MOST_SHOWN);
  const isHeld = shown.current.length > 0 && (state.opened || list.current?.querySelector(':focus-visible'));
  shown.current = isHeld ? shown.current.map(old => latest.find(({job}) => job === old.job) ?? old) : latest;
  if (shown.current.length === 0) return <p class="dim">{cluster.status.jobs_done + cluster.status.jobs_failed > 0 ? 'The hub keeps no job at present.' : 'No image has arrived yet.'}</p>;
  return (
    <ul class="jobs" ref={list}>
      {shown.current.map(job => (
        <li key={job.job} class={job.state}>
          <button onClick={() => actions.go({job: job.job})} title={`Show the timeline; accepted at ${time(new Date(job.accepted_unix_ms))}`}>
            {job.name || cameraName(state, job.source ?? '') || job.job}
          </button>
          <progress value={job.stored} max={Math.max(1, job.partitions)}
                    aria-label={`${job.stored} of ${plural(job.partitions, 'partition')} stored`} />
          <span class="outcome">{job.recoveries > 0 && <b>↻ recovered: </b>}{job.in_doubt && <b class="bad">⚠ in doubt: </b>}{waitingText(job, cluster) ?? outcome(job)}</span>
          <span class="number">{job.state === 'done' ? duration(job.latency_ms) : ''}</span>
        </li>
      ))}
    </ul>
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
