// Asks the gateway that serves this page to change the cluster (services/gateway/http/README.md).
import {currentUser, type User} from './login';
import {bytes} from './words';

export type Fields = Record<string, string | string[] | boolean | Record<string, string>>;

export class NoGateway extends Error {}
class NotFound extends Error {}
/** The gateway is busy, or the hub is away. Another attempt may succeed. */
export class Unavailable extends Error {}

// Headers must be ASCII.
const asHeader = (value: object) =>
  JSON.stringify(value).replace(/[^ -~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

let base = '';
/** A session's actions follow its connection to another control node. */
export const useGatewayAt = (host: string) => void (base = host === location.host ? '' : `${location.protocol}//${host}/`);

async function post<Reply>(action: string, body?: BodyInit, headers = {}): Promise<Reply> {
  // The surrounding page could disguise the dashboard's buttons as its own.
  if (self !== top && !action.startsWith('log-')) throw new Error('the dashboard is embedded in another page; open it in its own tab to make changes');
  const response = await fetch(`${base}dashboard/${action}`, {method: 'POST', body, headers: {'Hyps-Login': asHeader(currentUser() ?? {}), ...headers}})
    .catch(() => undefined);
  const reply = await response?.json().catch(() => undefined);
  if (!reply) throw new NoGateway('the gateway did not reply; check that it is running, and whether the change took effect');
  if (response?.ok) return reply;
  const Failure = response?.status === 429 || response?.status === 503 ? Unavailable : response?.status === 404 ? NotFound : Error;
  throw new Failure(String(reply.error).replace(/^hyps: /m, '').trim());
}

// A server that still has the page, but takes no login, is a broker. One that does not is away.
async function checkServer() {
  const response = await fetch('index.html', {cache: 'no-store'}).catch(() => undefined);
  if (!response?.ok) throw new Unavailable('the gateway is unreachable; try again in a moment');
}

/** Returns a session, or nothing if only the broker has passwords here. */
export async function startSession(name: string, password: string): Promise<Partial<User> | undefined> {
  useGatewayAt(location.host);
  try {
    return await post('log-in', undefined, {'Hyps-Login': asHeader({name, password})});
  } catch (error) {
    if (error instanceof NoGateway) await checkServer();
    if (error instanceof NoGateway || error instanceof NotFound) return undefined;
    throw error;
  }
}

/** Exchanges the token of a link from `hyps access` for a session. */
export async function claimLink(link: string): Promise<User> {
  useGatewayAt(location.host);
  try {
    return await post('log-in', undefined, {'Hyps-Login': asHeader({link})});
  } catch (error) {
    if (error instanceof NoGateway) await checkServer();
    throw error instanceof NoGateway ? new Error('no gateway replied; a link needs the gateway’s port, 32168 by default') : error;
  }
}

export const endSession = (session: string) => post('log-out', undefined, {'Hyps-Login': asHeader({session})});

/** Fails with the reason if this user cannot change the cluster from here. */
export const checkAccess = () => post<{max_model_bytes: number}>('check');

export const perform = async (action: string, fields: Fields) => (await post<{output: string}>(action, JSON.stringify(fields))).output;

export async function deploy(model: string, name: string, files: Map<string, Blob>, fast: boolean, preprocess: string): Promise<string> {
  const sorted = [...files].sort(([a], [b]) => (a < b ? -1 : 1));
  const body = new Blob(sorted.map(([, file]) => file));
  // A browser does not read a refusal until it has sent the whole body.
  const {max_model_bytes: limit} = await checkAccess();
  if (body.size > limit) throw new Error(`the files exceed ${bytes(limit)}; use \`hyps deploy\`, or raise the gateway’s max_model_bytes`);
  const upload = {model, name, fast, preprocess, files: Object.fromEntries(sorted.map(([name, file]) => [name, file.size]))};
  return (await post<{output: string}>('deploy', body, {'Hyps-Upload': asHeader(upload)})).output;
}
