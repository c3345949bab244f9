// One picture of the cluster: the way of an image, and the partitions on each machine.
import {useLayoutEffect, useRef} from 'preact/hooks';

import type {Copy, Worker} from './api';
import type {Cluster, Move} from './feed';
import type {Actions, State} from './state';
import {plural} from './words';
import {AcceleratorCard, WorkerCard} from './workers';

const KINDS = {whole: 'a partition: consecutive layers', slice: 'a slice of a layer', copy: 'a copy, which shares the images', replica: 'a replica, which votes'};
const isSlice = ({kind}: Copy) => kind === 'horizontal' || kind === 'tile';

function kindsOf(copy: Copy, all: Copy[]): string[] {
  const hasCopies = all.some(other => other !== copy && other.partition === copy.partition);
  return [isSlice(copy) ? 'slice' : 'whole', ...copy.replicas > 1 ? ['replica'] : hasCopies ? ['copy'] : []];
}

// A partition that has just moved flies in from its previous worker.
function Part({copy, all, move}: {copy: Copy; all: Copy[]; move?: Move}) {
  const element = useRef<HTMLLIElement>(null);
  useLayoutEffect(() => {
    const from = move && document.querySelector(`[data-worker="${CSS.escape(move.from)}"] .parts`)?.getBoundingClientRect();
    const to = element.current?.getBoundingClientRect();
    if (!from || !to || performance.now() - move.at > 2000 || matchMedia('(prefers-reduced-motion: reduce)').matches) return;
    element.current?.animate({translate: [`${from.x - to.x}px ${from.y - to.y}px`, '0 0']}, {duration: 900, easing: 'ease-in-out'});
  }, []);
  return (
    <li ref={element} class={`part ${kindsOf(copy, all).join(' ')} ${copy.state} ${move ? 'moved' : ''}`} title={`${copy.state}, ${plural(copy.own_runs ?? copy.runs, 'run')}`}>
      {copy.partition}{move && <small> from {move.from}</small>}
    </li>
  );
}

const Wire = ({isActive, text}: {isActive: boolean; text?: string}) => <span class={`wire ${isActive ? 'active' : ''}`}>{text && <small>{text}</small>}</span>;

const lastMachines = new Map<string, string>();  // A restarted hub does not know those of offline workers.

function machinesOf(workers: Worker[]): Worker[][] {
  const machines = new Map<string, Worker[]>();
  for (const worker of workers) {
    if (worker.machine) lastMachines.set(worker.id, worker.machine);
    const machine = lastMachines.get(worker.id) ?? worker.id;
    machines.set(machine, [...machines.get(machine) ?? [], worker]);
  }
  return [...machines.values()];
}

export function Topology({state, actions, cluster: {workers, models, status, copies: everyCopy}, model}: {state: State; actions: Actions; cluster: Cluster; model: string}) {
  const known = models.find(({name}) => name === model);
  const copies = everyCopy.filter(({plan}) => plan === known?.plan);
  const moves = state.moves.filter(({plan}) => plan === known?.plan);
  const isUp = !state.isHubDown && state.connection === 'connected';
  const runsOn = (id: string, rows: Copy[]) => rows.reduce((sum, copy) => sum + (copy.worker === id ? copy.own_runs ?? copy.runs : 0), 0);
  const works = ({id, online, tasks}: Worker) => isUp && online && !state.gone.has(id) && (tasks > 0 || runsOn(id, everyCopy) > runsOn(id, state.previous?.copies ?? everyCopy));
  const isFlowing = workers.some(works);
  const rate = state.resultsPerSecond.slice(-3).reduce((sum, count) => sum + count, 0) / 3;
  const votes = copies.some(({replicas}) => replicas > 1);
  const kinds = new Set(copies.flatMap(copy => kindsOf(copy, copies)));
  return (
    <div class={`topology ${workers.length > 12 || copies.length > 60 ? 'many' : ''}`}>
      <div class="way">
        <p class="node"><b>Images</b><code>hyps/{model}/input</code></p>
        <Wire isActive={isFlowing} />
        <div class={`node hub ${isUp ? '' : 'down'}`}>
          <b>{isUp ? `Hub${status.control ? ` on ${status.control.leader}` : ''}` : '✕ The hub is down'}</b>
          <span>{isUp ? `${plural(status.jobs_running, 'job')} running, ${status.jobs_waiting} waiting` : 'Jobs wait for it'}</span>
          <span class="store">{known?.durability === 'none' ? 'RocksDB: no checkpoints for this model' : '◆ RocksDB holds the checkpoints'}</span>
        </div>
        <Wire isActive={isFlowing} />
        <p class="node"><b>Results{isUp && rate > 0 && `, ${Number(rate.toPrecision(2))} per second${models.length > 1 ? ' in all' : ''}`}</b><code>hyps/{model}/output</code></p>
      </div>
      <Wire isActive={isFlowing} text="feature maps, through the broker" />
      <ul class="machines">
        {machinesOf(workers).map(own => (
          <li key={own[0]?.id} class="machine" style={{'--workers': own.length}}>
            <ul class="workers">
              {own.map(worker => {
                const others = everyCopy.filter(copy => copy.worker === worker.id && copy.model !== model).length;
                return (
                  <li key={worker.id}>
                    <Wire isActive={works(worker)} />
                    <WorkerCard worker={worker} state={state} actions={actions}>
                      <ul class="parts">
                        {copies.filter(copy => copy.worker === worker.id).map(copy => (
                          <Part key={copy.partition} copy={copy} all={copies} move={moves.find(({partition, to}) => partition === copy.partition && to === worker.id)} />
                        ))}
                        {!worker.online && moves.filter(({from}) => from === worker.id).map(({partition, to}) => <li class="part left"><s>{partition}</s>{to && ` → ${to}`}</li>)}
                        {others > 0 && <li class="dim">+{others} of other models</li>}
                      </ul>
                    </WorkerCard>
                  </li>
                );
              })}
            </ul>
            {own.length > 1 && <p class="shared">One machine</p>}
          </li>
        ))}
        {status.accelerators?.map(one => <li key={one.name} class="machine"><Wire isActive={isUp && one.load > 0} /><AcceleratorCard accelerator={one} /></li>)}
        <li class="voter">
          <Wire isActive={isFlowing && votes && status.voters > 0} />
          <p class={`node ${votes && status.voters === 0 ? 'down' : ''}`}>
            <b>{status.voters > 0 ? 'Voter' : 'No voter'}</b>{votes ? 'compares replicas' : 'not needed'}
          </p>
        </li>
      </ul>
      {known?.problem && <p class="warning">{model}: {known.problem}</p>}
      <p class="legend">{Object.entries(KINDS).map(([kind, text]) => kinds.has(kind) && <span key={kind}><span class={`part ${kind}`}>&emsp;</span> {text}</span>)}</p>
    </div>
  );
}
