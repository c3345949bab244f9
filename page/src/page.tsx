import type {ComponentChildren} from 'preact';
import {useState} from 'preact/hooks';

import {Hour} from './hour';
import {Framed, Jobs, outcome, Timeline} from './jobs';
import type {Actions, State} from './main';
import {Plan} from './plan';
import {list, plural, time} from './words';
import {Workers} from './workers';

interface Props {
  state: State;
  actions: Actions;
}

interface SectionProps {
  title: string;
  wide?: boolean;
  extra?: ComponentChildren;
  children: ComponentChildren;
}

function Section({title, wide, extra, children}: SectionProps) {
  const id = title.toLowerCase().replace(/ /g, '-');
  return (
    <section aria-labelledby={id} class={wide ? 'wide' : ''}>
      <header><h2 id={id}>{title}</h2>{extra}</header>
      {children}
    </section>
  );
}

function Password({state, actions}: Props) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    actions.connect({name: String(fields.get('name')), password: String(fields.get('password'))});
  };
  return (
    <form class="password" onSubmit={submit}>
      <h1>hyps</h1>
      <p>Log in with your user name and password for the broker.</p>
      {state.problem && <p class="bad" role="alert">{state.problem}</p>}
      <label>Name <input name="name" autocomplete="username" required autofocus /></label>
      <label>Password <input name="password" type="password" autocomplete="current-password" /></label>
      <button>Log in</button>
    </form>
  );
}

function Head({state}: {state: State}) {
  const {connection, cluster, problem} = state;
  const status = cluster?.status;
  const trouble = connection === 'lost' ? 'The broker is unreachable; reconnecting.' : problem || status?.problem;
  return (
    <header class="head">
      <h1>hyps</h1>
      {status && (
        <p>
          {plural(status.workers_online, 'worker')}{status.workers_offline > 0 && ` (${status.workers_offline} offline)`},{' '}
          {plural(status.jobs_running + status.jobs_waiting, 'job')} in progress, {status.jobs_done} done
          {status.jobs_failed > 0 && `, ${status.jobs_failed} failed`}
          {status.disk_written_bytes_per_day !== undefined && `, ${(status.disk_written_bytes_per_day / 1e9).toFixed(1)} GB written per day`}
        </p>
      )}
      {trouble && <p class="bad" role="alert">{trouble}</p>}
      {status?.advice?.map((line) => <p class="advice dim" key={line}>{line.split('`').map((part, i) => i % 2 ? <code>{part}</code> : part)}</p>)}
    </header>
  );
}

function Drop({state, actions, model}: Props & {model: string}) {
  const [isOver, setOver] = useState(false);
  const {sent} = state;
  const take = (files?: FileList | null) => files?.[0] && actions.send(model, files[0]);
  return (
    <div class={`drop ${isOver ? 'over' : ''}`}
         onDragOver={event => { event.preventDefault(); setOver(true); }}
         onDragLeave={() => setOver(false)}
         onDrop={event => { event.preventDefault(); setOver(false); take(event.dataTransfer?.files); }}>
      <label class="button">
        Choose an image for {model}, or drop it here
        <input type="file" accept="image/*" onChange={event => { take(event.currentTarget.files); event.currentTarget.value = ''; }} />
      </label>
      {sent && (
        <div class="sent">
          <Framed src={sent.url} answer={sent.whole?.answer} alt="the uploaded image" />
          <div>
            <p role="status" class={sent.refused || sent.whole?.state === 'failed' ? 'bad' : 'answer'}>
              {sent.refused ?? (sent.whole ? outcome({...sent.whole, ...(sent.whole.answer as object | null)}) : 'sending')}
            </p>
            {sent.whole && <Timeline job={sent.whole} />}
          </div>
        </div>
      )}
    </div>
  );
}

const Feed = ({state}: {state: State}) => (
  <div class="feed" role="log" tabIndex={0} aria-labelledby="feed">
    {state.feed.length === 0 && <p class="dim">No events since this page was opened.</p>}
    {state.feed.map(({at, text, bad}, i) => (
      <p key={state.feed.length - i} class={bad ? 'bad' : ''}><time>{time(at)}</time> {text}</p>
    ))}
  </div>
);

const Votes = ({state}: {state: State}) => (
  <ul class="votes">
    {state.verdicts.slice(0, 8).map(({unix_ms, job, partition, agree, differ}) => (
      <li key={`${job}${partition}${unix_ms}`} class={differ.length > 0 ? 'bad' : ''}>
        <time>{time(new Date(unix_ms))}</time> {partition}: {list(agree) || 'no worker'} agree{agree.length === 1 && 's'}
        {differ.length > 0 && `, ${list(differ)} ${differ.length === 1 ? 'differs' : 'differ'}`}
      </li>
    ))}
  </ul>
);

const Pictures = ({state}: {state: State}) => (
  <ul class="pictures">
    {[...state.pictures].sort(([a], [b]) => a.localeCompare(b)).map(([key, picture]) => (
      <li key={key}>
        <Framed src={`data:image/jpeg;base64,${picture.jpeg}`} answer={picture} alt={`the latest image from ${picture.source || picture.model}`} />
        <b>{picture.source || picture.model}</b> <span class="dim">{outcome({...picture, state: 'done', error: ''})}</span>
      </li>
    ))}
  </ul>
);

export function Page({state, actions}: Props) {
  if (state.connection === 'password') return <Password state={state} actions={actions} />;
  const {cluster, job} = state;
  if (!cluster) {
    return <main><Head state={state} /><p role="status">Looking for the hub…</p></main>;
  }
  const models = cluster.models.map(({name}) => name);
  const model = models.find(name => name === state.shown) ?? models[0];
  const choice = models.length > 1 && (
    <select aria-label="Model" value={model} onChange={event => actions.show(event.currentTarget.value)}>
      {models.map(name => <option key={name}>{name}</option>)}
    </select>
  );
  return (
    <main>
      <Head state={state} />
      <Section title="Plan" wide extra={choice || <span class="dim">{model}</span>}>
        {model ? <Plan state={state} model={model} /> : <p>No model is deployed: <code>hyps deploy MODEL.onnx</code></p>}
      </Section>
      <Section title="Workers" wide><Workers state={state} /></Section>
      <Section title="Feed"><Feed state={state} /></Section>
      <Section title="Jobs">
        <Jobs state={state} actions={actions} />
        {job && (
          <div class="job">
            <h3>{job.name || job.job} <button onClick={() => actions.open()}>Close</button></h3>
            <Timeline job={job} />
          </div>
        )}
      </Section>
      {model && <Section title="Try an image"><Drop state={state} actions={actions} model={model} /></Section>}
      <Section title="Last hour"><Hour minutes={state.minutes} /></Section>
      {state.picturesAllowed && state.pictures.size > 0 && <Section title="Cameras" wide><Pictures state={state} /></Section>}
      {state.verdicts.length > 0 && <Section title="Votes"><Votes state={state} /></Section>}
    </main>
  );
}
