// Asks the hub for the visits and counts that the address selects.
import type {CountedDay, Visit} from './api';
import {hub} from './polling';
import {change, state} from './store';
import {spanOf} from './tally';
import {coverOf, type VisitPage} from './visit';
import {sentence} from './words';

const VISITS_PER_PAGE = 24;

let hasLookedAtHistory = false;

// The visits and counts of removed cameras need the tabs too.
async function lookAtHistory() {
  if (hasLookedAtHistory || !state.cluster) return;
  const replies = await Promise.all([hub.ask<VisitPage>('visits', {most: 1}), hub.ask<{days: CountedDay[]}>('counts', {since_unix_ms: spanOf({}, new Date()).since})])
    .catch(() => undefined);
  if (!replies) return;
  hasLookedAtHistory = true;
  const [{visits}, {days}] = replies;
  if (visits.length > 0 || days.some(({counts}) => counts.length > 0)) change({showsCameraTabs: true});
}

// A list shortens long visits, so the open one is asked for alone whenever it has changed.
async function wholeVisit(number: number, listed?: Visit): Promise<Visit | undefined> {
  const known = state.visit;
  if (listed && !listed.omitted) return listed;
  if (known && !known.omitted && (!listed || listed.events.at(-1)?.id === known.events.at(-1)?.id)) return known;
  const pages = await Promise.all(['', 'rejected'].map(kind => hub.ask<VisitPage>('visits', {before: number + 1, most: 1, state: kind})));
  return pages.flatMap(({visits}) => visits).find(({sequence}) => sequence === number);
}

function pageAfter(error: Error): VisitPage | undefined {
  if (error.cause === undefined) return undefined;  // The header reports a silent hub.
  if (error.cause === 'not found') return {visits: [], more: false, note: sentence(error.message)};  // A label may be half typed.
  return {visits: [], more: false, problem: `The hub cannot list visits: ${error.message}.`};
}

export async function lookAtVisits() {
  const {place} = state;
  if (place.view !== 'visits') return lookAtHistory();
  const {pages, ...conditions} = place.filter;
  const page = await hub.ask<VisitPage>('visits', {...conditions, before: pages.at(-1), most: VISITS_PER_PAGE}).catch(pageAfter);
  if (!page) return;
  const visit = place.visit ? await wholeVisit(place.visit, page.visits.find(({sequence}) => sequence === place.visit)) : undefined;
  if (place !== state.place) return;
  if (place.visit && !visit) page.problem ??= `The visit ${place.visit} is not stored any more.`;
  const covers = [...visit ? [visit] : [], ...page.visits].map(coverOf);
  const eventPictures = new Map([...state.eventPictures].filter(([id]) => covers.some(event => event.id === id)));
  change({visitPage: page, visit, eventPictures});
  for (const {id, has_picture} of covers) {
    if (document.hidden || place !== state.place) break;
    if (!has_picture || eventPictures.has(id)) continue;
    const picture = await hub.ask<{jpeg: string}>('event_picture', {name: id}).catch((error: Error) => error);
    if (!(picture instanceof Error)) change({eventPictures: eventPictures.set(id, picture.jpeg)});
    else if (picture.cause === 'unsupported') break;
  }
}

export async function lookAtCounts() {
  const {view, filter} = state.place;
  if (view !== 'visits' || document.hidden) return;
  const {since, until} = spanOf(filter, new Date());
  const counts: CountedDay[] = [];
  for (let more = true; more;) {
    const since_unix_ms = Math.max(0, (counts.at(-1)?.unix_ms ?? -Infinity) + 86_400_000, since);
    const page = await hub.ask<{days: CountedDay[]; more: boolean}>('counts', {since_unix_ms, until_unix_ms: until}).catch(() => undefined);
    if (!page) return;  // The visits say why.
    counts.push(...page.days);
    more = page.more;
  }
  if (filter === state.place.filter) change({counts});
}
