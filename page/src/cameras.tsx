// Shows a card for each camera, with its latest image, health, frame rate and age.
import {filtered} from './filter';
import {CropNotices, Framed, outcome} from './jobs';
import {PicturesOff} from './photo';
import type {Actions, State} from './state';
import {ratesOf, type Source} from './sources';
import {Unknown} from './unknown';
import {duration, list, rechecksText} from './words';

const HEALTH: Record<string, string> = {online: 'Live', starting: 'Starting', failed: 'Failed', off: 'Off', idle: 'Idle', silent: 'Not reporting'};

function Card({source: {key, name, model, health, fps, ageMs, camera}, state, actions}: {source: Source; state: State; actions: Actions}) {
  const picture = health === 'off' ? undefined : state.pictures.get(key);
  const answer = picture && camera ? state.tracks.of(picture) ?? filtered(picture, camera) : picture;
  const rate = fps ? `${Number(fps.toPrecision(2))} fps` : health === 'online' && 'rate unknown';
  const age = health === 'off' ? '' : ageMs === undefined ? 'no frames yet' : `last frame ${ageMs < 1000 ? '< 1 s' : duration(ageMs)} ago`;
  const mute = camera?.mute ? 'Unmute' : 'Mute';
  const turn = camera?.enabled === false ? 'Turn on' : 'Turn off';
  return (
    <li class={`camera ${health}`}>
      {picture && <Framed src={`data:image/jpeg;base64,${picture.jpeg}`} answer={answer} camera={camera} alt={`the latest image from ${name}`} />}
      <div>
        <h3>{name} <span class="badge">{HEALTH[health]}</span></h3>
        {answer && <p class="found">{outcome({...answer, state: 'done', error: ''})}</p>}
        <CropNotices answer={answer} />
        <p class="number">{[rate, age, model].filter(Boolean).join(' · ')}</p>
        {health === 'online' && camera?.asked_fps !== undefined && <p class="dim">{ratesOf(camera)}</p>}
        {camera?.rechecks && <p class="dim">{rechecksText(camera.rechecks)}</p>}
        {camera?.rechecks?.problem && <p class="warning">Events are not rechecked: {camera.rechecks.problem}</p>}
        {health === 'failed' && <p class="bad">{camera?.problem}</p>}
        {health === 'silent' && <p class="warning">Its gateway is unreachable.</p>}
        {camera?.warnings.map(warning => <p class="warning" key={warning}>{warning}</p>)}
        {camera && (
          <p class="buttons hint">
            <button class="link" aria-label={`Zones and lines of ${name}`} onClick={() => actions.showForm({kind: 'edit-camera', camera})}>Zones and lines</button>
            <button class="link" aria-label={`Settings of ${name}`} onClick={() => actions.showForm({kind: 'set-camera', camera})}>Settings</button>
            <button class="link" aria-label={`${turn} ${name}`} onClick={() => actions.showForm({kind: 'switch-camera', camera})}>{turn}</button>
            {camera.webhook && <button class="link" aria-label={`${mute} ${name}`} onClick={() => actions.showForm({kind: 'mute-camera', camera})}>{mute}</button>}
            <button class="link" aria-label={`Remove ${name}`} onClick={() => actions.showForm({kind: 'remove-camera', camera})}>Remove</button>
          </p>
        )}
      </div>
    </li>
  );
}

export function Cameras({sources, state, actions}: {sources: Source[]; state: State; actions: Actions}) {
  const unreported = state.cameraNames?.filter(name => !state.reports.has(name)) ?? [];
  if (sources.length === 0 && (state.isSilent || !state.cameraNames)) return <Unknown what="cameras" state={state} />;
  if (sources.length + unreported.length === 0) return <p class="dim">There are no cameras yet. Click Add camera, or run <code>hyps camera add NAME URL</code>.</p>;
  return (
    <>
      {unreported.length > 0 && <p class="dim">No gateway has reported on {list(unreported)} yet.</p>}
      <ul class="cameras">{sources.map(source => <Card key={source.key} source={source} state={state} actions={actions} />)}</ul>
      {state.picturesAllowed === false && <PicturesOff state={state} />}
    </>
  );
}
