// The address holds what the page shows, so that a reload, Back and a shared link work. Pure functions.
import type {VisitFilter} from './visit';

export const VIEWS = ['cluster', 'cameras', 'visits'] as const;
export type View = typeof VIEWS[number];

export interface Place {
  view?: View;  // It is unknown until the address or the cluster suggests one.
  job?: string;
  visit?: number;
  model?: string;
  showsHour?: boolean;
  filter: VisitFilter;
}

const MAX_UNIX_MS = 8.64e15;  // A Date holds no more.

const numberIn = (text?: string | null) => (/^\d+$/.test(text ?? '') && Number(text) <= MAX_UNIX_MS && Number(text)) || undefined;

/** It ignores whatever it does not understand. */
export function placeOf({search, hash}: {search: string; hash: string}): Place {
  const query = new URLSearchParams(search);
  const text = (key: string) => query.get(key) || undefined;
  const [kind, name] = hash.slice(1).split('/');
  return {
    view: kind === 'job' ? 'cluster' : kind === 'visit' ? 'visits' : VIEWS.find(view => view === kind),
    job: kind === 'job' && name ? name : undefined,
    visit: kind === 'visit' ? numberIn(name) : undefined,
    model: text('model'),
    showsHour: text('chart') === 'hour',
    filter: {
      name: text('camera'),
      label: text('label'),
      state: text('state') === 'rejected' ? 'rejected' : undefined,
      since_unix_ms: numberIn(text('from')),
      until_unix_ms: numberIn(text('until')),
      pages: (text('before') ?? '').split('-').flatMap(page => numberIn(page) ?? []),
    },
  };
}

/** The query and the fragment. The choices are in the query, so that they stay when a plain link changes the fragment. */
export function addressOf({view, job, visit, model, showsHour, filter}: Place): string {
  const choices = {
    model, chart: showsHour && 'hour', camera: filter.name, label: filter.label, state: filter.state,
    from: filter.since_unix_ms, until: filter.until_unix_ms, before: filter.pages.join('-'),
  };
  const query = new URLSearchParams(Object.entries(choices).flatMap(([key, value]) => (value ? [[key, String(value)]] : []))).toString();
  const fragment = job ? `job/${job}` : visit ? `visit/${visit}` : view;
  return `${query && `?${query}`}${fragment ? `#${fragment}` : ''}`;
}
