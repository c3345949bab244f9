import type {ComponentChildren} from 'preact';
import {useState} from 'preact/hooks';

import {Cameras} from './cameras';
import {Counts, downloadCounts} from './counts';
import type {Cluster} from './feed';
import {FormPanel} from './forms';
import {Hour} from './hour';
import {Framed, Jobs, Outcome, Timeline} from './jobs';
import {savedUser} from './login';
import {VIEWS, type Actions, type State} from './state';
import {Panel} from './panel';
import {Plan} from './plan';
import {plainSource, ratesOf, sourcesOf} from './sources';
import {startOfDay} from './visit';
import {Filters, VisitPanel, Visits} from './visits';
import {dateAndTime, list, plural, time} from './words';
import {Workers} from './workers';

interface Props {
  state: State;
  actions: Actions;
}

interface SectionProps {
  title: string;
  wide?: boolean;
  extra?: ComponentChildren;
  button?: {text: string; onClick(): void};
  children: ComponentChildren;
}

function Section({title, wide, extra, button, children}: SectionProps) {
  const id = title.toLowerCase().replace(/ /g, '-');
  return (
    <section aria-labelledby={id} class={wide ? 'wide' : ''}>
      <header><h2 id={id}>{title}</h2>{extra}{button && <button class="button" onClick={button.onClick}>{button.text}</button>}</header>
      {children}
    </section>
  );
}

function Password({state, actions}: Props) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    actions.logIn(String(fields.get('name')), String(fields.get('password')));
  };
  return (
    <form class="password" onSubmit={submit}>
      <h1>hyps</h1>
      <p>Log in to see the cluster.</p>
      {state.problem && <p class="bad" role="alert">{state.problem}</p>}
      <label>Name <input name="name" autocomplete="username" required autofocus /></label>
      <label>Password <input name="password" type="password" autocomplete="current-password" /></label>
      <button>Log in</button>
    </form>
  );
}

function Head({state, actions}: Props) {
  const {connection, cluster, problem} = state;
  const status = cluster?.status;
  const trouble = connection === 'lost' ? 'The broker is unreachable; reconnecting.' : problem || status?.problem;
  const failedCameras = status?.cameras?.failed ?? 0;
  const offlineGateways = status?.gateways?.filter(({online}) => !online).length ?? 0;
  return (
    <header class="head">
      <h1>hyps</h1>
      {status && <nav>{VIEWS.map(view => <a key={view} href={`#${view}`} aria-current={view === state.view ? 'page' : undefined}>{view}</a>)}</nav>}
      {status && (
        <ul class="summary">
          <li class="badge">{plural(status.workers_online, 'worker')} online</li>
          {status.workers_offline > 0 && <li class="badge bad">{status.workers_offline} offline</li>}
          {failedCameras > 0 && <li class="badge bad">{plural(failedCameras, 'camera')} failed</li>}
          {offlineGateways > 0 && <li class="badge bad">{plural(offlineGateways, 'gateway')} offline</li>}
          {status.control && <li class="badge">{status.control.leader} leads</li>}
          {status.control && (status.control.survives_failure
            ? <li class="badge">survives a failure</li> : <li class="badge bad">not redundant</li>)}
          <li>{plural(status.jobs_done, 'job')} done</li>
          <li>{status.jobs_running + status.jobs_waiting} in progress</li>
          {status.jobs_failed > 0 && <li>{status.jobs_failed} failed</li>}
        </ul>
      )}
      {savedUser() && <button class="button" onClick={actions.logOut}>Log out</button>}
      {trouble && <p class="bad" role="alert">{trouble}</p>}
      {status?.control?.problem && <p class="advice">{status.control.problem}</p>}
      {status?.access === 'open' && (
        <p class="advice">This cluster is open: anyone who can reach it can watch its cameras and control it. To secure it,
          run <code>deploy/cluster.sh up --secure</code>, or <code>sudo hyps init --secure</code> with the package.</p>
      )}
      {status?.advice?.map((line) => <p class="advice" key={line}>{line.split('`').map((part, i) => i % 2 ? <code>{part}</code> : part)}</p>)}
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
            <div role="status">
              {sent.whole && !sent.refused ? <Outcome job={sent.whole} /> : <p class={sent.refused ? 'bad' : 'answer'}>{sent.refused ?? 'sending'}</p>}
            </div>
            {sent.whole && <Timeline job={sent.whole} />}
          </div>
        </div>
      )}
    </div>
  );
}

const Feed = ({state}: {state: State}) => (
  <div class="feed" role="log" tabIndex={0} aria-labelledby="cluster-events">
    {state.feed.length === 0 && <p class="dim">No recent events.</p>}
    {state.feed.map(({at, text, bad, undated}, i) => (
      <p key={state.feed.length - i} class={bad ? 'bad' : ''}><time>{undated ? 'Earlier' : at.getTime() < startOfDay(new Date()) ? dateAndTime(at) : time(at)}</time> {text}</p>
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

function CamerasView({state, actions, cluster}: Props & {cluster: Cluster}) {
  const now = performance.now();
  const plain = state.latest.filter(latest => cluster.models.some(({name}) => name === latest.model) && !state.removed.has(latest.source ?? ''))
    .map(latest => plainSource(latest, state.recent, cluster.status.unix_ms + now - state.at));
  return (
    <Section title="Cameras" wide extra={<span class="dim">{ratesOf(cluster.status.frames ?? {})}</span>}
             button={{text: 'Add camera', onClick: () => actions.showForm({kind: 'add-camera'})}}>
      <Cameras sources={sourcesOf(plain, [...state.reports.values()], now)} state={state} actions={actions} />
    </Section>
  );
}

function VisitsView({state, actions}: Props) {
  const hasLines = state.counts.length > 0 || [...state.reports.values()].some(({camera}) => camera.lines);
  return (
    <>
      <Section title="Visits" wide><Filters state={state} actions={actions} /><Visits state={state} actions={actions} /></Section>
      {hasLines && (
        <Section title="Counts" wide extra={!state.visitFilter.since_unix_ms && <span class="dim">One week; set From for more</span>}
                 button={{text: 'Download CSV', onClick: () => downloadCounts(state)}}><Counts state={state} /></Section>
      )}
      {state.visit && <VisitPanel visit={state.visit} state={state} actions={actions} />}
    </>
  );
}

function ClusterView({state, actions, cluster}: Props & {cluster: Cluster}) {
  const {job} = state;
  const models = cluster.models.map(({name}) => name);
  const model = models.find(name => name === state.shown) ?? models[0];
  const written = cluster.status.disk_written_bytes_per_day;
  const disk = written !== undefined && <span class="dim">{(written / 1e9).toFixed(1)} GB written per day</span>;
  const choice = models.length > 1 && (
    <select aria-label="Model" value={model} onChange={event => actions.show(event.currentTarget.value)}>
      {models.map(name => <option key={name}>{name}</option>)}
    </select>
  );
  return (
    <>
      <Section title="Plan" wide extra={choice || <span class="dim">{model}</span>}
               button={{text: 'Deploy model', onClick: () => actions.showForm({kind: 'deploy'})}}>
        {model ? <Plan state={state} model={model} /> : <p>No model is deployed: <code>hyps deploy MODEL.onnx</code></p>}
      </Section>
      <Section title="Workers" wide><Workers state={state} actions={actions} /></Section>
      <Section title="Cluster events"><Feed state={state} /></Section>
      <Section title="Jobs"><Jobs state={state} actions={actions} /></Section>
      {model && <Section title="Try an image"><Drop state={state} actions={actions} model={model} /></Section>}
      <Section title="Last hour" extra={disk}><Hour minutes={state.minutes} /></Section>
      {state.verdicts.length > 0 && <Section title="Votes"><Votes state={state} /></Section>}
      {job && <Panel title={job.name || job.job} onClose={() => actions.open()}><div class="job"><Outcome job={job} /><Timeline job={job} /></div></Panel>}
    </>
  );
}

export function Page({state, actions}: Props) {
  if (state.connection === 'password') return <Password state={state} actions={actions} />;
  const {cluster, view} = state;
  if (!cluster || !view) {
    return <main><Head state={state} actions={actions} /><p role="status" class="wide">Looking for the hub…</p></main>;
  }
  const Shown = {cameras: CamerasView, visits: VisitsView, cluster: ClusterView}[view];
  return (
    <main>
      <Head state={state} actions={actions} />
      <Shown state={state} actions={actions} cluster={cluster} />
      {state.form && <FormPanel form={state.form} state={state} actions={actions} />}
    </main>
  );
}
