// The drawing of a model on the cluster. Each stage of its plan is a column, and each device a row.
import {useLayoutEffect, useRef} from 'preact/hooks';

import type {Copy, Model, Partition} from './api';
import {WithCode} from './code';
import {AcceleratorLane, conditionOf, HubLane, Lane, WorkerLane} from './devices';
import {allowsMotion, Travellers, useStep, workerOf} from './journey';
import {channelsOf, MAPS_PER_STAGE, Plane} from './maps';
import type {Move} from './moves';
import {Photo, Photos, PicturesOff} from './photo';
import {featureMapOf, hasFeatureMaps, hasLayers, labelOf, layersOf, outputBytes, shapeText, shortName, stagesOf, type Stage} from './stages';
import type {Actions, Cluster, Sent, State} from './state';
import {waitingText} from './waiting';
import {bytes, plural} from './words';

// The first row and column hold the photo. A column of wires comes before each stage.
const columnOf = (stage: number) => 3 + 2 * stage;
const FIRST_LANE = 2;

function notesOf(stage: Stage, copies: Copy[]): string[] {
  const [{name, kind, max_regions = 0}] = stage;
  const own = copies.filter(({partition}) => partition === name);
  const {replicas = 1, quorum = 1, replica_mode} = own[0] ?? {};
  return [
    stage.length > 1 && `in ${plural(stage.length, kind === 'tile' ? 'tile' : kind === 'horizontal' ? 'slice' : 'part')}`,
    max_regions > 1 && `up to ${max_regions} tasks per image`,
    replicas > 1 && replica_mode !== 'standby' ? `${quorum} of ${replicas} replicas must agree` : own.length > 1 && `${own.length} copies`,
  ].filter(note => note !== false);
}

// The stage's first and last layer, and what it passes on. `sent` is a photo that has passed it.
function StageHead({stage, layers, notes, sent}: {stage: Stage; layers: string[]; notes: string[]; sent?: Sent}) {
  const own = layersOf(stage);
  const [first, last] = [own[0], own.slice(1).at(-1)];
  const map = featureMapOf(stage[0]);
  const channels = sent ? stage.flatMap(one => channelsOf(one, sent).slice(0, Math.ceil(MAPS_PER_STAGE / stage.length))).slice(0, MAPS_PER_STAGE) : [];
  return (
    <div class="stage-head">
      <div>
        {first && <h3 title={first}>{shortName(first, layers)}</h3>}
        {last && <h3 title={last}><span class="dim">to</span> {shortName(last, layers)}</h3>}
        {notes.map(note => <p key={note} class="dim">{note}</p>)}
      </div>
      {map && (
        <figure>
          <div class="maps">{channels.map((channel, i) => <Plane key={i} channel={channel} />)}</div>
          <figcaption class="dim">{stage.length === 1 && <span>{shapeText(map)}</span>} <span>sends {bytes(outputBytes(stage))}</span></figcaption>
        </figure>
      )}
    </div>
  );
}

// A partition that has just moved flies in from its previous worker.
function Part({partition, label, copy, move, isPassed}: {partition: Partition; label: string; copy: Copy; move?: Move; isPassed: boolean}) {
  const element = useRef<HTMLLIElement>(null);
  useLayoutEffect(() => {
    const [from, to] = [move?.from, copy.worker].map(id => document.querySelector(`[data-worker="${CSS.escape(id ?? '')}"]`)?.getBoundingClientRect());
    if (!move || !from || !to || performance.now() - move.at > 2000 || !allowsMotion()) return;
    element.current?.animate({translate: [`0 ${from.y - to.y}px`, '0 0']}, {duration: 900, easing: 'ease-in-out'});
  }, []);
  const {name, layers, weight_bytes} = partition;
  return (
    <li ref={element} data-partition={name} class={`part ${copy.state} ${move ? 'moved' : ''} ${isPassed ? 'passed' : ''}`}
        title={[`${name}, ${copy.state}, ${bytes(weight_bytes)} of weights`, ...layers].join('\n')}>
      <b>{label}</b> <small>{label !== name && name}<span class="holder"> on {copy.worker || 'no worker'}</span>{move && ` from ${move.from}`}</small>
    </li>
  );
}

// A wire reaches from the top of one lane to the top of another, and its style shifts it down to the partitions.
const Wire = ({column, from, to, isActive}: {column: number; from: number; to: number; isActive: boolean}) => (
  <svg class={`wire ${from === to ? 'level' : ''} ${isActive ? 'active' : ''}`} viewBox="0 0 2 2" preserveAspectRatio="none" aria-hidden="true"
       style={{gridColumn: column, gridRow: `${Math.min(from, to)} / ${Math.max(from, to)}`}}>
    <path d={from === to ? 'M0 0H2' : from < to ? 'M0 0C1.6 0 .4 2 2 2' : 'M0 2C1.6 2 .4 0 2 0'} />
  </svg>
);

export function Network({state, actions, cluster, model}: {state: State; actions: Actions; cluster: Cluster; model?: Model}) {
  const partitions = state.plans.get(model?.plan ?? '') ?? [];
  const [stages, layers] = [stagesOf(partitions), layersOf(partitions)];
  const ofPlan = <Row extends {plan: string}>(rows: Row[]) => rows.filter(({plan}) => plan === model?.plan);
  const [copies, moves] = [ofPlan(cluster.copies), ofPlan(state.moves)];
  const sent = state.sent?.model === model?.name ? state.sent : undefined;
  const photos = state.photos.filter(photo => photo.model === model?.name);
  const step = useStep(stages, sent);
  const waiting = sent?.whole && !state.isSilent ? waitingText(sent.whole, cluster) : undefined;
  const showsMaps = model && hasFeatureMaps(model) && state.picturesAllowed !== false;

  const {workers, status: {accelerators = []}} = cluster;
  const holders = [...new Set([...workers.map(({id}) => id), ...copies.map(({worker}) => worker)])];
  const rowOf = (holder: string) => FIRST_LANE + holders.indexOf(holder);
  const hubRow = FIRST_LANE + holders.length + accelerators.length;
  const offline = workers.filter(worker => conditionOf(worker, state) === 'offline').map(({id}) => id);
  const rowsOf = (stage: Partition[] = []) =>
    [...new Set(copies.filter(copy => !offline.includes(copy.worker) && stage.some(({name}) => name === copy.partition)).map(({worker}) => rowOf(worker)))];
  const runsOf = (rows: Copy[]) => rows.reduce((sum, {runs}) => sum + runs, 0);
  const isFlowing = !state.isSilent && runsOf(copies) > runsOf(ofPlan(state.previous?.copies ?? copies));

  const partsOf = (stage: Stage, holder: string, isReached: boolean) => stage.flatMap(partition => {
    const {name} = partition;
    const copy = copies.find(one => one.partition === name && one.worker === holder);
    const hasLeft = offline.includes(holder) && moves.some(move => move.partition === name && move.from === holder);
    if (!copy) return hasLeft ? <li key={`${name} left`} class="part left"><s>{labelOf(partition, layers)}</s><span class="holder"> on {holder}</span></li> : [];
    return <Part key={name} partition={partition} label={labelOf(partition, layers)} copy={copy} isPassed={isReached && workerOf(partition, sent?.whole) === holder}
                 move={moves.find(move => move.partition === name && move.to === holder)} />;
  });

  return (
    <>
      <div class="scroller">
        <div class={`network ${workers.length > 12 || copies.length > 60 ? 'many' : ''} ${showsMaps ? '' : 'no-maps'}`}
             style={{'--stages': stages.map(([first]) => `var(--wire) ${hasLayers(first) ? 'var(--stage)' : 'auto'}`).join(' ') || '1fr'}}>
          {model && <Photo model={model.name} sent={sent} hasArrived={step >= stages.length && waiting === undefined} waiting={waiting} actions={actions} />}
          <ol class="stages">
            {stages.map((stage, i) => (
              <li key={stage[0].name} class="stage" style={{'--column': columnOf(i)}}>
                <StageHead stage={stage} layers={layers} notes={notesOf(stage, copies)} sent={i < step ? sent : undefined} />
                {holders.map(holder => {
                  const parts = partsOf(stage, holder, i < step);
                  return parts.length > 0 && <ul key={holder} class="parts" data-holder={holder} style={{'--row': rowOf(holder)}}>{parts}</ul>;
                })}
                {rowsOf(stages[i - 1]).flatMap(from => rowsOf(stage).map(to => <Wire key={`${from} ${to}`} column={columnOf(i) - 1} from={from} to={to} isActive={isFlowing} />))}
              </li>
            ))}
          </ol>
          <ul class="lanes">
            {workers.map(worker => <WorkerLane key={worker.id} row={rowOf(worker.id)} worker={worker} model={model?.name} cluster={cluster} state={state} actions={actions} />)}
            {holders.slice(workers.length).map(holder => <Lane key={holder} row={rowOf(holder)} name={holder || 'No worker'} condition="waiting" />)}
            {accelerators.map((one, i) => <AcceleratorLane key={one.name} row={FIRST_LANE + holders.length + i} accelerator={one} isSilent={state.isSilent} />)}
            <HubLane row={hubRow} model={model} cluster={cluster} state={state} />
          </ul>
          {model && !state.isSilent && (
            <p class="route dim" style={{gridRow: hubRow}}>
              The hub takes images from <code>hyps/{model.name}/input</code>, relays the feature maps
              {model.durability !== 'none' && ' and stores them as checkpoints'}, and publishes results on <code>hyps/{model.name}/output</code>.{' '}
              <button class="link" onClick={() => actions.showForm({kind: 'client', model: model.name})}>Connect a client</button>
            </p>
          )}
          {sent && <Travellers stages={stages} step={step} sent={sent} />}
        </div>
      </div>
      {photos.length > 1 && <Photos photos={photos} shown={sent} cluster={cluster} actions={actions} />}
      {model?.problem && !state.isSilent && <p class="hint warning">{model.name}: <WithCode text={model.problem} /></p>}
      {model && (state.picturesAllowed === false ? <PicturesOff state={state} /> : sent?.mapsProblem && <p class="hint warning">{sent.mapsProblem}</p>)}
      {sent && partitions.filter(hasLayers).length === 1 && <p class="hint dim">This model is not split, so its feature maps stay inside one worker.</p>}
    </>
  );
}
