// The panels in which an operator changes the cluster.
import {useState} from 'preact/hooks';

import type {Camera} from './api';
import {perform} from './gateway';
import {Client, Deploy, Versions} from './model_forms';
import type {Actions, Cluster, Form, State} from './state';
import {ActionForm, LateFailure, Panel} from './panel';
import {pictureKeyOf} from './sources';
import {nameFor, titleOf} from './words';
import {ZoneEditor} from './zones';

type Options = Record<string, string | string[]>;

// The fields have the names of the command's options.
const wordsOf = (options: Options) => Object.entries(options).flatMap(([key, values]) => [values].flat().filter(Boolean).flatMap(value => [`--${key}`, value]));

const NOT_BLANK = '.*\\S.*';

// The inputs keep what the user has typed while the page is drawn again.
function ModelChoices({state, camera}: {state: State; camera?: Camera}) {
  const names = state.cluster?.models.map(({name}) => name) ?? [];
  const [model, setModel] = useState(camera?.model);
  const [recheck, setRecheck] = useState(camera?.recheck ?? '');
  const options = (chosen?: string) => [...new Set([...names, chosen])].map(name => name && <option key={name}>{name}</option>);
  return (
    <>
      <label>Model <select name="model" value={model ?? names[0]} onChange={event => setModel(event.currentTarget.value)}>{options(model)}</select></label>
      {(names.length > 1 || camera?.recheck) && (
        <label>Recheck each object with
          <select name="recheck" value={recheck} onChange={event => setRecheck(event.currentTarget.value)}><option value="">None</option>{options(recheck)}</select>
        </label>
      )}
    </>
  );
}

function Choice({text, name, of, values}: {text: string; name: string; of: string[]; values: Record<string, string>}) {
  const [value, setValue] = useState(values[name]);
  return <label>{text} <select name={name} value={value} onChange={event => setValue(event.currentTarget.value)}>{of.map(one => <option key={one}>{one}</option>)}</select></label>;
}

// It sends only what the user has changed.
function Settings({state, camera}: {state: State; camera: Camera}) {
  const before: Record<string, string> = {
    'address': '', 'display-name': camera.display_name, 'model': camera.model, 'recheck': camera.recheck ?? '', 'only': camera.only?.join() ?? '', 'fps': String(camera.fps),
    'webhook': '', 'webhook-format': camera.webhook_format ?? 'plain', 'webhook-picture': camera.webhook_picture ?? 'full', 'webhook-pause': String(camera.webhook_pause_s ?? 0),
    'webhook-labels': camera.webhook_labels?.join() ?? '', 'webhook-zones': camera.webhook_zones?.join() ?? '',
    'webhook-once': camera.webhook_once ? 'on' : 'off', 'webhook-outages': camera.webhook_outages ? 'on' : 'off',
  };
  const cleared: Record<string, string> = {'display-name': camera.name, 'recheck': 'none', 'only': 'all', 'webhook-labels': 'all', 'webhook-zones': 'all'};
  const lines = Object.keys(camera.lines ?? {});
  const changesIn = (fields: FormData): Options => {
    const changed = [...fields].filter(([key, value]) => value !== before[key]).map(([key, value]) => [key, value || cleared[key]]);
    const directions = fields.getAll('directions').flatMap((names, i) => (names === (camera.directions?.[lines[i] ?? ''] ?? '') ? [] : [`${lines[i]}=${names}`]));
    return {...Object.fromEntries(changed), directions};
  };
  const run = (fields: FormData) => perform('set-camera', {name: camera.name, ...changesIn(fields)});
  return (
    <ActionForm submit="Save" command={fields => ['camera', 'set', camera.name, ...wordsOf(changesIn(fields))]} run={run}>
      <label>Display name <input name="display-name" autofocus defaultValue={before['display-name']} /></label>
      <label>New address (optional) <input name="address" autocomplete="off" spellcheck={false} placeholder={camera.url} /></label>
      <ModelChoices state={state} camera={camera} />
      <label>Report only <input name="only" defaultValue={before['only']} placeholder="all labels" spellcheck={false} /></label>
      <label>Frames per second <input name="fps" type="number" required min="0.01" max="60" step="any" defaultValue={before['fps']} /></label>
      {lines.map(line => (
        <label key={line}>Directions of {line}: left or up, then right or down <input name="directions" defaultValue={camera.directions?.[line]} placeholder="in,out" /></label>
      ))}
      <details>
        <summary>Notifications</summary>
        <div class="action">
          <label>New webhook, or none <input name="webhook" autocomplete="off" spellcheck={false} placeholder={camera.webhook ?? 'https://ntfy.example.org/door'} /></label>
          <Choice text="Service; plain suits ntfy" name="webhook-format" of={['plain', 'telegram', 'discord', 'gotify']} values={before} />
          <Choice text="Picture" name="webhook-picture" of={['full', 'small', 'none']} values={before} />
          <Choice text="One message per visit" name="webhook-once" of={['on', 'off']} values={before} />
          <Choice text="Report outages" name="webhook-outages" of={['on', 'off']} values={before} />
          <label>For these labels <input name="webhook-labels" defaultValue={before['webhook-labels']} placeholder="all" /></label>
          <label>For these zones and lines <input name="webhook-zones" defaultValue={before['webhook-zones']} placeholder="all" /></label>
          <label>Pause in seconds <input name="webhook-pause" type="number" min="0" step="any" defaultValue={before['webhook-pause']} /></label>
        </div>
      </details>
    </ActionForm>
  );
}

function AddCamera({state}: {state: State}) {
  const [typed, setTyped] = useState('');
  const taken = [...state.reports.keys(), ...state.cameraNames ?? []];
  const name = typed && nameFor(typed, taken);
  const models = state.cluster?.models ?? [];
  const gateways = state.cluster?.status.gateways?.filter(({online}) => online) ?? [];
  // The form's defaults must not replace the settings of an existing camera.
  const exists = taken.includes(name);
  const addressIn = (fields: FormData) => String(fields.get('address') ?? '');
  const optionsIn = (fields: FormData): Options =>
    (exists ? {} : {...Object.fromEntries([...fields].filter(([key]) => key !== 'name' && key !== 'address')), 'display-name': typed});
  const run = (fields: FormData) => perform('add-camera', {name, address: addressIn(fields), ...optionsIn(fields)});
  const command = (fields: FormData) => ['camera', 'add', name || 'NAME', addressIn(fields) || 'ADDRESS', ...wordsOf(optionsIn(fields))];
  return (
    <ActionForm submit={exists ? 'Change address' : 'Add'} command={command} run={run}>
      <label>Name <input name="name" required pattern={NOT_BLANK} autofocus placeholder="Front door" onInput={event => setTyped(event.currentTarget.value.trim())} /></label>
      {name !== typed && <p class="dim">Commands and topics call it <code>{name}</code>.</p>}
      {exists && <p class="warning">The camera {name} exists. It gets this address, and keeps its other settings. To start again, remove it first.</p>}
      <label>Address <input name="address" required pattern={NOT_BLANK} autocomplete="off" spellcheck={false} placeholder="rtsp://user:password@192.168.1.30/stream" /></label>
      <div class="action" hidden={exists}>
        <ModelChoices state={state} />
        {models.length === 0 && <p class="warning">Deploy a model first.</p>}
        <label>Report only <input name="only" defaultValue="person,vehicle,animal" placeholder="all labels" spellcheck={false} /></label>
        <label>Frames per second (optional) <input name="fps" type="number" min="0.01" max="60" step="any" /></label>
        {gateways.length > 1 && (
          <label>Gateway
            <select name="on"><option value="">Any</option>{gateways.map(gateway => <option key={gateway.name}>{gateway.id ?? gateway.name}</option>)}</select>
          </label>
        )}
      </div>
    </ActionForm>
  );
}

function RemoveCamera({camera, actions}: {camera: Camera; actions: Actions}) {
  const [forget, setForget] = useState(false);
  const {name} = camera;
  const run = async () => {
    const output = await perform('remove-camera', {name, forget});
    actions.forget(camera);
    return output;
  };
  return (
    <ActionForm submit="Remove" command={['camera', 'remove', name, ...forget ? ['--forget'] : []]} run={run}>
      <p>The cluster stops reading this camera, and forgets its address, zones and lines. Its visits, their pictures and its counts stay under Visits, unless you delete them too.</p>
      <label class="check"><input type="checkbox" checked={forget} onChange={event => setForget(event.currentTarget.checked)} /> Also delete its visits, pictures and counts</label>
    </ActionForm>
  );
}

// A vote by majority continues without the replicas that break ties.
function isIndispensable(name: string, {workers, copies}: Cluster): boolean {
  if (workers.some(({id, draining}) => id === name && draining)) return false;  // Its panel shows the outcome.
  const others = workers.filter(({id, online, draining}) => id !== name && online && !draining).length;
  return copies.some(({worker, replica_mode, quorum, replicas}) => worker === name && others < (replica_mode === 'majority' ? quorum : replicas));
}

function contentOf(form: Form, state: State, actions: Actions) {
  switch (form.kind) {
    case 'add-camera':
      return {title: 'Add a camera', body: <AddCamera state={state} />};
    case 'deploy':
      return {title: 'Deploy a model', body: <Deploy actions={actions} />};
    case 'versions':
      return {title: `Versions of ${form.model}`, body: <Versions model={form.model} actions={actions} />};
    case 'client':
      return {title: `Connect a client to ${form.model}`, body: <Client model={form.model} access={state.cluster?.status.access} />};
    case 'set-camera':
      return {title: `Settings of ${titleOf(form.camera)}`, body: <Settings state={state} camera={form.camera} />};
    case 'switch-camera': {
      const {name} = form.camera;
      const [enabled, text] = form.camera.enabled === false
        ? ['on', 'The cluster reads this camera again.'] : ['off', 'The cluster stops reading this camera, and keeps its settings.'];
      const run = () => perform('set-camera', {name, enabled});
      return {
        title: `Turn ${enabled} ${titleOf(form.camera)}`,
        body: <ActionForm submit={`Turn ${enabled}`} command={['camera', 'set', name, '--enabled', enabled]} run={run}><p>{text}</p></ActionForm>,
      };
    }
    case 'mute-camera': {
      const {name} = form.camera;
      const [verb, mute, text] = form.camera.mute ? ['Unmute', 'off', 'The webhook gets messages again.'] : ['Mute', 'on', 'The webhook gets no messages. Events are still recorded.'];
      const run = () => perform('set-camera', {name, mute});
      return {title: `${verb} ${titleOf(form.camera)}`, body: <ActionForm submit={verb} command={['camera', 'set', name, '--mute', mute]} run={run}><p>{text}</p></ActionForm>};
    }
    case 'forget-visits': {
      const {kind, name, visit} = form;
      const text = <p>This deletes its events and pictures. The counts stay.</p>;
      return {title: `Delete visit ${visit}`, body: <ActionForm submit="Delete" command={['camera', 'forget', name, '--visit', visit]} run={() => perform(kind, {name, visit})}>{text}</ActionForm>};
    }
    case 'edit-camera': {
      const camera = state.reports.get(form.camera.name)?.camera ?? form.camera;
      const picture = state.pictures.get(pictureKeyOf(camera));
      return {title: `Zones and lines of ${titleOf(camera)}`, body: <ZoneEditor camera={camera} picture={picture} />};
    }
    case 'remove-camera':
      return {title: `Remove ${titleOf(form.camera)}`, body: <RemoveCamera camera={form.camera} actions={actions} />};
    default: {
      const {kind, worker} = form;
      if (kind === 'drain' && state.cluster && isIndispensable(worker, state.cluster)) {
        return {title: `Drain ${worker}`, body: <p class="warning">No other worker can take its partitions. Start or resume another worker first.</p>};
      }
      const [verb, options, text] = kind === 'drain'
        ? ['Drain', [], 'Its partitions move to the other workers, so that you can stop it without interrupting a job.']
        : ['Resume', ['--undo'], 'The worker may hold partitions again.'];
      const run = () => perform(kind, {name: worker});
      return {title: `${verb} ${worker}`, body: <ActionForm submit={verb} command={['drain', ...options, worker]} run={run}><p>{text}</p></ActionForm>};
    }
  }
}

export function FormPanel({form, state, actions}: {form: Form; state: State; actions: Actions}) {
  const {title, body} = contentOf(form, state, actions);
  const report = (message: string) => actions.setFailures([...new Set([...state.failures, `“${title}” failed: ${message}`])]);
  return <Panel title={title} onClose={() => actions.showForm()}><LateFailure.Provider value={report}>{body}</LateFailure.Provider></Panel>;
}
