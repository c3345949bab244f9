// Repeats the page's queries. One of each kind is in flight at a time.
import type {Hub} from './hub';
import {change, state} from './store';

const HIDDEN_MS = 5000;

type Poll = () => Promise<void>;

/** The connection that all queries use. Each login replaces it. */
export let hub: Hub;
export const useHub = (next: Hub) => void (hub = next);

const runs = new Map<Poll, () => void>();

/** Without an argument, it runs all polls. */
export const pollNow = (poll?: Poll) => (poll ? runs.get(poll)?.() : runs.forEach(run => run()));

export function repeat(poll: Poll, pauseMs: number | (() => number)) {
  let timer: ReturnType<typeof setTimeout>;
  let isRunning = false;
  let again = false;
  const run = async () => {
    clearTimeout(timer);
    again = isRunning;
    if (isRunning) return;
    isRunning = true;
    const asked = hub;  // A new login closes it, and its queries then fail.
    if (state.connection === 'connected') await poll().catch((error: Error) => asked.isClosed || change({problem: error.message}));
    isRunning = false;
    const ms = typeof pauseMs === 'number' ? pauseMs : pauseMs();
    timer = setTimeout(run, again ? 0 : Math.max(ms, document.hidden ? HIDDEN_MS : 0));
  };
  runs.set(poll, run);
  run();
}
