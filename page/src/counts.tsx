// Charts how many objects have crossed each line.
import {useMemo} from 'preact/hooks';

import {cameraName} from './sources';
import {axisLimit} from './throughput';
import type {State} from './state';
import {csvOf, rowsOf, spanOf, timesOf, widerPeriodOf, type Row} from './tally';
import {Unknown} from './unknown';
import {directionName, localInput} from './words';

const colourOf = (index: number) => `hsl(${(210 + index * 137) % 360} 60% 52%)`;

function sums(rows: Row[], keyOf: (row: Row) => string): Map<string, number> {
  const totals = new Map<string, number>();
  for (const row of rows) totals.set(keyOf(row), (totals.get(keyOf(row)) ?? 0) + row.count);
  return totals;
}

function Chart({title, rows, times, labels}: {title: string; rows: Row[]; times: string[]; labels: string[]}) {
  const most = axisLimit(Math.max(2, ...sums(rows, ({time}) => time).values()));
  const counts = sums(rows, ({time, label}) => time + label);
  const bars = times.flatMap((time, column) => {
    let y = 100;
    return labels.filter(label => counts.has(time + label)).map(label => {
      const count = counts.get(time + label) ?? 0;
      y -= 100 * count / most;
      return (
        <rect key={time + label} x={column * 10 + 1} width={8} y={y} height={100 * count / most} style={{fill: colourOf(labels.indexOf(label))}}>
          <title>{`${time}: ${count} ${label}`}</title>
        </rect>
      );
    });
  });
  return (
    <figure class="chart">
      <figcaption>{title}: <span class="dim">{[...sums(rows, ({direction}) => direction)].map(([way, count]) => `${count} ${way}`).join(', ')}</span></figcaption>
      <p class="axis vertical">{[most, most / 2, 0].map(tick => <span key={tick}>{tick}</span>)}</p>
      <svg viewBox={`0 0 ${times.length * 10} 100`} preserveAspectRatio="none" aria-hidden="true">{bars}</svg>
      <p class="axis"><span>{times[0]}</span><span>{times.at(-1)}</span></p>
      <p class="axis keys">
        {[...sums(rows, ({label}) => label)].map(([label, count]) => <span key={label}><i style={{color: colourOf(labels.indexOf(label))}}>■</i> {count} {label}</span>)}
      </p>
    </figure>
  );
}

export function downloadCounts(state: State) {
  const rows = rowsOf(state.counts ?? [], spanOf(state.place.filter, new Date()), state.place.filter);
  const href = URL.createObjectURL(new Blob([csvOf(rows)], {type: 'text/csv'}));
  Object.assign(document.createElement('a'), {href, download: 'counts.csv'}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

// The page is drawn several times a second, and a year has many counts.
export const Counts = ({state}: {state: State}) => useMemo(() => chartsOf(state), [state.counts, state.place.filter, state.isSilent]);

function chartsOf(state: State) {
  const {counts, place: {filter}} = state;
  const span = spanOf(filter, new Date());
  const rows = rowsOf(counts ?? [], span, filter);
  if (!counts || (state.isSilent && rows.length === 0)) return <Unknown what="counts" state={state} />;
  if (rows.length === 0) return <p class="dim">No object has crossed a line in this period.</p>;
  const titleOf = ({camera, line}: Row) => `${line} at ${cameraName(state, camera)}, per ${span.by}`;
  const named = rows.map(row => ({...row, direction: directionName(state.reports.get(row.camera)?.camera, row.line, row.direction)}));
  const period = widerPeriodOf(span)?.map(unixMs => localInput(unixMs).replace('T', ' '));
  const labels = [...new Set(rows.map(({label}) => label))].sort();
  return (
    <>
      <div class="charts">
        {[...new Set(rows.map(titleOf))].sort().map(title => (
          <Chart key={title} title={title} rows={named.filter(row => titleOf(row) === title)} times={timesOf(span)} labels={labels} />
        ))}
      </div>
      {period && <p class="hint dim">Crossings are counted by the quarter of an hour, so these are from {period.join(' to ')}.</p>}
    </>
  );
}
