// Throughput and latency of the last hour, a bar a minute.
import type {Minute} from './api';
import {duration, plural} from './words';

const MINUTES = 60;

// Rounds up to a value whose half is a round number too.
export function axisLimit(value: number): number {
  const step = 2 * 10 ** Math.floor(Math.log10(value / 2));
  return Math.ceil(value / step) * step;
}

function Chart({minutes, of, unit, title}: {minutes: Minute[]; of: (minute: Minute) => number; unit: (n: number) => string; title: string}) {
  const most = axisLimit(Math.max(2, ...minutes.map(of)));
  return (
    <figure class="chart">
      <figcaption>{title}</figcaption>
      <p class="axis vertical">{[most, most / 2, 0].map(tick => <span key={tick}>{unit(tick)}</span>)}</p>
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
      <p class="axis"><span>60 min ago</span><span>30 min ago</span><span>now</span></p>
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
        <Chart minutes={minutes} of={({done}) => done} unit={String} title="Images per minute" />
        <Chart minutes={minutes} of={({mean_ms}) => mean_ms} unit={duration} title="Mean latency" />
      </div>
    </>
  );
}
