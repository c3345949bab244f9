// Keeps the state and the browser's address and history in step.
import {addressOf, placeOf, type Place} from './address';
import {pollNow} from './polling';
import {change, state} from './store';

/** What belongs to the former place is unknown until the hub has been asked again. */
export function followAddress(isTyped = false) {
  const former = state.place;
  const read = placeOf(location);
  const keepsFilter = JSON.stringify(read.filter) === JSON.stringify(former.filter);
  const place = {...read, view: read.view ?? former.view, filter: keepsFilter ? former.filter : read.filter};
  if (!keepsFilter) change({visitPage: undefined, arrivals: state.arrivals + (isTyped ? 0 : 1)});
  if (place.filter.since_unix_ms !== former.filter.since_unix_ms || place.filter.until_unix_ms !== former.filter.until_unix_ms) change({counts: undefined});
  if (place.job !== former.job) change({opened: place.job ? {job: place.job} : undefined});
  if (place.visit !== former.visit) change({visit: state.visitPage?.visits.find(({sequence}) => sequence === place.visit)});
  if (place.view !== former.view || place.job || place.visit) change({form: undefined});
  if (place.view && place.view !== 'cluster') change({showsCameraTabs: true});
  change({place});
  pollNow();
}

/** Each step enters the history, unless it only corrects the address or is one key of many. */
export function go(step: Partial<Place>, how: 'step' | 'correction' | 'typing' = 'step') {
  const address = location.pathname + addressOf({...state.place, ...step});
  const isNew = address !== location.pathname + location.search + location.hash;
  history[how === 'step' && isNew ? 'pushState' : 'replaceState'](null, '', address);
  followAddress(how === 'typing');
}
