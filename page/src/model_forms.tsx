// The panels of a model: its deployment, its versions, and what a new client needs.
import {useEffect, useState} from 'preact/hooks';

import type {Version} from './api';
import {deploy, perform} from './gateway';
import {isClosed} from './login';
import {ActionForm} from './panel';
import type {Actions} from './state';
import {moment, nameFor, sentence, shellWords} from './words';

// `hyps deploy` names the model after its file, and finds the other files by that name.
async function deployFiles(fields: FormData, actions: Actions) {
  const chosen = fields.getAll('files') as File[];
  const models = chosen.filter(file => /\.onnx$/i.test(file.name));
  if (!models[0] || models.length > 1) throw new Error('Choose exactly one .onnx file, together with the files that belong to it.');
  const typed = String(fields.get('name'));
  const name = typed || models[0].name.slice(0, -'.onnx'.length);
  const endings = {onnx: 'onnx', txt: 'labels.txt', yaml: 'yaml', yml: 'yaml'} as Record<string, string>;
  const files = new Map(chosen.map(file => {
    const ending = endings[file.name.replace(/.*\./, '').toLowerCase()];
    return [ending ? `${name}.${ending}` : file.name, file];
  }));
  if (files.size < chosen.length) throw new Error('Choose at most one .txt file and one .yaml file.');
  const output = await actions.showAfter(() => deploy(`${name}.onnx`, typed, files, fields.get('mode') === 'fast', String(fields.get('preprocess'))), name);
  const lines = output.trim().split('\n');
  const result = lines.findLast(line => line.includes(' is ready: '));
  return [result, ...lines.filter(line => line !== result)].filter(Boolean).join('\n');  // The remarks follow it.
}

// These are the kinds of common/vision/image/kinds.cpp.
const PREPROCESSING = [
  ['imagenet', 'torchvision’s classifiers'], ['clip', 'OpenAI’s CLIP'], ['0-to-1', 'RGB from 0 to 1'], ['minus-1-to-1', 'RGB from -1 to 1'],
  ['0-to-255', 'RGB from 0 to 255'], ['keras-caffe', 'Keras’s VGG and ResNet'], ['keras-tf', 'Keras’s MobileNet and Inception'], ['keras-torch', 'Keras’s DenseNet'],
];

function deployCommand(fields: FormData): string[] {
  const file = (fields.getAll('files') as File[]).find(({name}) => /\.onnx$/i.test(name));
  const options = ['name', 'preprocess'].flatMap(key => (fields.get(key) ? [`--${key}`, String(fields.get(key))] : []));
  return ['deploy', file?.name ?? 'MODEL.onnx', ...options, ...fields.get('mode') === 'exact' ? [] : ['--fast']];
}

export const Deploy = ({actions}: {actions: Actions}) => (
  <ActionForm submit="Deploy" command={deployCommand} run={fields => deployFiles(fields, actions)}>
    <label>Files <input name="files" type="file" multiple required autofocus /></label>
    <p class="dim">Choose the .onnx file together with its labels (.txt), settings (.yaml) and external weights, if it has any.</p>
    <label>Name (optional) <input name="name" /></label>
    <p class="dim">The default is the file’s name. To replace a model, enter its name. It keeps its other options, such as replicas.</p>
    <label>Preprocessing
      <select name="preprocess"><option value="">As the model states</option>{PREPROCESSING.map(([kind, text]) => <option key={kind} value={kind}>{kind}: {text}</option>)}</select>
    </label>
    <p class="dim">If the files do not say how images are prepared, choose how the model was trained. Otherwise it refuses images.</p>
    <label>Results <select name="mode"><option value="fast">Fast, for cameras</option><option value="exact">Exactly reproducible</option></select></label>
  </ActionForm>
);

export function Versions({model, actions}: {model: string; actions: Actions}) {
  const [versions, setVersions] = useState<Version[] | Error>();
  useEffect(() => void actions.fetchVersions(model).then(setVersions, setVersions), [model]);
  if (!versions) return <p class="dim">Asking the hub…</p>;
  if (versions instanceof Error) return <p class="bad">{sentence(versions.message)}</p>;
  const list = (
    <ol>
      {versions.map(({revision, state, unix_ms}, i) => (
        <li key={i}><code>{revision.slice(0, 8)}</code> <b>{state}</b> {unix_ms > 0 && <span class="dim">deployed {moment(unix_ms)}</span>}</li>
      ))}
    </ol>
  );
  const has = (...states: string[]) => versions.some(({state}) => states.includes(state));
  const isUpdating = has('serving') && has('pending', 'failed');
  if (!isUpdating && !has('previous')) return <>{list}<p class="hint dim">There is no previous version to return to.</p></>;
  return (
    <ActionForm submit={isUpdating ? 'Cancel the update' : 'Roll back'} command={['rollback', model]} run={() => perform('rollback', {name: model})}>
      {list}
      <p>{isUpdating ? 'The version that serves now stays.' : 'The previous version serves again, with the options that it had.'}</p>
    </ActionForm>
  );
}

// Only the first machine's administrator can create passwords, so the page offers the command.
export function Client({model, access}: {model: string; access?: string}) {
  const [typed, setTyped] = useState('');
  return (
    <div class="action">
      <p>An MQTT client publishes an image to <code>hyps/{model}/input</code>, and gets the result on <code>hyps/{model}/output</code>.</p>
      {!isClosed(access) ? <p>{access === 'open' ? 'This cluster is open, so it needs no password.' : 'It needs a name and a password of your broker.'}</p> : (
        <>
          <label>The client’s name <input autofocus placeholder="doorbell" spellcheck={false} onInput={event => setTyped(event.currentTarget.value.trim())} /></label>
          <div class="advice">
            Run this on the cluster’s first machine. It prints a password that works only for this model.
            <pre>{shellWords(['sudo', 'hyps', 'access', 'add', typed ? nameFor(typed, [], 'client') : 'NAME', '--model', model])}</pre>
          </div>
        </>
      )}
    </div>
  );
}
