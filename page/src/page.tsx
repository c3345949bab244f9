import type {ComponentChildren} from 'preact';
import {useState} from 'preact/hooks';

import {VIEWS} from './address';
import {Cameras} from './cameras';
import {WithCode} from './code';
import {Counts, downloadCounts} from './counts';
import {FormPanel} from './forms';
import {Incidents, Votes} from './incidents';
import {Jobs} from './jobs';
import {lacksSession, savedUser} from './login';
import {Network} from './network';
import type {Actions, Cluster, State} from './state';
import {Panel} from './panel';
import {plainSource, ratesOf, sourcesOf} from './sources';
import {Throughput} from './throughput';
import {JobView} from './timeline';
import {Filters, VisitPanel, Visits} from './visits';
import {waitingText} from './waiting';
import {plural} from './words';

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
  const id = title.toLowerCase();
  return (
    <section aria-labelledby={id} class={wide ? 'wide' : ''}>
      <header><h2 id={id}>{title}</h2>{extra}{button && <button class="button" onClick={button.onClick}>{button.text}</button>}</header>
      {children}
    </section>
  );
}

const GetLink = () => <>run <code>sudo hyps access</code> on the cluster’s first machine, and open the link that it prints</>;

function Password({state, actions}: Props) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const fields = new FormData(event.target as HTMLFormElement);
    actions.logIn(String(fields.get('name')), String(fields.get('password')));
  };
  return (
    <form class="password" onSubmit={submit}>
      <h1>hyps</h1>
      {state.problem && <p class="bad" role="alert">{state.problem}</p>}
      <p>To log in, <GetLink />.</p>
      <p class="dim">Or use a name and a password.</p>
      <label>Name <input name="name" autocomplete="username" autocapitalize="none" required autofocus /></label>
      <label>Password <input name="password" type="password" autocomplete="current-password" /></label>
      <button>Log in</button>
    </form>
  );
}

// It stays dismissed in this browser, also if its figures change.
function Advice({text}: {text: string}) {
  const key = `hyps-dismissed ${text.replace(/\d+/g, '')}`;
  const [isDismissed, setDismissed] = useState(false);
  try {
    if (isDismissed) localStorage.setItem(key, 'yes');
    if (localStorage.getItem(key)) return null;
  } catch {
    if (isDismissed) return null;  // The browser blocks storage.
  }
  return <p class="advice"><WithCode text={text} /> <button class="link" onClick={() => setDismissed(true)}>Dismiss</button></p>;
}

const OPEN = 'This cluster is open: anyone who can reach its broker can watch its cameras and control it. To close it, ' +
  'run `deploy/cluster.sh up`, or `sudo hyps init` with the package.';

function Tabs({state, actions}: Props) {
  const hasCameraTabs = state.showsCameraTabs || state.cluster?.status.cameras || state.reports.size > 0 || state.latest.length > 0;
  return (
    <nav>
      {VIEWS.slice(0, hasCameraTabs ? undefined : 1).map(view => <a key={view} href={`#${view}`} aria-current={view === state.place.view ? 'page' : undefined}>{view}</a>)}
      {!hasCameraTabs && <button class="link" onClick={actions.showCameraTabs}>Show camera tabs</button>}
    </nav>
  );
}

function Head({state, actions}: Props) {
  const {connection, cluster, problem} = state;
  const status = cluster?.status;
  const trouble = connection === 'lost' ? 'The broker is unreachable; reconnecting.' : problem || status?.problem;
  const failedCameras = status?.cameras?.failed ?? 0;
  const awaited = cluster?.workers.filter(worker => worker.awaited).length ?? 0;
  const offlineGateways = status?.gateways?.filter(({online}) => !online).length ?? 0;
  return (
    <header class="head">
      <h1>hyps</h1>
      {status && <Tabs state={state} actions={actions} />}
      {state.isHubDown && <p class="badge bad">hub offline</p>}
      {status && !state.isSilent && (
        <ul class="summary">
          <li class="badge">{plural(status.workers_online, 'worker')} online</li>
          {status.workers_quarantined.length > 0 && <li class="badge bad">{status.workers_quarantined.length} of them quarantined</li>}
          {awaited > 0 && <li class="badge">{awaited} not heard yet</li>}
          {status.workers_offline > awaited && <li class="badge bad">{status.workers_offline - awaited} offline</li>}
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
      {savedUser() ? <button class="button" onClick={actions.logOut}>Log out</button>
        : lacksSession(status?.access) && <button class="button" onClick={actions.showLogin}>Log in</button>}
      {trouble && <p class="bad" role="alert"><WithCode text={trouble} /></p>}
      {state.failures.map((failure, i) => (
        <p key={failure} class="bad output" role="alert">
          {failure} <button class="link" onClick={() => actions.setFailures(state.failures.filter((_, other) => other !== i))}>Dismiss</button>
        </p>
      ))}
      {status?.control?.problem && <p class="advice">{status.control.problem}</p>}
      {status?.access === 'open' && !status.loopback_only && <Advice text={OPEN} />}
      {lacksSession(status?.access) && (
        <p class="advice">You are connected as a client, without {!state.picturesAllowed && 'pictures or '}actions. To get them, <GetLink />.</p>
      )}
      {status?.advice?.map(line => <Advice key={line} text={line} />)}
    </header>
  );
}

function CamerasView({state, actions, cluster}: Props & {cluster: Cluster}) {
  const now = performance.now();
  const plain = state.latest.filter(latest => cluster.models.some(({name}) => name === latest.model) && !state.removed.has(latest.source ?? ''))
    .map(latest => plainSource(latest, state.isSilent ? [] : state.recent, cluster.status.unix_ms + now - state.at));
  return (
    <Section title="Cameras" wide extra={!state.isSilent && <span class="dim">{ratesOf(cluster.status.frames ?? {})}</span>}
             button={{text: 'Add camera', onClick: () => actions.showForm({kind: 'add-camera'})}}>
      <Cameras sources={sourcesOf(plain, [...state.reports.values()], now)} state={state} actions={actions} />
    </Section>
  );
}

function VisitsView({state, actions}: Props) {
  const hasLines = state.counts?.length || [...state.reports.values()].some(({camera}) => camera.lines);
  return (
    <>
      <Section title="Visits" wide>
        <details open={innerWidth > 500}><summary>Filters</summary><Filters state={state} actions={actions} /></details>
        <Visits state={state} actions={actions} />
      </Section>
      {Boolean(hasLines) && (
        <Section title="Counts" wide extra={!state.place.filter.since_unix_ms && <span class="dim">One week; set From for more</span>}
                 button={state.counts && {text: 'Download CSV', onClick: () => downloadCounts(state)}}><Counts state={state} /></Section>
      )}
      {state.visit && <VisitPanel visit={state.visit} state={state} actions={actions} />}
    </>
  );
}

function ClusterView({state, actions, cluster}: Props & {cluster: Cluster}) {
  const {opened} = state;
  const {models} = cluster;
  const model = models.find(({name}) => name === state.place.model) ?? models[0];
  const choice = models.length > 1 && (
    <select aria-label="Model" value={model?.name} onChange={event => actions.go({model: event.currentTarget.value})}>
      {models.map(({name}) => <option key={name}>{name}</option>)}
    </select>
  );
  const versions = model?.revision && (
    <button class="link" onClick={() => actions.showForm({kind: 'versions', model: model.name})}>Revision {model.revision.slice(0, 8)}</button>
  );
  const unknown = state.isSilent && <p class="dim">There are no figures while the hub is silent.</p>;
  const hasVotes = state.verdicts.length > 0;
  return (
    <>
      <Section title="Network" wide extra={model && <span class="chosen">{choice || <span>{model.name}</span>}{versions}</span>}
               button={{text: 'Deploy model', onClick: () => actions.showForm({kind: 'deploy'})}}>
        {!model && <p>No model is deployed. Click Deploy model, or run <code>hyps deploy MODEL.onnx</code>.</p>}
        {model && state.place.model && state.place.model !== model.name && <p class="warning">No model is called {state.place.model}, so this is {model.name}.</p>}
        <Network state={state} actions={actions} cluster={cluster} model={model} />
      </Section>
      <Section title="Incidents"><Incidents state={state} cluster={cluster} /></Section>
      <Section title="Throughput">{unknown || <Throughput state={state} cluster={cluster} actions={actions} />}</Section>
      <Section title="Jobs" wide={!hasVotes}>{unknown || <Jobs state={state} actions={actions} cluster={cluster} />}</Section>
      {hasVotes && <Section title="Votes"><Votes state={state} /></Section>}
      {opened && (
        <Panel title={opened.whole?.name || `Job ${opened.job}`} onClose={() => actions.go({job: undefined})}>
          <JobView followed={opened} waiting={opened.whole && waitingText(opened.whole, cluster)} actions={actions} />
        </Panel>
      )}
    </>
  );
}

export function Page({state, actions}: Props) {
  if (state.connection === 'password') return <Password state={state} actions={actions} />;
  const {cluster, place: {view}} = state;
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
