// What has failed and what came of it, and the latest votes.
import {useState} from 'preact/hooks';

import type {Incident} from './api';
import type {Cluster, State} from './state';
import {list, moment, withoutFingerprint} from './words';

const FIRST_SHOWN = 4;
const HOUR_MS = 3_600_000;

/** The failures of the last hour, oldest first. The list and the chart number them alike. */
export const numberedFailures = (incidents: Incident[], nowUnixMs: number) =>
  incidents.filter(({story, failure, unix_ms}) => (story || failure) && nowUnixMs - unix_ms < HOUR_MS).reverse();

export function Incidents({state: {incidents, isSilent}, cluster: {status}}: {state: State; cluster: Cluster}) {
  const [showsAll, setShowsAll] = useState(false);
  const numbered = numberedFailures(incidents, status.unix_ms);
  return (
    <>
      <ol class="incidents" aria-live="polite" aria-labelledby="incidents">
        {isSilent ? <li class="bad"><time>{moment(status.unix_ms)}</time> The hub has not replied since then.</li>
          : incidents.length === 0 && <li class="dim">Nothing has failed.</li>}
        {incidents.slice(0, showsAll ? undefined : FIRST_SHOWN).map(one => (
          <li key={one.unix_ms + one.text} class={one.story || one.failure ? '' : 'dim'}>
            <time>{moment(one.unix_ms)}</time>{numbered.includes(one) && <b class="mark">{numbered.indexOf(one) + 1}</b>} {withoutFingerprint(one.story ?? one.text)}
            {one.jobs?.map(job => <> <a href={`#job/${job}`}>job&nbsp;{job}</a></>)}
          </li>
        ))}
      </ol>
      {incidents.length > FIRST_SHOWN && <button class="link" onClick={() => setShowsAll(!showsAll)}>{showsAll ? 'Show fewer' : `Show all ${incidents.length}`}</button>}
    </>
  );
}

export const Votes = ({state}: {state: State}) => (
  <ul class="votes">
    {state.verdicts.slice(0, 8).map(({unix_ms, job, partition, agree, differ}) => (
      <li key={`${job}${partition}${unix_ms}`} class={differ.length > 0 ? 'bad' : ''}>
        <time>{moment(unix_ms)}</time><a href={`#job/${job}`}>{partition}</a>: {list(agree) || 'no worker'} agree{agree.length < 2 && 's'}
        {differ.length > 0 && `, ✕ ${list(differ)} ${differ.length === 1 ? 'differs' : 'differ'}`}
      </li>
    ))}
  </ul>
);
