// What has failed and what came of it, beside the results per second.
import {axisLimit} from './hour';
import type {State} from './state';
import {list, moment} from './words';

export function Incidents({state: {incidents, resultsPerSecond: counts, cluster}}: {state: State}) {
  const most = axisLimit(Math.max(2, ...counts));
  const placeOf = (unixMs: number) => 1 - Math.max(0, (cluster?.status.unix_ms ?? 0) - unixMs) / 1000 / counts.length;
  const marked = incidents.filter(({story, failure, unix_ms}) => (story || failure) && placeOf(unix_ms) >= 0).reverse();
  return (
    <div class="incidents">
      <ol class="feed" aria-live="polite" aria-labelledby="incidents" tabIndex={0}>
        {incidents.length === 0 && <li class="dim">Nothing has failed.</li>}
        {incidents.map(one => (
          <li key={one.unix_ms + one.text} class={one.story || one.failure ? '' : 'dim'}>
            <time>{moment(one.unix_ms)}</time>{marked.includes(one) && <b class="mark">{marked.indexOf(one) + 1}</b>} {one.story ?? one.text}
            {one.jobs?.map(job => <> <a href={`#job/${job}`}>job&nbsp;{job.slice(-4)}</a></>)}
          </li>
        ))}
      </ol>
      {counts.length > 0 && (
        <figure class="chart">
          <figcaption>Results per second</figcaption>
          <p class="axis vertical">{[most, most / 2, 0].map(tick => <span key={tick}>{tick}</span>)}</p>
          <div class="plot">
            <svg viewBox={`0 0 ${counts.length} ${most}`} preserveAspectRatio="none" aria-hidden="true">
              <path d={`M0 ${most}${counts.map(count => `V${most - count}h1`).join('')}V${most}z`} />
            </svg>
            {marked.map(({unix_ms, text}, i) => <span key={i} title={text} style={{left: `${100 * placeOf(unix_ms)}%`}}><b class="mark">{i + 1}</b></span>)}
          </div>
          <p class="axis"><span>2 min ago</span><span>1 min ago</span><span>now</span></p>
        </figure>
      )}
    </div>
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
