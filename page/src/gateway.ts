// Asks the gateway that serves this page to change the cluster (services/gateway/http/README.md).
import {currentUser} from './login';
import {bytes} from './words';

export type Fields = Record<string, string | string[]>;

export class NoGateway extends Error {}
/** The gateway is busy, or the hub is away. Another attempt may succeed. */
export class Unavailable extends Error {}

// Headers must be ASCII.
const asHeader = (value: object) =>
  JSON.stringify(value).replace(/[^ -~]/g, unit => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);

async function post<Reply>(action: string, body?: BodyInit, headers = {}): Promise<Reply> {
  // The surrounding page could disguise the dashboard's buttons as its own.
  if (self !== top) throw new Error('the dashboard is embedded in another page; open it in its own tab to make changes');
  const response = await fetch(`dashboard/${action}`, {method: 'POST', body, headers: {...headers, 'Hyps-Login': asHeader(currentUser() ?? {})}})
    .catch(() => undefined);
  const reply = await response?.json().catch(() => undefined);
  if (!reply) throw new NoGateway('the gateway did not reply; check that it is running, and whether the change took effect');
  if (response?.ok) return reply;
  const Failure = response?.status === 429 || response?.status === 503 ? Unavailable : Error;
  throw new Failure(String(reply.error).replace(/^hyps: /m, '').trim());
}

/** Fails with the reason if this user cannot change the cluster from here. */
export const checkAccess = () => post<{max_model_bytes: number}>('check');

export const perform = async (action: string, fields: Fields) => (await post<{output: string}>(action, JSON.stringify(fields))).output;

export async function deploy(model: string, files: Map<string, Blob>): Promise<string> {
  const sorted = [...files].sort(([a], [b]) => (a < b ? -1 : 1));
  const body = new Blob(sorted.map(([, file]) => file));
  // A browser does not read a refusal until it has sent the whole body.
  const {max_model_bytes: limit} = await checkAccess();
  if (body.size > limit) throw new Error(`the files exceed ${bytes(limit)}; use \`hyps deploy\`, or raise the gateway’s max_model_bytes`);
  const upload = {model, files: Object.fromEntries(sorted.map(([name, file]) => [name, file.size]))};
  return (await post<{output: string}>('deploy', body, {'Hyps-Upload': asHeader(upload)})).output;
}
