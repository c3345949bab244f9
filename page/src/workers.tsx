// Who is there, with memory, load and link.
import type {Accelerator, Worker} from './api';
import type {Actions, State} from './state';
import {bytes} from './words';

// Of its cores, since the last look; a worker counts a partition when it is done.
function loadOf(worker: Worker, state: State): number {
  const old = state.previous?.workers.find(({id}) => id === worker.id);
  if (!old || !state.previous) return 0;
  return Math.min(1, Math.max(0, worker.compute_ms - old.compute_ms) / Math.max(1, state.at - state.previous.at));
}

const Bar = ({part, name, text}: {part: number; name: string; text: string}) => (
  <div class="bar">
    <span>{name}</span>
    <span class="number">{text}</span>
    <meter value={Math.min(1, part)} aria-hidden="true" />
  </div>
);

function Card({worker, state, actions}: {worker: Worker; state: State; actions: Actions}) {
  const {id, online, draining, zone, problem, reputation} = worker;
  const isOnline = online && !state.gone.has(id);
  const load = loadOf(worker, state);
  const what = !isOnline ? 'offline' : reputation.quarantined ? 'quarantined' : draining ? 'draining' : worker.tasks ? 'busy' : 'ready';
  const verb = draining ? 'Resume' : 'Drain';
  return (
    <li class={`worker ${what}`} data-worker={id}>
      <h3>{id} <span class="what">{what}</span></h3>
      <Bar name="memory" part={worker.resident_bytes / Math.max(1, worker.memory_bytes)}
           text={`${bytes(worker.resident_bytes)} of ${bytes(worker.memory_bytes)}`} />
      <Bar name="load" part={isOnline ? load : 0} text={`${Math.round(isOnline ? load * 100 : 0)} %`} />
      <p class="dim">
        {zone === 'safe' ? 'safe zone' : 'open zone'}
        {worker.arriving_bytes_per_s > 0 && `, link ${bytes(worker.arriving_bytes_per_s)}/s`}
        {reputation.lies > 0 && `, incorrect results: ${reputation.lies}`}
      </p>
      {problem && <p class="bad">{problem}</p>}
      <button class="link" aria-label={`${verb} ${id}`} onClick={() => actions.showForm({kind: draining ? 'undrain' : 'drain', worker: id})}>{verb}</button>
    </li>
  );
}

const STATES: Record<string, string> = {starting: 'starting', unreachable: 'unreachable', trial: 'on trial', serving: 'serving', set_aside: 'set aside'};

function AcceleratorCard({accelerator: {name, address, model, state, problem, host, compute_ms, load}}: {accelerator: Accelerator}) {
  const look = state === 'serving' ? 'ready' : state === 'unreachable' ? 'offline' : state === 'set_aside' ? 'quarantined' : 'draining';
  return (
    <li class={`worker ${look}`} data-accelerator={name}>
      <h3>{name} <span class="what">{STATES[state]}</span></h3>
      <Bar name="load" part={load} text={`${Math.round(load * 100)} %`} />
      <p class="dim">
        accelerator for {model} at {address}{host && `, through ${host}`}{state === 'serving' && `, ${Math.round(compute_ms)} ms per image`}
      </p>
      {problem && state !== 'starting' && <p class="bad">{problem}</p>}
    </li>
  );
}

export const Workers = ({state, actions}: {state: State; actions: Actions}) => (
  <ul class={`workers ${(state.cluster?.workers.length ?? 0) > 12 ? 'many' : ''}`}>
    {state.cluster?.workers.map(worker => <Card key={worker.id} worker={worker} state={state} actions={actions} />)}
    {state.cluster?.status.accelerators?.map(one => <AcceleratorCard key={one.name} accelerator={one} />)}
  </ul>
);
