// Keeps the credentials in the tab's sessionStorage, so that a reload does not log out. Other tabs share a session, but never a password.
export interface User {
  name: string;
  password?: string;  // For the broker.
  session?: string;   // From the gateway of a closed cluster.
  role?: string;      // The session's.
}

const KEY = 'hyps-user';
const SESSION_KEY = 'hyps-session ';  // Each session has its own key, so that no tab overwrites another's.
const otherTabs = new BroadcastChannel('hyps-log-out');
let current: User | undefined;

export const currentUser = () => current;

/** Whether hyps itself issues the credentials. `access` is that of the hub's status. */
export const isClosed = (access?: string) => access !== undefined && access !== 'open' && access !== 'passwords';

/** In a closed cluster, only a session allows actions. */
export const lacksSession = (access?: string) => isClosed(access) && !current?.session;

export function savedUser(): User | undefined {
  try {
    return (JSON.parse(sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY) ?? 'null') as User | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Tabs that log in separately have a session each, and logging out must end them all. */
export function rememberSession(session: string) {
  try {
    localStorage.setItem(SESSION_KEY + session, 'yes');
  } catch {
    // If the browser blocks storage, only this tab knows the session.
  }
}

/** Returns all sessions of this browser, and forgets them. */
export function takeSessions(): string[] {
  const sessions = new Set([current?.session, savedUser()?.session]);
  try {
    for (const key of Object.keys(localStorage).filter(one => one.startsWith(SESSION_KEY))) {
      sessions.add(key.slice(SESSION_KEY.length));
      localStorage.removeItem(key);
    }
  } catch {
    // The browser blocks storage.
  }
  return [...sessions].filter(session => session !== undefined);
}

export const logOutOtherTabs = () => otherTabs.postMessage('');
export const onLogOutElsewhere = (listener: () => void) => otherTabs.addEventListener('message', listener);

export function saveUser(user?: User) {
  current = user;
  if (user?.session) rememberSession(user.session);
  try {
    if (user) sessionStorage.setItem(KEY, JSON.stringify(user));
    else sessionStorage.removeItem(KEY);
    if (user?.session) localStorage.setItem(KEY, JSON.stringify(user));
    else localStorage.removeItem(KEY);
  } catch {
    // If the browser blocks storage, the login lasts until the next reload.
  }
}
