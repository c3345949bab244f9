// A job's attempts over time, and its checkpoints.
import {useLayoutEffect, useRef, useState} from 'preact/hooks';

import type {Channel, Checkpoint, Span, WholeJob} from './api';
import {perform} from './gateway';
import {Outcome} from './jobs';
import type {Followed} from './state';
import {bytes, duration, list, sentence} from './words';

// A job can have hundreds of numbered tasks, such as windows[3]. Those of one partition share a row on each worker, unless they failed.
export function rowsOf(spans: Span[]) {
  const rows = new Map<string | number, Span & {name: string; spans: Span[]}>();
  for (const [i, span] of spans.entries()) {
    const stem = span.partition.match(/^(.*)\[\d+\]$/)?.[1];
    const key = stem && !span.failure ? `${stem} ${span.worker} ${span.text}` : i;
    const row = rows.get(key);
    if (row) row.name = `${stem} ×${row.spans.push(span)}`;
    else rows.set(key, {...span, name: span.partition, spans: [span]});
  }
  return [...rows.values()];
}

const markOf = ({failure, again, outcome, text}: Span) => (failure ? '✕' : again ? '↻' : text.startsWith('checkpoint') ? '◆' : outcome === 'agreed' ? '✓' : '');

function Timeline({job}: {job: WholeJob}) {
  const end = Math.max(1, job.latency_ms, ...job.timeline.map(({ms}) => ms));
  const percent = (ms: number) => `${(100 * ms) / end}%`;
  const resumptions = job.timeline.filter(({event}) => event === 'resumed' || event === 'recovered');
  return (
    <div class="timeline">
      {job.story && <p class="advice story">{job.story}</p>}
      <ol>
        {rowsOf(job.spans ?? []).map((row, i) => (
          <li key={i} class={`${row.outcome} ${row.failure ? 'failure' : row.saved ? 'saved' : row.again ? 'again' : ''}`}>
            <span>{row.name} <span class="dim">{row.name && 'on '}{row.worker}</span></span>
            <span class="track">
              {row.spans.map(({partition, from_ms, to_ms}, n) => (
                <span key={n} title={`${partition}: ${duration(to_ms - from_ms)}`} style={{left: percent(from_ms), width: `max(3px, ${percent(to_ms - from_ms)})`}} />
              ))}
              {resumptions.map(({n, ms}) => <i key={n} style={{left: percent(ms)}} />)}
            </span>
            <span class="fate">{markOf(row)} {row.text}</span>
          </li>
        ))}
      </ol>
      <p class="axis"><span>0</span><span>{duration(end)}</span></p>
      <p class="legend">
        <span>◆ The hub has stored this partition’s output, so it need not run again.</span>
        {resumptions.length > 0 && <span>┊ The job resumed here.</span>}
      </p>
      {!job.spans && job.stored > 0 && <p class="warning">Timelines need a hub of 0.6.0; use <code>hyps describe job</code>.</p>}
      {job.waits_for.length > 0 && <p class="warning">Waiting for {job.waits_for.join('; ')}</p>}
    </div>
  );
}

function Plane({channel: {index, width, height, pixels}}: {channel: Channel}) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useLayoutEffect(() => {
    const rgba = [...atob(pixels)].flatMap(byte => [...Array<number>(3).fill(byte.charCodeAt(0)), 255]);
    canvas.current?.getContext('2d')?.putImageData(new ImageData(new Uint8ClampedArray(rgba), width, height), 0, 0);
  }, [pixels]);
  return <canvas ref={canvas} width={width} height={height} role="img" aria-label={`Channel ${index}`} title={`Channel ${index}`} />;
}

function CheckpointRow({job, checkpoint}: {job: string; checkpoint: Checkpoint}) {
  const {partition, worker, tensor, shape, digest, agree, differ, kept} = checkpoint;
  const [drawn, setDrawn] = useState<Channel[] | Error>([]);
  const draw = () => perform('channels', {name: `${job}/${tensor}`}).then(reply => setDrawn(JSON.parse(reply).channels), setDrawn);
  const votes = `${list(agree)} agreed${differ.length > 0 ? `, ${list(differ)} differed` : ''}`;
  return (
    <li title={tensor}>
      <b>{partition}</b> {[`from ${worker}`, shape.join('×'), bytes(checkpoint.bytes), digest.slice(0, 8), agree.length > 0 && votes].filter(Boolean).join(' · ')}{' '}
      {kept ? shape.length > 1 && <button class="link" aria-label={`Draw ${partition}`} onClick={draw}>Draw</button> : <span class="dim">no longer needed</span>}
      {drawn instanceof Error ? <p class="warning">{sentence(drawn.message)}</p> : <p class="planes">{drawn.map(one => <Plane key={one.index} channel={one} />)}</p>}
    </li>
  );
}

export const JobView = ({followed: {job, problem, whole, checkpoints = []}}: {followed: Followed}) => (
  <div class="job">
    <div role="status">{whole && !problem ? <Outcome job={whole} /> : <p class={problem ? 'bad' : 'answer'}>{problem ?? 'waiting'}</p>}</div>
    {whole && <Timeline job={whole} />}
    {checkpoints.length > 0 && <h3 class="hint">Checkpoints</h3>}
    <ul class="checkpoints">{checkpoints.map(one => <CheckpointRow key={job + one.tensor} job={job} checkpoint={one} />)}</ul>
  </div>
);
