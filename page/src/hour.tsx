// Throughput and latency of the last hour, a bar a minute.
import type {Minute} from './api';
import {duration, plural} from './words';

const MINUTES = 60;

function Chart({minutes, of, unit, title}: {minutes: Minute[]; of: (minute: Minute) => number; unit: (n: number) => string; title: string}) {
  const most = Math.max(1, ...minutes.map(of));
  return (
    <figure class="chart">
      <figcaption>{title} <span class="number">up to {unit(most)}</span></figcaption>
      <svg viewBox={`0 0 ${MINUTES * 10} 100`} preserveAspectRatio="none" aria-hidden="true">
        {minutes.map(minute => {
          const height = Math.max(2, (100 * of(minute)) / most);
          return (
            <rect key={minute.minutes_ago} x={(MINUTES - 1 - minute.minutes_ago) * 10 + 1} width={8} y={100 - height} height={height}>
              <title>{`${plural(minute.minutes_ago, 'minute')} ago: ${unit(of(minute))}`}</title>
            </rect>
          );
        })}
      </svg>
    </figure>
  );
}

export function Hour({minutes}: {minutes: Minute[]}) {
  const done = minutes.reduce((sum, minute) => sum + minute.done, 0);
  const failed = minutes.reduce((sum, minute) => sum + minute.failed, 0);
  const mean = minutes.reduce((sum, minute) => sum + minute.done * minute.mean_ms, 0) / Math.max(1, done);
  return (
    <>
      <p>{plural(done, 'image')} processed{done > 0 && ` in ${duration(mean)} on average`}{failed > 0 && `, ${failed} failed`}</p>
      <div class="charts">
        <Chart minutes={minutes} of={({done}) => done} unit={n => `${n} per minute`} title="throughput" />
        <Chart minutes={minutes} of={({mean_ms}) => mean_ms} unit={duration} title="latency" />
      </div>
    </>
  );
}
