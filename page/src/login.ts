// Keeps the credentials in the tab's sessionStorage, so that a reload does not log out. Other tabs share a session, but never a password.
export interface User {
  name: string;
  password?: string;  // For the broker.
  session?: string;   // From the gateway of a closed cluster.
  role?: string;      // The session's.
}

const KEY = 'hyps-user';
let current: User | undefined;

export const currentUser = () => current;

/** In a closed cluster, only a session allows actions. `access` is that of the hub's status. */
export const lacksSession = (access?: string) => access !== undefined && access !== 'open' && access !== 'passwords' && !current?.session;

export function savedUser(): User | undefined {
  try {
    return (JSON.parse(sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY) ?? 'null') as User | null) ?? undefined;
  } catch {
    return undefined;
  }
}

export function saveUser(user?: User) {
  current = user;
  try {
    if (user) sessionStorage.setItem(KEY, JSON.stringify(user));
    else sessionStorage.removeItem(KEY);
    if (user?.session) localStorage.setItem(KEY, JSON.stringify(user));
    else localStorage.removeItem(KEY);
  } catch {
    // If the browser blocks storage, the login lasts until the next reload.
  }
}
