// A model's plan from left to right: its partitions, what they hold, who runs them, and what flows between.
import type {Copy, Partition, Value} from './api';
import type {State} from './state';
import {bytes, plural} from './words';

const bytesOf = (type: string) => Number(type.match(/\d+/)?.[0] ?? 8) / 8;  // float32: 4; bool: 1
const sizeOf = ({type, shape}: Value) => shape.reduce((size, n) => size * n, bytesOf(type));

// Partitions that may run at the same time, in the order of the plan.
export function stagesOf(partitions: Partition[]): Partition[][] {
  const stages: Partition[][] = [];
  const stageOf = new Map<string, number>();  // of the tensor's maker
  for (const partition of partitions) {
    const stage = 1 + Math.max(-1, ...partition.inputs.map(({name}) => stageOf.get(name) ?? -1));
    partition.outputs.forEach(({name}) => stageOf.set(name, stage));
    (stages[stage] ??= []).push(partition);
  }
  return stages;
}

// What passes from stage i to the next. Around a region, its size depends on the image.
function flowText(stages: Partition[][], i: number): string {
  const [stage = [], [next] = []] = stages.slice(i);
  if (stage[0]?.kind === 'region') return 'results';
  if (next?.kind === 'region') return i > 0 ? 'crops' : next.max_regions === 1 ? 'image' : 'windows';
  return bytes(stage.flatMap(({outputs}) => outputs).reduce((sum, value) => sum + sizeOf(value), 0));
}

function Card({partition, copies, state}: {partition: Partition; copies: Copy[]; state: State}) {
  const {name, kind, layers, weight_bytes, max_regions = 0} = partition;
  const old = state.previous?.copies.find(copy => copy.plan === copies[0]?.plan && copy.partition === name);
  const computed = (copies[0]?.runs ?? 0) - (old?.runs ?? copies[0]?.runs ?? 0);
  const running = copies[0]?.running ?? 0;
  const isOnline = (id: string) => !state.gone.has(id) && state.cluster?.workers.some(worker => worker.id === id && worker.online);
  const isQuarantined = (id: string) => state.cluster?.status.workers_quarantined.includes(id);
  const {replicas = 1, quorum = 1} = copies[0] ?? {};
  return (
    <li class={`partition ${running || computed ? 'busy' : ''}`} title={layers.join(', ')}>
      <b>{name}</b> <span class="dim">{weight_bytes ? bytes(weight_bytes) : kind === name ? '' : kind}</span>
      {max_regions > 1 && <span class="regions dim">up to {max_regions} tasks per image</span>}
      {copies.length > 1 && <span class="regions dim">{replicas > 1 ? `${quorum} of ${replicas} replicas must agree` : `${copies.length} copies`}</span>}
      {copies.map(({worker, state: loading}) => (
        <span key={worker} class={`chip ${!worker || (isOnline(worker) && !isQuarantined(worker)) ? loading : 'gone'}`}>
          {worker || 'no worker'}{!worker ? '' : !isOnline(worker) ? ' is offline' : isQuarantined(worker) ? ' is quarantined' : loading === 'assigned' ? ' is loading' : ''}
        </span>
      ))}
      {running > 0 && <span class="at-work">{plural(running, kind === 'region' ? 'task' : 'job')}</span>}
    </li>
  );
}

export function Plan({state, model}: {state: State; model: string}) {
  const known = state.cluster?.models.find(({name}) => name === model);
  const partitions = state.plans.get(known?.plan ?? '');
  if (!known || !partitions) return <p class="dim">{known?.problem || 'This model has no plan yet.'}</p>;
  const copies = state.cluster?.copies.filter(({plan}) => plan === known.plan) ?? [];
  const seconds = state.previous ? (state.at - state.previous.at) / 1000 : 1;
  const stages = stagesOf(partitions);
  return (
    <ol class="plan">
      {stages.map((stage, i) => {
        const runs = copies.find(({partition}) => partition === stage[0]?.name)?.runs ?? 0;
        const old = state.previous?.copies.find(({plan, partition}) => plan === known.plan && partition === stage[0]?.name);
        const rate = (runs - (old?.runs ?? runs)) / seconds;
        return (
          <li key={stage[0]?.name} class="stage">
            <ul class={stage.length > 8 ? 'many' : ''}>
              {stage.map(partition => (
                <Card key={partition.name} partition={partition} state={state}
                      copies={copies.filter(copy => copy.partition === partition.name)} />
              ))}
            </ul>
            {i < stages.length - 1 && (
              <span class={`flow ${rate > 0 ? 'moving' : ''}`}
                    title={rate > 0 ? `${rate.toFixed(1)} per second` : 'idle'}>
                {flowText(stages, i)}
              </span>
            )}
          </li>
        );
      })}
    </ol>
  );
}

