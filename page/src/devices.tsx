// The lanes of the drawing: one for each worker and accelerator, and one for the hub.
import type {ComponentChildren} from 'preact';

import type {Accelerator, Model, Worker} from './api';
import {WithCode} from './code';
import type {Actions, Cluster, State} from './state';
import {bytes, moment, plural} from './words';

const MARKS: Record<string, string> = {offline: '✕ ', down: '✕ ', silent: '✕ ', unreachable: '✕ ', quarantined: '⚠ ', slow: '▼ '};

interface LaneProps {
  row: number;
  name: string;
  condition: string;
  facts?: (string | false)[];
  problem?: string;
  action?: ComponentChildren;
  worker?: string;
}

export const Lane = ({row, name, condition, facts = [], problem, action, worker}: LaneProps) => (
  <li class={`lane ${condition.replace(' ', '-')}`} style={{gridRow: row}} data-worker={worker}>
    <div>
      <h3>{name} <span class="condition">{MARKS[condition]}{condition}</span>{action}</h3>
      <p class="facts dim">{facts.map(fact => fact && <span>{fact} </span>)}</p>
      {problem && <p class="bad"><WithCode text={problem} /></p>}
    </div>
  </li>
);

export function conditionOf({id, online, awaited, reputation, draining, assigned, slow, tasks}: Worker, state: State): string {
  if (state.isSilent || (awaited && !state.gone.has(id))) return 'unknown';
  if (!online || state.gone.has(id)) return 'offline';
  if (reputation.quarantined) return 'quarantined';
  if (draining) return assigned.length > 0 || tasks > 0 ? 'draining' : 'drained';
  return slow ? 'slow' : tasks ? 'busy' : 'ready';
}

const loadText = (fraction: number) => `load ${Math.round(100 * fraction)}\u00a0%`;

// The fraction of the time since the previous poll. A worker counts a task when it is done.
function loadOf(worker: Worker, {previous, at}: State): string {
  const old = previous?.workers.find(({id}) => id === worker.id);
  if (!previous || !old?.online || worker.compute_ms < old.compute_ms) return 'load not known';
  return loadText(Math.min(1, (worker.compute_ms - old.compute_ms) / Math.max(1, at - previous.at)));
}

const checksOf = ({reputation: {checked_unix_ms}}: Worker) => checked_unix_ms !== undefined && `passed a background check at ${moment(checked_unix_ms)}`;

function factsOf(worker: Worker, state: State, {copies, workers}: Cluster, model?: string): (string | false)[] {
  const own = copies.filter(copy => copy.worker === worker.id);
  const weights = own.reduce((sum, {plan, partition}) => sum + (state.plans.get(plan)?.find(({name}) => name === partition)?.weight_bytes ?? 0), 0);
  const others = own.filter(copy => copy.model !== model).length;
  const first = workers.find(({machine}) => machine && machine === worker.machine) ?? worker;
  return [
    `${bytes(weights)} of weights ${weights > worker.memory_bytes ? 'take turns in' : 'in'} ${bytes(worker.memory_bytes)}`,
    loadOf(worker, state),
    `${worker.zone} zone`,
    first === worker ? worker.arriving_bytes_per_s > 0 && `link ${bytes(worker.arriving_bytes_per_s)}/s` : `on ${first.id}’s machine`,
    others > 0 && `${plural(others, 'partition')} of other models`,
    checksOf(worker),
    worker.reputation.lies > 0 && plural(worker.reputation.lies, 'wrong output'),
    worker.reputation.quarantined && `its votes do not count until ${worker.reputation.agreements_needed ?? 10} in a row agree`,
  ];
}

export function WorkerLane({row, worker, model, cluster, state, actions}: {row: number; worker: Worker; model?: string; cluster: Cluster; state: State; actions: Actions}) {
  const {id, draining, problem} = worker;
  const condition = conditionOf(worker, state);
  const verb = draining ? 'Resume' : 'Drain';
  return (
    <Lane row={row} name={id} worker={id} condition={condition} problem={problem}
          facts={['unknown', 'offline'].includes(condition) ? [] : factsOf(worker, state, cluster, model)}
          action={<button class="link" aria-label={`${verb} ${id}`} onClick={() => actions.showForm({kind: draining ? 'undrain' : 'drain', worker: id})}>{verb}</button>} />
  );
}

export function AcceleratorLane({row, accelerator, isSilent}: {row: number; accelerator: Accelerator; isSilent: boolean}) {
  const {name, address, model, state, problem, host, compute_ms, load} = accelerator;
  const figures = state === 'serving' && !isSilent ? [loadText(load), `${Math.round(compute_ms)} ms per image`] : [];
  return (
    <Lane row={row} name={name} condition={isSilent ? 'unknown' : state === 'trial' ? 'on trial' : state.replace('_', ' ')} problem={state === 'starting' ? '' : problem}
          facts={[`accelerator for ${model} at ${address}${host && `, through ${host}`}`, ...figures]} />
  );
}

export function HubLane({row, model, cluster: {status, copies}, state}: {row: number; model?: Model; cluster: Cluster; state: State}) {
  const name = status.control ? `Hub on ${status.control.leader}` : 'Hub';
  if (state.isSilent) return <Lane row={row} name={name} condition={state.isHubDown ? 'down' : 'silent'} />;
  const needsVoter = copies.some(({plan, replicas, replica_mode}) => plan === model?.plan && replicas > 1 && replica_mode !== 'standby');
  return (
    <Lane row={row} name={name} condition="ready" problem={needsVoter && status.voters === 0 ? 'No voter compares the replicas.' : ''}
          facts={[`${plural(status.jobs_running, 'job')} running, ${status.jobs_waiting} waiting`, needsVoter && status.voters > 0 && 'a voter compares the replicas']} />
  );
}
