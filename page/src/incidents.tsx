// What has failed and what came of it, and the latest votes.
import {useState} from 'preact/hooks';

import type {Incident} from './api';
import {cameraName} from './sources';
import type {Cluster, State} from './state';
import {list, moment, withoutFingerprint} from './words';

const FIRST_SHOWN = 4;
const HOUR_MS = 3_600_000;
const CHART_MS = 120_000;
const TOGETHER_MS = 60_000;

/** The failures of the last hour, oldest first. The list and the chart number them alike. */
export const numberedFailures = (incidents: Incident[], nowUnixMs: number) =>
  incidents.filter(({story, failure, unix_ms}) => (story || failure) && nowUnixMs - unix_ms < HOUR_MS).reverse();

const isNotable = ({story, failure}: Incident) => Boolean(story || failure);

/** Neighbouring returns, such as "w1 is back", share a line. */
export function linesOf(incidents: Incident[]): Incident[] {
  const lines: Incident[] = [];
  for (const one of incidents) {
    const last = lines.at(-1);
    if (last && !isNotable(last) && !isNotable(one) && last.unix_ms - one.unix_ms < TOGETHER_MS) lines[lines.length - 1] = {...last, text: `${one.text}; ${last.text}`};
    else lines.push(one);
  }
  return lines;
}

// The hub knows a camera only by the name in its topics.
const withTitles = (text: string, state: State) => text.replace(/(?<=the camera )[\w.-]+/g, name => cameraName(state, name));

// The short list reaches back to the last few failures, and to every one that the chart marks.
export function Incidents({state, cluster: {status}}: {state: State; cluster: Cluster}) {
  const {incidents, isSilent, place} = state;
  const [showsAll, setShowsAll] = useState(false);
  const numbered = numberedFailures(incidents, status.unix_ms);
  const lines = linesOf(incidents);
  const needed = lines.filter(isNotable).filter((one, i) => i < FIRST_SHOWN || status.unix_ms - one.unix_ms <= (place.showsHour ? HOUR_MS : CHART_MS));
  const fewest = Math.max(FIRST_SHOWN, lines.findLastIndex(one => needed.includes(one)) + 1);
  return (
    <>
      <ol class="incidents" aria-live="polite" aria-labelledby="incidents">
        {isSilent ? <li class="bad"><time>{moment(status.unix_ms)}</time> The hub has not replied since then.</li>
          : incidents.length === 0 && <li class="dim">Nothing has failed.</li>}
        {lines.slice(0, showsAll ? undefined : fewest).map(one => (
          <li key={one.unix_ms + one.text} class={isNotable(one) ? '' : 'dim'}>
            <time>{moment(one.unix_ms)}</time>{numbered.includes(one) && <b class="mark">{numbered.indexOf(one) + 1}</b>} {withTitles(withoutFingerprint(one.story ?? one.text), state)}
            {one.jobs?.map(job => <> <a href={`#job/${job}`}>job&nbsp;{job}</a></>)}
          </li>
        ))}
      </ol>
      {lines.length > fewest && <button class="link" onClick={() => setShowsAll(!showsAll)}>{showsAll ? 'Show fewer' : `Show all ${lines.length}`}</button>}
    </>
  );
}

export const Votes = ({state}: {state: State}) => (
  <ul class="votes">
    {state.verdicts.slice(0, 8).map(({unix_ms, job, job_kept, partition, agree, differ}) => (
      <li key={`${job}${partition}${unix_ms}`} class={differ.length > 0 ? 'bad' : ''}>
        <time>{moment(unix_ms)}</time>{job_kept ? <a href={`#job/${job}`}>{partition}</a> : partition}: {list(agree) || 'no worker'} agree{agree.length < 2 && 's'}
        {differ.length > 0 && `, ✕ ${list(differ)} ${differ.length === 1 ? 'differs' : 'differ'}`}
      </li>
    ))}
  </ul>
);
