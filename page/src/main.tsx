// The page: looks at the cluster again and again, and shows it.
import {render} from 'preact';

import type {Copy, CountedDay, Incident, Job, Minute, Model, Partition, Picture, Status, Verdict, WholeJob, Worker} from './api';
import {MOST_ENTRIES, serviceNews, tell, type Cluster, type Entry} from './feed';
import {checkAccess, endSession, startSession, Unavailable, useGatewayAt} from './gateway';
import {earlierEvents} from './history';
import {Hub} from './hub';
import {currentUser, savedUser, saveUser, type User} from './login';
import {Page} from './page';
import {keyOf, latestPerSource} from './sources';
import {VIEWS, type Actions, type Sent, type State} from './state';
import {spanOf} from './tally';
import {MAX_FOLLOWED_FPS, Tracks} from './tracks';
import {coverOf, type VisitPage} from './visit';
import {sentence} from './words';

const LOOK_MS = 500;
const LOOK_AT_REST_MS = 5000;  // while nobody sees the page
const PICTURES_MS = 1000;
const HOUR_MS = 5000;
const EVENTS_MS = 2000;
const VISITS_PER_PAGE = 24;
const COUNTS_MS = 15_000;
const RECENT_JOBS = 100;
const THUMBNAILS_PER_POLL = 2;
const THUMBNAIL_PIXELS = 640;

const state: State = {
  connection: 'connecting',
  problem: '',
  at: 0,
  gone: new Set(),
  feed: [],
  plans: new Map(),
  verdicts: [],
  minutes: [],
  pictures: new Map(),
  reports: new Map(),
  latest: [],
  recent: [],
  tracks: new Tracks(),
  removed: new Map(),
  visitFilter: {pages: []},
  visitPage: {visits: [], more: false},
  counts: [],
  eventPictures: new Map(),
};
const services = new Map<string, boolean>();  // whether it is online, by its status topic
let hub: Hub;
let drawing = false;

function change(news: Partial<State>) {
  Object.assign(state, news);
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    render(<Page state={state} actions={actions} />, document.body);
  });
}

const announce = (entry: Omit<Entry, 'at'>) => change({feed: [{...entry, at: new Date()}, ...state.feed].slice(0, MOST_ENTRIES)});
// A gateway's cameras describe themselves.
const noteSources = (jobs: Job[]) => change({latest: latestPerSource([...state.latest, ...jobs.filter(job => !job.from_gateway)])});

async function lookAtRecentJobs() {
  const {jobs} = await hub.ask<{jobs: Job[]}>('jobs', {state: 'done', most: RECENT_JOBS});
  change({recent: jobs});
  noteSources(jobs);
}

async function lookAtCluster() {
  // Thousands may wait; what is computed and what came of it is more telling.
  const jobsThat = (state: Job['state'], most: number) => hub.ask<{jobs: Job[]}>('jobs', {state, most});
  const [{workers}, {models}, {partitions}, status, ...lists] = await Promise.all([
    hub.ask<{workers: Worker[]}>('workers'),
    hub.ask<{models: Model[]}>('models'),
    hub.ask<{partitions: Copy[]}>('partitions'),
    hub.ask<Status>('status'),
    jobsThat('running', 100),
    jobsThat('failed', 10),
    jobsThat('done', 14),
  ]);
  const [running = [], ...ended] = lists.map(list => list.jobs);
  running.sort((a, b) => b.stored - a.stored);
  const all = [...running.slice(0, 6), ...ended.flat().sort((a, b) => b.finished_unix_ms - a.finished_unix_ms)];
  const jobs = [...new Map(all.map(job => [job.job, job])).values()];  // one may have ended between two replies
  workers.sort((a, b) => a.id.localeCompare(b.id, 'en', {numeric: true}));  // w2 before w10
  const cluster: Cluster = {workers, models, copies: partitions, jobs, status};
  if (!state.cluster) await lookAtRecentJobs();
  noteSources(jobs);
  const {incidents = []} = state.cluster ? {} : await hub.ask<{incidents: Incident[]}>('incidents').catch(() => ({incidents: []}));
  const feed = state.cluster ? tell(state.feed, state.cluster, cluster, new Date()) : [...state.feed, ...earlierEvents(cluster, state.recent, incidents, new Date())];
  if (!state.view) location.replace(status.cameras || state.latest.length > 0 ? '#cameras' : '#cluster');
  const previous = state.cluster && {workers: state.cluster.workers, copies: state.cluster.copies, at: state.at};
  change({cluster, feed, previous, at: performance.now(), gone: new Set(), problem: ''});
  for (const plan of state.plans.keys()) {
    if (!models.some(model => model.plan === plan)) state.plans.delete(plan);
  }
  for (const {name, plan} of models) {
    if (!plan || state.plans.has(plan)) continue;
    const model = await hub.ask<{plan: string; plan_json: {partitions: Partition[]}}>('model', {name});
    if (model.plan_json) state.plans.set(model.plan, model.plan_json.partitions);
    change({});
  }
}

async function lookAtVotes() {
  const {verdicts} = await hub.ask<{verdicts: Verdict[]}>('votes');
  change({verdicts: verdicts.slice(0, 20)});
}

async function lookAtHour() {
  const {minutes} = await hub.ask<{minutes: Minute[]}>('hour');
  change({minutes});
}

async function lookAtPictures() {
  const reply = await hub.ask<{pictures: Job[]}>('pictures').catch((error: Error) => error);
  if (reply instanceof Error) {
    if (reply.message.includes('show_pictures')) change({picturesAllowed: false, pictures: new Map()});
    return;
  }
  noteSources(reply.pictures);
  const cameraFps = [...state.reports.values()].reduce((sum, {camera}) => sum + camera.measured_fps, 0);
  const isShown = !document.hidden && state.view === 'cameras';
  hub.followResults(isShown && cameraFps <= MAX_FOLLOWED_FPS);
  // The map is in order of refresh, so that the cameras take turns.
  const order = [...state.pictures.keys()];
  const outdated = latestPerSource(reply.pictures).filter(job => state.pictures.get(keyOf(job))?.job !== job.job)
    .sort((a, b) => order.indexOf(keyOf(a)) - order.indexOf(keyOf(b)));
  let budget = isShown ? THUMBNAILS_PER_POLL : 0;
  for (const job of outdated) {
    if (budget === 0) break;
    // One that is gone already has a successor, which the next look finds.
    const picture = await hub.ask<Picture>('picture', {name: job.job, pixels: THUMBNAIL_PIXELS}).catch(() => null);
    if (!picture) continue;
    budget--;
    state.pictures.delete(keyOf(job));
    state.pictures.set(keyOf(job), picture);
  }
  for (const key of order) {
    const isOfCamera = [...state.reports.values()].some(({camera}) => keyOf({model: camera.model, source: camera.name}) === key);
    if (!isOfCamera && !state.latest.some(job => keyOf(job) === key)) state.pictures.delete(key);
  }
  change({picturesAllowed: true});
}

// A camera that is removed simply stops reporting.
async function lookAtCameras() {
  const known = [...state.reports.keys()];
  const reply = await hub.ask<{cameras: {name: string}[]}>('cameras').catch(() => undefined);
  for (const name of known) {
    if (reply && !reply.cameras.some(camera => camera.name === name)) state.reports.delete(name);
  }
}

async function lookAtVisits() {
  if (state.view !== 'visits') return;
  const filter = state.visitFilter;
  const {pages, ...conditions} = filter;
  const page = await hub.ask<VisitPage>('visits', {...conditions, before: pages.at(-1), most: VISITS_PER_PAGE}).catch((error: Error): VisitPage => {
    if (error.cause === undefined) return state.visitPage;  // The header reports a silent hub.
    const reason = error.cause === 'invalid' ? 'it runs a release before 0.5.0; upgrade it' : error.message;
    return {visits: [], more: false, problem: `The hub cannot list visits: ${reason}.`};
  });
  if (filter !== state.visitFilter) return;
  const visit = page.visits.find(({sequence}) => sequence === state.visit?.sequence) ?? state.visit;
  const covers = [...visit ? [visit] : [], ...page.visits].map(coverOf);
  const eventPictures = new Map([...state.eventPictures].filter(([id]) => covers.some(event => event.id === id)));
  change({visitPage: page, visit, eventPictures});
  for (const {id, has_picture} of covers) {
    if (document.hidden || filter !== state.visitFilter) break;
    if (!has_picture || eventPictures.has(id)) continue;
    const picture = await hub.ask<{jpeg: string}>('event_picture', {name: id}).catch(() => undefined);
    if (picture) change({eventPictures: eventPictures.set(id, picture.jpeg)});
  }
}

async function lookAtCounts() {
  if (state.view !== 'visits' || document.hidden) return;
  const {since, until} = spanOf(state.visitFilter, new Date());
  const counts: CountedDay[] = [];
  for (let more = true; more;) {
    const since_unix_ms = Math.max(0, (counts.at(-1)?.unix_ms ?? -Infinity) + 86_400_000, since);
    const page = await hub.ask<{days: CountedDay[]; more: boolean}>('counts', {since_unix_ms, until_unix_ms: until}).catch(() => undefined);
    if (!page) return;  // The visits say why.
    counts.push(...page.days);
    more = page.more;
  }
  change({counts});
}

async function lookAtJobs() {
  const {sent, job} = state;
  if (sent && !sent.refused && !isOver(sent.whole)) {
    const whole = await hub.ask<WholeJob>('job', {name: sent.job}).catch(() => undefined);
    if (state.sent === sent) change({sent: Object.assign(sent, {whole})});
  }
  if (!job || isOver(job)) return;
  const current = await hub.ask<WholeJob>('job', {name: job.job});
  if (state.job === job) change({job: current});  // Otherwise its panel was closed meanwhile.
}

const isOver = (job?: WholeJob) => job !== undefined && ['done', 'failed', 'superseded'].includes(job.state);

// Looks once, and then again and again; at once where something has changed.
function repeat(look: () => Promise<void>, pause: () => number): () => void {
  let timer: ReturnType<typeof setTimeout>;
  let looking = false;
  let again = false;
  const run = async () => {
    clearTimeout(timer);
    if (looking) {
      again = true;
      return;
    }
    looking = true;
    if (state.connection === 'connected') await look().catch((error: Error) => change({problem: error.message}));
    looking = false;
    timer = setTimeout(run, again ? 0 : pause());
    again = false;
  };
  run();
  return run;
}

const whileSeen = (ms: number) => () => (document.hidden ? Math.max(ms, LOOK_AT_REST_MS) : ms);

// A browser does not tell why a WebSocket was refused, but the gateway does.
let explanation: Promise<unknown> | undefined;
function explainRefusal() {
  explanation ??= checkAccess().catch(({message}: Error) => message.includes('dashboard_origins') && change({problem: sentence(message)}));
}

function connect(user?: User, refusal = 'The broker refuses this name or password.') {
  if (!user) change({connection: 'connecting'});  // else the form stays until the broker has said yes
  const url = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${location.pathname.replace(/[^/]*$/, '')}`;
  hub = new Hub(url, {
    connected: host => {
      saveUser(user);
      if (user?.session) useGatewayAt(host);
      change({connection: 'connected'});
      looks.forEach(look => look());
    },
    disconnected: () => {
      if (state.connection === 'connecting') explainRefusal();
      else if (state.connection !== 'password') change({connection: 'lost'});
    },
    refused: () => {
      saveUser();
      change({connection: 'password', problem: user?.session ? 'Your session has ended. Log in again.' : user ? refusal : ''});
    },
    result: result => {
      const shown = [...state.pictures.values()];
      state.tracks.add(result, shown);
      if (shown.some(({job}) => job === result.job)) change({});
    },
    camera: camera => {
      if (state.removed.has(camera.name) && state.removed.get(camera.name) === camera.revision) return;
      state.removed.delete(camera.name);
      const hadFailed = state.reports.get(camera.name)?.camera.state === 'failed';
      const name = camera.display_name || camera.name;
      state.reports.set(camera.name, {camera, at: performance.now()});
      if (!hadFailed && camera.state === 'failed') announce({text: `${name}: ${camera.problem}`, bad: true});
      if (hadFailed && camera.state === 'online') announce({text: `${name} is back`});
    },
    status: (service, id, online) => {
      if (service === 'worker') {
        if (!online) change({gone: new Set([...state.gone, id])});
        return;
      }
      const known = services.get(`${service}/${id}`);
      services.set(`${service}/${id}`, online);
      if (online !== (known ?? true)) announce({...serviceNews(service, id, online), undated: known === undefined});
    },
    changed: () => looks[0]?.(),
  }, user);
}

// A name that the gateway does not know may be one of the broker's.
async function logIn(name: string, password: string) {
  change({problem: ''});
  try {
    const session = await startSession(name, password);
    connect({name, ...session ?? {password}});
  } catch (error) {
    const problem = sentence((error as Error).message);
    if (error instanceof Unavailable) change({problem});
    else connect({name, password}, problem);
  }
}

const actions: Actions = {
  logIn,
  logOut: async () => {
    // Without the hub, the session cannot be ended, but nobody has its token any more.
    if (currentUser()?.session) await endSession().catch(() => undefined);
    saveUser();
    location.reload();
  },
  show: model => change({shown: model}),
  send: async (model, file) => {
    if (state.sent) URL.revokeObjectURL(state.sent.url);
    const picture = new Uint8Array(await file.arrayBuffer());
    const job = hub.send(model, picture, file.name, refused => {
      if (state.sent === sent) change({sent: Object.assign(sent, {refused})});
    });
    const sent: Sent = {url: URL.createObjectURL(file), job};
    change({sent});
    looks[1]?.();
  },
  open: async name => change({job: name ? await hub.ask<WholeJob>('job', {name}).catch(() => undefined) : undefined}),
  showForm: form => change({form}),
  forget: ({name, revision}) => {
    state.removed.set(name, revision);
    state.reports.delete(name);
  },
  filterVisits: visitFilter => {
    change({visitFilter});
    looks[2]?.();
    looks[3]?.();
  },
  openVisit: visit => change({visit}),
};

const looks: (() => void)[] = [];
function followAddress() {
  change({view: VIEWS.find(view => `#${view}` === location.hash) ?? state.view, form: undefined, visit: undefined, job: undefined});
  looks.forEach(look => look());
}
addEventListener('hashchange', followAddress);
followAddress();
connect(savedUser());
looks.push(
  repeat(lookAtCluster, whileSeen(LOOK_MS)),
  repeat(lookAtJobs, whileSeen(LOOK_MS)),
  repeat(lookAtVisits, whileSeen(EVENTS_MS)),
  repeat(lookAtCounts, whileSeen(COUNTS_MS)),
  repeat(lookAtCameras, whileSeen(EVENTS_MS)),
  repeat(lookAtPictures, () => whileSeen(state.picturesAllowed ? PICTURES_MS : LOOK_AT_REST_MS)()),
  repeat(lookAtVotes, whileSeen(PICTURES_MS)),
  repeat(async () => state.cluster && lookAtRecentJobs(), whileSeen(HOUR_MS)),
  repeat(lookAtHour, whileSeen(HOUR_MS)),
);
