// Stands where "none" would be a guess.
import type {State} from './state';

export const Unknown = ({what, state}: {what: string; state: State}) =>
  <p class="dim">{state.isSilent ? `The ${what} are not known while the hub is silent.` : 'Asking the hub…'}</p>;
