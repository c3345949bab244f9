// The page: looks at the cluster again and again, and shows it.
import {render} from 'preact';

import type {Channel, Checkpoint, CountedDay, Incident, Job, Minute, Model, Overview, Partition, Picture, WholeJob} from './api';
import {checkAccess, claimLink, endSession, perform, startSession, Unavailable, useGatewayAt} from './gateway';
import {Hub, newJobName} from './hub';
import {currentUser, logOutOtherTabs, onLogOutElsewhere, rememberSession, savedUser, saveUser, takeSessions, type User} from './login';
import {byDetail, missingMaps} from './maps';
import {movesBetween} from './moves';
import {Page} from './page';
import {isFinished} from './photo';
import {hasSameView, keyOf, latestPerSource, pictureKeyOf} from './sources';
import {hasFeatureMaps, stagesOf} from './stages';
import {VIEWS, type Actions, type Cluster, type Sent, type State} from './state';
import {spanOf} from './tally';
import {MAX_FOLLOWED_FPS, Tracks} from './tracks';
import {coverOf, type VisitPage} from './visit';
import {sentence} from './words';

const LOOK_MS = 1500;
const QUICK_LOOK_MS = 250;
const QUICK_LOOKS_MS = 3000;  // After a failure or a recovery.
const MOVES_MS = 60_000;
const LOOK_AT_REST_MS = 5000;  // while nobody sees the page
const PICTURES_MS = 1000;
const RECENT_MS = 5000;
const EVENTS_MS = 2000;
const VISITS_PER_PAGE = 24;
const COUNTS_MS = 15_000;
const MAX_INCIDENTS = 100;
const RECENT_JOBS = 100;
const THUMBNAILS_PER_POLL = 2;
const THUMBNAIL_PIXELS = 640;
const PHOTOS_AT_ONCE = 4;

const state: State = {
  connection: 'connecting',
  problem: '',
  at: 0,
  gone: new Set(),
  isSilent: false,
  incidents: [],
  resultsPerSecond: [],
  moves: [],
  plans: new Map(),
  shown: new URLSearchParams(location.search).get('model') ?? undefined,
  photos: [],
  failures: [],
  cameraNames: [],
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
let hub: Hub;
let drawing = false;
let changedAt = 0;
let isLoggingIn = false;
let hasLookedAtHistory = false;

function change(news: Partial<State>) {
  Object.assign(state, news);
  if (drawing) return;
  drawing = true;
  requestAnimationFrame(() => {
    drawing = false;
    render(<Page state={state} actions={actions} />, document.body);
  });
}

// A gateway's cameras describe themselves.
const noteSources = (jobs: Job[]) => change({latest: latestPerSource([...state.latest, ...jobs.filter(job => !job.from_gateway)])});

async function lookAtRecentJobs() {
  const {jobs} = await hub.ask<{jobs: Job[]}>('jobs', {state: 'done', most: RECENT_JOBS});
  change({recent: jobs});
  noteSources(jobs);
}

const askForIncidents = () => hub.ask<{incidents: Incident[]}>('incidents').then(({incidents}) => incidents, () => state.incidents);

// The overview has only the latest ones.
async function withOlder(latest: Incident[]): Promise<Incident[]> {
  const oldest = latest.at(-1);
  const index = state.incidents.findIndex(({unix_ms, text}) => unix_ms === oldest?.unix_ms && text === oldest.text);
  return !oldest ? [] : index < 0 ? askForIncidents() : [...latest, ...state.incidents.slice(index + 1)].slice(0, MAX_INCIDENTS);
}

async function lookAtCluster() {
  const overview = await hub.ask<Overview>('overview').catch((error: Error) => {
    change({isSilent: true});
    throw error;
  });
  const {workers, models, partitions, status} = overview;
  const jobs = (overview.jobs as Job[]).sort((a, b) => (b.finished_unix_ms ?? Infinity) - (a.finished_unix_ms ?? Infinity) || 0);
  workers.sort((a, b) => a.id.localeCompare(b.id, 'en', {numeric: true}));  // w2 before w10
  const cluster: Cluster = {workers, models, copies: partitions, jobs, status};
  if (!state.cluster) await lookAtRecentJobs();
  noteSources(jobs);
  const incidents = await withOlder(overview.incidents);
  const now = performance.now();
  const moves = [...movesBetween(state.cluster?.copies ?? [], partitions, now), ...state.moves.filter(({at}) => now - at < MOVES_MS)];
  if (!state.view) location.replace(status.cameras ? '#cameras' : '#cluster');
  const previous = state.cluster && {workers: state.cluster.workers, copies: state.cluster.copies, at: state.at};
  change({cluster, previous, at: now, gone: new Set(), problem: '', isSilent: false, isHubDown: false});
  change({incidents, moves, verdicts: overview.verdicts, resultsPerSecond: overview.results_per_second});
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

async function lookAtHour() {
  const {minutes} = await hub.ask<{minutes: Minute[]}>('hour');
  change({minutes});
}

// Other views only need to know whether pictures are allowed.
async function lookAtPictures() {
  const isOpen = state.view === 'cameras';
  if (!isOpen) hub.followResults(false);
  if (!isOpen && state.picturesAllowed) return;
  const reply = await hub.ask<{pictures: Job[]}>('pictures').catch((error: Error) => error);
  if (reply instanceof Error) {
    if (reply.cause === 'unsupported') change({picturesAllowed: false, pictures: new Map()});
    return;
  }
  noteSources(reply.pictures);
  if (!isOpen) return change({picturesAllowed: true});
  const cameraFps = [...state.reports.values()].reduce((sum, {camera}) => sum + camera.measured_fps, 0);
  const isShown = !document.hidden;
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
    const isOfCamera = [...state.reports.values()].some(({camera}) => pictureKeyOf(camera) === key);
    if (!(isOfCamera ? reply.pictures : state.latest).some(job => keyOf(job) === key)) state.pictures.delete(key);
  }
  change({picturesAllowed: true});
}

// A camera that is removed simply stops reporting.
async function lookAtCameras() {
  const known = [...state.reports.keys()];
  if (known.length === 0 && state.view !== 'cameras') return;
  const reply = await hub.ask<{cameras: {name: string}[]}>('cameras').catch(() => undefined);
  if (!reply) return;
  const cameraNames = reply.cameras.map(({name}) => name);
  for (const name of known.filter(one => !cameraNames.includes(one))) dropCamera(name);
  change({cameraNames});
}

function dropCamera(name: string) {
  const report = state.reports.get(name);
  if (report) state.pictures.delete(pictureKeyOf(report.camera));
  state.reports.delete(name);
  change({cameraNames: state.cameraNames.filter(other => other !== name), showsCameraTabs: true});
}

// The visits and counts of removed cameras need the tabs too.
async function lookAtHistory() {
  if (hasLookedAtHistory || !state.cluster) return;
  const replies = await Promise.all([hub.ask<VisitPage>('visits', {most: 1}), hub.ask<{days: CountedDay[]}>('counts', {since_unix_ms: spanOf({}, new Date()).since})])
    .catch(() => undefined);
  if (!replies) return;
  hasLookedAtHistory = true;
  const [{visits}, {days}] = replies;
  if (visits.length > 0 || days.some(({counts}) => counts.length > 0)) actions.showCameraTabs();
}

async function findVisit(number: number) {
  const pages = await Promise.all(['', 'rejected'].map(kind => hub.ask<VisitPage>('visits', {before: number + 1, most: 1, state: kind})));
  return pages.flatMap(({visits}) => visits).find(({sequence}) => sequence === number);
}

async function lookAtVisits() {
  if (state.view !== 'visits') return lookAtHistory();
  const filter = state.visitFilter;
  const {pages, ...conditions} = filter;
  const page = await hub.ask<VisitPage>('visits', {...conditions, before: pages.at(-1), most: VISITS_PER_PAGE}).catch((error: Error): VisitPage => {
    if (error.cause === undefined) return state.visitPage;  // The header reports a silent hub.
    return {visits: [], more: false, problem: `The hub cannot list visits: ${error.message}.`};
  });
  const address = location.hash;
  const number = Number(address.match(/^#visit\/(\d+)$/)?.[1]);
  const visit = page.visits.find(({sequence}) => sequence === number) ?? state.visit ?? (number ? await findVisit(number) : undefined);
  if (filter !== state.visitFilter || address !== location.hash) return;
  if (number && !visit) page.problem ??= `The visit ${number} is not stored any more.`;
  const covers = [...visit ? [visit] : [], ...page.visits].map(coverOf);
  const eventPictures = new Map([...state.eventPictures].filter(([id]) => covers.some(event => event.id === id)));
  change({visitPage: page, visit, eventPictures});
  for (const {id, has_picture} of covers) {
    if (document.hidden || filter !== state.visitFilter) break;
    if (!has_picture || eventPictures.has(id)) continue;
    const picture = await hub.ask<{jpeg: string}>('event_picture', {name: id}).catch((error: Error) => error);
    if (!(picture instanceof Error)) change({eventPictures: eventPictures.set(id, picture.jpeg)});
    else if (picture.cause === 'unsupported') break;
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

// Only the photo that crosses the drawing needs its feature maps.
async function sendPhoto(photo: Sent, file: File) {
  photo.unsent = undefined;
  const refuse = (problem: string) => {
    photo.problem = problem;
    change({});
  };
  const bytes = await file.arrayBuffer().catch(() => refuse(`The browser cannot read ${photo.name}.`));
  const keepsMaps = photo === state.sent && state.cluster?.models.some(one => one.name === photo.model && hasFeatureMaps(one));
  if (bytes) hub.send(photo.job, photo.model, new Uint8Array(bytes), file.name, Boolean(keepsMaps), refuse);
}

const photosUnderWay = () => state.photos.filter(photo => !isFinished(photo)).filter((photo, i) => i < PHOTOS_AT_ONCE || !photo.unsent);

async function lookAtJobs() {
  for (const photo of photosUnderWay()) {
    if (photo.unsent) await sendPhoto(photo, photo.unsent);
  }
  for (const followed of [...photosUnderWay(), state.opened]) {
    if (!followed || isFinished(followed)) continue;
    try {
      const whole = await hub.ask<WholeJob>('job', {name: followed.job});
      const isDrawn = followed === state.sent || followed === state.opened;
      Object.assign(followed, {whole}, isDrawn && await hub.ask<{checkpoints: Checkpoint[]}>('checkpoints', {name: followed.job}).catch(() => ({})));
    } catch (error) {
      // An image that was dropped here may still be on its way.
      if ((error as Error).cause && followed === state.opened) followed.problem = 'The hub does not keep this job any more.';
    }
    change({});
  }
}

// The replay does not wait for the maps, because those of a session take seconds.
async function lookAtMaps() {
  const {sent} = state;
  if (!sent || state.picturesAllowed === false) return;
  for (const tensor of missingMaps(stagesOf(state.plans.get(sent.whole?.plan ?? '') ?? []), sent)) {
    if (sent !== state.sent) return;
    const channels = await actions.fetchChannels(sent.job, tensor).catch(({message}: Error) => {
      sent.mapsProblem = `A feature map cannot be drawn: ${message}.`;
      return [];
    });
    sent.maps.set(tensor, byDetail(channels));
    change({});
  }
}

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
    const asked = hub;  // A new login closes it, and its queries then fail.
    if (state.connection === 'connected') await look().catch((error: Error) => asked.isClosed || change({problem: error.message}));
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

const refusalOf = (user?: User) => user?.session ? 'Your session has ended. Log in again.' : user ? 'The broker refuses this name or password.' : '';

function connect(user?: User, refusal = refusalOf(user)) {
  hub?.close();
  if (!user) change({connection: 'connecting'});  // else the form stays until the broker has said yes
  const url = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${location.pathname.replace(/[^/]*$/, '')}`;
  hub = new Hub(url, {
    connected: host => {
      saveUser(user);
      if (user?.session) useGatewayAt(host);
      change({connection: 'connected', picturesAllowed: undefined});
      looks.forEach(look => look());
    },
    disconnected: () => {
      if (state.connection === 'connecting') explainRefusal();
      else if (state.connection !== 'password') change({connection: 'lost', isSilent: true});
    },
    refused: () => {
      saveUser();
      change({connection: 'password', problem: refusal});
    },
    result: result => {
      const shown = [...state.pictures.values()];
      state.tracks.add(result, shown);
      if (shown.some(({job}) => job === result.job)) change({});
    },
    camera: camera => {
      if (state.removed.has(camera.name) && state.removed.get(camera.name) === camera.revision) return;
      state.removed.delete(camera.name);
      if (!hasSameView(state.reports.get(camera.name)?.camera ?? camera, camera)) state.pictures.delete(pictureKeyOf(camera));
      state.reports.set(camera.name, {camera, at: performance.now()});
    },
    status: (service, id, online) => {
      if (service === 'worker' && !online) change({gone: new Set([...state.gone, id])});
      // The hub may return with other settings.
      if (service === 'hub') change(online ? {isHubDown: false, picturesAllowed: undefined} : {isHubDown: true, isSilent: true});
    },
    changed: () => {
      changedAt = performance.now();
      looks[0]?.();
    },
  }, user);
}

// A name that the gateway does not know may be one of the broker's.
async function logIn(name: string, password: string) {
  if (isLoggingIn) return;
  isLoggingIn = true;
  change({problem: ''});
  try {
    const session = await startSession(name, password);
    if (session?.session) rememberSession(session.session);
    connect({name, ...session ?? {password}});
  } catch (error) {
    const problem = sentence((error as Error).message);
    if (error instanceof Unavailable) change({problem});
    else connect({name, password}, problem);
  }
  isLoggingIn = false;
}

// A browser that is logged in already stays so, even if it opens a used link again.
async function logInWith(link: string) {
  hub?.close();
  change({connection: 'connecting', problem: ''});
  try {
    const user = await claimLink(link);
    saveUser(user);
    connect(user);
  } catch (error) {
    const problem = sentence((error as Error).message);
    if (error instanceof Unavailable) {
      change({problem});
      setTimeout(logInWith, LOOK_MS, link);
    } else if (savedUser()) {
      connect(savedUser(), problem);
    } else {
      change({connection: 'password', problem});
    }
  }
}

/** Returns whether the address had a link's token, which then leaves the address and the tab's history. */
function takeLink(): boolean {
  const link = location.hash.match(/^#login=(.*)$/)?.[1];
  if (link === undefined) return false;
  history.replaceState(null, '', location.pathname + location.search + (state.view ? `#${state.view}` : ''));
  logInWith(link);
  return true;
}

function leave() {
  hub.close();
  saveUser();
  location.reload();
}

const actions: Actions = {
  logIn,
  showLogin: () => {
    hub.close();
    change({connection: 'password', problem: ''});
  },
  logOut: async () => {
    // Without the hub, a session cannot be ended, but nobody has its token any more.
    await Promise.allSettled(takeSessions().map(endSession));
    saveUser();
    logOutOtherTabs();
    leave();
  },
  // The query stays in the address while its fragment moves between views, jobs and visits.
  show: model => {
    const address = new URL(location.href);
    address.searchParams.set('model', model);
    history.replaceState(null, '', address);
    change({shown: model});
  },
  // `hyps deploy` may derive another name than the file's.
  showAfter: async (deployment, name) => {
    const before = state.cluster?.models ?? [];
    const output = await deployment();
    const {models} = await hub.ask<{models: Model[]}>('models').catch(() => ({models: []}));
    const changed = models.filter(one => !before.some(old => old.name === one.name && old.revision === one.revision));
    actions.show((models.find(one => one.name === name) ?? changed[0])?.name ?? name);
    return output;
  },
  send: (model, dropped) => {
    if (dropped.length === 0) return;
    const added = dropped.map(({name, file, problem}): Sent =>
      ({job: newJobName(), model, name, problem, unsent: file, url: file ? URL.createObjectURL(file) : '', maps: new Map()}));
    for (const {url} of state.photos.filter(isFinished)) URL.revokeObjectURL(url);
    change({photos: [...added, ...state.photos.filter(photo => !isFinished(photo))], sent: added[0]});
    looks[1]?.();
  },
  follow: sent => change({sent}),
  open: job => {
    history.replaceState(null, '', job ? `#job/${job}` : '#cluster');
    change({opened: job ? {job} : undefined});
    looks[1]?.();
  },
  // The hub does not know that a session's connection is an operator's, so the gateway asks for it.
  fetchChannels: async (job, tensor) => {
    const name = `${job}/${tensor}`;
    const reply: {channels: Channel[]} = currentUser()?.session ? JSON.parse(await perform('channels', {name})) : await hub.askAsOperator('channels', name);
    return reply.channels;
  },
  showCameraTabs: () => change({showsCameraTabs: true}),
  showForm: form => change({form}),
  setFailures: failures => change({failures}),
  forget: ({name, revision}) => {
    state.removed.set(name, revision);
    dropCamera(name);
  },
  filterVisits: visitFilter => {
    change({visitFilter});
    looks[2]?.();
    looks[3]?.();
  },
  openVisit: visit => {
    history.replaceState(null, '', visit ? `#visit/${visit.sequence}` : '#visits');
    change({visit});
  },
};

const looks: (() => void)[] = [];
function followAddress() {
  const [kind, name] = location.hash.slice(1).split('/');
  const view = kind === 'job' ? 'cluster' : kind === 'visit' ? 'visits' : VIEWS.find(one => one === kind);
  if (view && view !== 'cluster') actions.showCameraTabs();
  change({view: view ?? state.view, form: undefined, visit: undefined, opened: kind === 'job' && name ? {job: name} : undefined});
  looks.forEach(look => look());
}
onLogOutElsewhere(leave);
addEventListener('hashchange', () => takeLink() || followAddress());
if (!takeLink()) {
  followAddress();
  connect(savedUser());
}
looks.push(
  repeat(lookAtCluster, () => whileSeen(performance.now() - changedAt < QUICK_LOOKS_MS ? QUICK_LOOK_MS : LOOK_MS)()),
  repeat(lookAtJobs, whileSeen(2 * QUICK_LOOK_MS)),
  repeat(lookAtVisits, whileSeen(EVENTS_MS)),
  repeat(lookAtCounts, whileSeen(COUNTS_MS)),
  repeat(lookAtCameras, whileSeen(EVENTS_MS)),
  repeat(lookAtPictures, () => whileSeen(state.picturesAllowed ? PICTURES_MS : LOOK_AT_REST_MS)()),
  repeat(async () => (state.view === 'cameras' ? lookAtRecentJobs() : undefined), whileSeen(RECENT_MS)),
  repeat(lookAtHour, whileSeen(COUNTS_MS)),
  repeat(lookAtMaps, whileSeen(QUICK_LOOK_MS)),
);
