// Who is there, with memory, load and link.
import type {ComponentChildren} from 'preact';

import type {Accelerator, Worker} from './api';
import type {Actions, State} from './state';
import {bytes} from './words';

// Of its cores, since the last look; a worker counts a partition when it is done.
function loadOf(worker: Worker, state: State): number {
  const old = state.previous?.workers.find(({id}) => id === worker.id);
  if (!old || !state.previous) return 0;
  return Math.min(1, Math.max(0, worker.compute_ms - old.compute_ms) / Math.max(1, state.at - state.previous.at));
}

// A worker reserves a quarter of its memory for feature maps in transit.
const neededBy = ({id}: Worker, {cluster}: State) => cluster?.copies.reduce((sum, copy) => sum + (copy.worker === id ? copy.memory_bytes : 0), 0) ?? 0;

const Bar = ({part, name, text}: {part: number; name: string; text: string}) => (
  <div class="bar">
    <span>{name}</span>
    <span class="number">{text}</span>
    <meter value={Math.min(1, part)} aria-hidden="true" />
  </div>
);

const MARKS: Record<string, string> = {offline: '✕ ', quarantined: '⚠ ', slow: '▼ '};

export function WorkerCard({worker, state, actions, children}: {worker: Worker; state: State; actions: Actions; children: ComponentChildren}) {
  const {id, online, draining, zone, problem, reputation} = worker;
  const isOnline = online && !state.gone.has(id);
  const load = loadOf(worker, state);
  const what = !isOnline ? 'offline' : reputation.quarantined ? 'quarantined' : draining ? 'draining' : worker.slow ? 'slow' : worker.tasks ? 'busy' : 'ready';
  const verb = draining ? 'Resume' : 'Drain';
  return (
    <div class={`worker ${what}`} data-worker={id}>
      <h3>{id} <span class="what">{MARKS[what]}{what}</span></h3>
      {children}
      {what === 'quarantined' && <p class="dim">It still computes, but its votes do not count.</p>}
      <Bar name="weights" part={worker.resident_bytes / Math.max(1, worker.memory_bytes)}
           text={`${bytes(worker.resident_bytes)} of ${bytes(worker.memory_bytes)}`} />
      {isOnline && neededBy(worker, state) > worker.memory_bytes * 0.75 && <p class="dim">It unloads weights between tasks to make room.</p>}
      <Bar name="load" part={isOnline ? load : 0} text={`${Math.round(isOnline ? load * 100 : 0)} %`} />
      <p class="dim">
        {zone === 'safe' ? 'safe zone' : 'open zone'}
        {worker.arriving_bytes_per_s > 0 && `, link ${bytes(worker.arriving_bytes_per_s)}/s`}
        {reputation.lies > 0 && `, wrong outputs caught: ${reputation.lies}`}
      </p>
      {problem && <p class="bad">{problem}</p>}
      <button class="link" aria-label={`${verb} ${id}`} onClick={() => actions.showForm({kind: draining ? 'undrain' : 'drain', worker: id})}>{verb}</button>
    </div>
  );
}

const STATES: Record<string, string> = {starting: 'starting', unreachable: 'unreachable', trial: 'on trial', serving: 'serving', set_aside: 'set aside'};

export function AcceleratorCard({accelerator: {name, address, model, state, problem, host, compute_ms, load}}: {accelerator: Accelerator}) {
  const look = state === 'serving' ? 'ready' : state === 'unreachable' ? 'offline' : state === 'set_aside' ? 'quarantined' : 'draining';
  return (
    <div class={`worker ${look}`} data-accelerator={name}>
      <h3>{name} <span class="what">{STATES[state]}</span></h3>
      <Bar name="load" part={load} text={`${Math.round(load * 100)} %`} />
      <p class="dim">
        accelerator for {model} at {address}{host && `, through ${host}`}{state === 'serving' && `, ${Math.round(compute_ms)} ms per image`}
      </p>
      {problem && state !== 'starting' && <p class="bad">{problem}</p>}
    </div>
  );
}
