// Connects to the broker, and logs the user in and out.
import {checkAccess, claimLink, endSession, startSession, Unavailable, useGatewayAt} from './gateway';
import {Hub} from './hub';
import {logOutOtherTabs, rememberSession, savedUser, saveUser, takeSessions, type User} from './login';
import {lookAtCluster} from './poll_cluster';
import {hub, pollNow, useHub} from './polling';
import {hasSameView, pictureKeyOf} from './sources';
import {change, state} from './store';
import {sentence} from './words';

const RETRY_MS = 1500;

let isLoggingIn = false;

// A browser does not tell why a WebSocket was refused, but the gateway does.
let explanation: Promise<unknown> | undefined;
function explainRefusal() {
  explanation ??= checkAccess().catch(({message}: Error) => message.includes('dashboard_origins') && change({problem: sentence(message)}));
}

const refusalOf = (user?: User) => user?.session ? 'Your session has ended. Log in again.' : user ? 'The broker refuses this name or password.' : '';

export function connect(user?: User, refusal = refusalOf(user)) {
  hub?.close();
  if (!user) change({connection: 'connecting'});  // else the form stays until the broker has said yes
  const url = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${location.pathname.replace(/[^/]*$/, '')}`;
  useHub(new Hub(url, {
    connected: host => {
      saveUser(user);
      if (user?.session) useGatewayAt(host);
      change({connection: 'connected', picturesAllowed: undefined});
      pollNow();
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
      if (shown.some(({job}) => job === result.job)) change();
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
      state.changedAt = performance.now();
      pollNow(lookAtCluster);
    },
  }, user));
}

// A name that the gateway does not know may be one of the broker's.
export async function logIn(name: string, password: string) {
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
      setTimeout(logInWith, RETRY_MS, link);
    } else if (savedUser()) {
      connect(savedUser(), problem);
    } else {
      change({connection: 'password', problem});
    }
  }
}

/** Returns whether the address had a link's token, which then leaves the address and the tab's history. */
export function takeLink(): boolean {
  const link = location.hash.match(/^#login=(.*)$/)?.[1];
  if (link === undefined) return false;
  history.replaceState(null, '', location.pathname + location.search + (state.place.view ? `#${state.place.view}` : ''));
  logInWith(link);
  return true;
}

export function leave() {
  hub.close();
  saveUser();
  location.reload();
}

export async function logOut() {
  // Without the hub, a session cannot be ended, but nobody has its token any more.
  await Promise.allSettled(takeSessions().map(endSession));
  saveUser();
  logOutOtherTabs();
  leave();
}
