// The chart of results, for the last two minutes or the last hour, with a mark at each failure.
import {numberedFailures} from './incidents';
import type {Actions, Cluster, State} from './state';
import {duration, plural} from './words';

const MINUTES = 60;

// Rounds up to a value whose half is a round number too.
export function axisLimit(value: number): number {
  const step = 2 * 10 ** Math.floor(Math.log10(value / 2));
  return Math.ceil(value / step) * step;
}

export function Throughput({state, cluster: {status}, actions}: {state: State; cluster: Cluster; actions: Actions}) {
  const {minutes, resultsPerSecond, incidents, place: {showsHour: isHour}} = state;
  if (!minutes) return <p class="dim">Asking the hub…</p>;
  const counts = isHour ? Array.from({length: MINUTES}, (_, i) => minutes.find(({minutes_ago}) => minutes_ago === MINUTES - 1 - i)?.done ?? 0) : resultsPerSecond;
  const spanMinutes = isHour ? MINUTES : counts.length / 60;
  const limit = axisLimit(Math.max(2, ...counts));
  const placeOf = (unixMs: number) => 1 - Math.max(0, status.unix_ms - unixMs) / 60_000 / spanMinutes;
  const done = minutes.reduce((sum, minute) => sum + minute.done, 0);
  const failed = minutes.reduce((sum, minute) => sum + minute.failed, 0);
  const meanMs = minutes.reduce((sum, minute) => sum + minute.done * minute.mean_ms, 0) / Math.max(1, done);
  const written = status.disk_rate_unknown ? undefined : status.disk_written_bytes_per_day;
  return (
    <>
      <figure class="chart">
        <figcaption>
          Results per {isHour ? 'minute' : 'second'}{' '}
          <button class="link" onClick={() => actions.go({showsHour: !isHour})}>Show {isHour ? 'two minutes' : 'the last hour'}</button>
        </figcaption>
        <p class="axis vertical">{[limit, limit / 2, 0].map(tick => <span key={tick}>{tick}</span>)}</p>
        <div class="plot">
          <svg viewBox={`0 0 ${counts.length} ${limit}`} preserveAspectRatio="none" aria-hidden="true">
            <path d={`M0 ${limit}${counts.map(count => `V${limit - count}h1`).join('')}V${limit}z`} />
          </svg>
          {numberedFailures(incidents, status.unix_ms).map(({unix_ms, text}, i) => (
            placeOf(unix_ms) >= 0 && <span key={i} title={text} style={{left: `${100 * placeOf(unix_ms)}%`}}><b class="mark">{i + 1}</b></span>
          ))}
        </div>
        <p class="axis">{[spanMinutes, spanMinutes / 2].map(ago => <span key={ago}>{Math.round(ago)} min ago</span>)}<span>now</span></p>
      </figure>
      <p class="hint dim">
        {done + failed > 0 && `The last hour had ${plural(done, 'result')}${done > 0 ? `, in ${duration(meanMs)} on average` : ''}${failed > 0 ? `, and ${plural(failed, 'failed job')}` : ''}. `}
        {resultsPerSecond.some(Boolean) && written !== undefined && `At the rate of the last minutes, the hub writes ${(written / 1e9).toFixed(1)} GB per day.`}
      </p>
    </>
  );
}
