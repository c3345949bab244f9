// The panels in which an operator changes the cluster.
import {useState} from 'preact/hooks';

import type {Camera} from './api';
import {deploy, perform} from './gateway';
import type {Actions, State} from './main';
import {ActionForm, Panel} from './panel';
import {keyOf} from './sources';
import {ZoneEditor} from './zones';

export type Form =
  | {kind: 'add-camera' | 'deploy'}
  | {kind: 'edit-camera' | 'remove-camera'; camera: Camera}
  | {kind: 'drain' | 'undrain'; worker: string};

function AddCamera({state}: {state: State}) {
  const [name, setName] = useState('');
  const models = state.cluster?.models ?? [];
  const gateways = state.cluster?.status.gateways?.filter(({online}) => online) ?? [];
  const exists = state.reports.has(name);
  return (
    <ActionForm submit={exists ? 'Replace' : 'Add'} command={['camera', 'add', name || 'NAME', 'ADDRESS']}
                run={fields => perform('add-camera', Object.fromEntries(fields) as Record<string, string>)}>
      <label>Name <input name="name" required autofocus placeholder="door" onInput={event => setName(event.currentTarget.value)} /></label>
      {exists && <p class="warning">This replaces the camera {name}, including its zones and lines.</p>}
      <label>Address <input name="address" required autocomplete="off" spellcheck={false} placeholder="rtsp://user:password@192.168.1.30/stream" /></label>
      <label>Model <select name="model">{models.map(model => <option key={model.name}>{model.name}</option>)}</select></label>
      {models.length === 0 && <p class="warning">Deploy a model first.</p>}
      <label>Report only <input name="only" defaultValue="person,vehicle,animal" placeholder="all labels" spellcheck={false} /></label>
      <label>Frames per second (optional) <input name="fps" type="number" min="0.01" max="60" step="any" /></label>
      <label>Display name (optional) <input name="display-name" /></label>
      {gateways.length > 1 && (
        <label>Gateway
          <select name="on"><option value="">Any</option>{gateways.map(gateway => <option key={gateway.name}>{gateway.name}</option>)}</select>
        </label>
      )}
    </ActionForm>
  );
}

// `hyps deploy` names the model after its file, and finds the other files by that name.
async function deployFiles(fields: FormData) {
  const chosen = fields.getAll('files') as File[];
  const models = chosen.filter(file => /\.onnx$/i.test(file.name));
  if (!models[0] || models.length > 1) throw new Error('Choose exactly one .onnx file, together with the files that belong to it.');
  const name = String(fields.get('name')) || models[0].name.slice(0, -'.onnx'.length);
  const endings = {onnx: 'onnx', txt: 'labels.txt', yaml: 'yaml', yml: 'yaml'} as Record<string, string>;
  const files = new Map(chosen.map(file => {
    const ending = endings[file.name.replace(/.*\./, '').toLowerCase()];
    return [ending ? `${name}.${ending}` : file.name, file];
  }));
  if (files.size < chosen.length) throw new Error('Choose at most one .txt file and one .yaml file.');
  return deploy(`${name}.onnx`, files);
}

const Deploy = () => (
  <ActionForm submit="Deploy" command={['deploy', 'MODEL.onnx']} run={deployFiles}>
    <label>Files <input name="files" type="file" multiple required autofocus /></label>
    <p class="dim">Choose the .onnx file together with its labels (.txt), settings (.yaml) and external weights, if it has any.</p>
    <label>Name (optional) <input name="name" /></label>
    <p class="dim">The default is the file’s name. A model of the same name is replaced.</p>
  </ActionForm>
);

function contentOf(form: Form, state: State, actions: Actions) {
  switch (form.kind) {
    case 'add-camera':
      return {title: 'Add a camera', body: <AddCamera state={state} />};
    case 'deploy':
      return {title: 'Deploy a model', body: <Deploy />};
    case 'edit-camera': {
      const {camera} = form;
      const picture = state.pictures.get(keyOf({model: camera.model, source: camera.name}));
      return {title: `Zones and lines of ${camera.display_name || camera.name}`, body: <ZoneEditor camera={camera} picture={picture} />};
    }
    case 'remove-camera': {
      const {name} = form.camera;
      const run = async () => {
        const output = await perform('remove-camera', {name});
        actions.forget(form.camera);
        return output;
      };
      const text = <p>The cluster stops reading this camera, and forgets its address, zones and lines.</p>;
      return {title: `Remove ${name}`, body: <ActionForm submit="Remove" command={['camera', 'remove', name]} run={run}>{text}</ActionForm>};
    }
    default: {
      const {kind, worker} = form;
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
  return <Panel title={title} onClose={() => actions.showForm()}>{body}</Panel>;
}
