// Shows a tile for each object that a camera has seen, with filters.
import {useMemo} from 'preact/hooks';

import type {CameraEvent, Point, Visit} from './api';
import {Framed} from './jobs';
import type {Actions, State} from './state';
import {Panel} from './panel';
import {thenText} from './results';
import {cameraName} from './sources';
import {Unknown} from './unknown';
import {byDay, coverOf, pathOf, startOfDay, type VisitFilter} from './visit';
import {dateAndTime, directionName, duration, eventText, localInput, recheckText, time} from './words';

interface Props {
  state: State;
  actions: Actions;
}

const latestReading = ({events}: Visit) => thenText(events.filter(({then}) => then).at(-1) ?? {});

function Picture({event, state, path}: {event: CameraEvent; state: State; path?: Point[]}) {
  const {track, label, score, box, picture, then} = event;
  const jpeg = state.eventPictures.get(event.id);
  const answer = {job: '', state: 'done', picture, detections: [{id: 0, track, label, score, box, then}]};
  if (!jpeg) return null;
  return <Framed src={`data:image/jpeg;base64,${jpeg}`} answer={answer} path={path} alt={`${label} at ${cameraName(state, event.camera)}`} />;
}

// A small object is enlarged and moved to the middle, as far as the image's edges allow.
function zoomOn({box, picture}: CameraEvent) {
  if (!box || !picture) return {};
  const [x1, y1, x2, y2] = box;
  const zoom = Math.max(1, Math.min(2.5, 0.6 * picture.width / (x2 - x1), 0.6 * picture.height / (y2 - y1)));
  const shift = (centre: number, share: number) => `${100 * Math.max((1 - zoom) / 2, Math.min((zoom - 1) / 2, zoom * Math.min(1, share) * (0.5 - centre)))}%`;
  const ratio = picture.width / picture.height / (16 / 9);
  return {'--zoom': zoom, '--shift': `${shift((x1 + x2) / 2 / picture.width, ratio)} ${shift((y1 + y2) / 2 / picture.height, 1 / ratio)}`};
}

function Tile({visit, state, actions}: Props & {visit: Visit}) {
  const {events} = visit;
  const [first] = events;
  const at = new Date(first.captured_unix_ms);
  const last = events.at(-1) ?? first;
  const places = new Set(events.map(({zone, line, direction}) => (line ? `${line}: ${directionName(state.reports.get(first.camera)?.camera, line, direction)}` : zone)).filter(Boolean));
  return (
    <li class="visit" data-sequence={visit.sequence}>
      <button onClick={() => actions.go({visit: visit.sequence})}>
        <span class="cropped" style={zoomOn(coverOf(visit))}><Picture event={coverOf(visit)} state={state} /></span>
        <b>{first.label}{first.recheck?.verdict === 'unchecked' && <span class="warning"> unchecked</span>}</b>
        {latestReading(visit) && <span>{latestReading(visit)}</span>}
        <span class="dim">
          <time dateTime={at.toISOString()}>{time(at)}</time>{cameraName(state, first.camera)}
          {last.event === 'leave' && <> · <span class="unbroken">{duration(Math.max(0, last.captured_unix_ms - first.captured_unix_ms))}</span></>}
        </span>
        {places.size > 0 && <span class="dim">{[...places].join(', ')}</span>}
      </button>
    </li>
  );
}

export function VisitPanel({visit, state, actions}: Props & {visit: Visit}) {
  const [first] = visit.events;
  return (
    <Panel title={`${first.label} at ${cameraName(state, first.camera)}`} onClose={() => actions.go({visit: undefined})}>
      <div class="whole-visit">
        <Picture event={coverOf(visit)} state={state} path={pathOf(visit)} />
        {first.recheck && <p>{recheckText(first.recheck)}</p>}
        {latestReading(visit) && <p>{latestReading(visit)}</p>}
        <ol>
          {visit.events.map(event => (
            <li key={event.id}><time>{dateAndTime(new Date(event.captured_unix_ms))}</time>{eventText(event, state.reports.get(event.camera)?.camera)}</li>
          ))}
        </ol>
        {visit.omitted && <p class="dim">The hub is being asked for {visit.omitted} more.</p>}
        <p><button class="link" onClick={() => { actions.go({visit: undefined}); actions.showForm({kind: 'forget-visits', name: first.camera, visit: String(visit.sequence)}); }}>Delete visit {visit.sequence}</button></p>
      </div>
    </Panel>
  );
}

const PERIODS: Record<string, (now: Date) => [number?, number?]> = {
  'Last hour': now => [now.getTime() - 3_600_000],
  'Today': now => [startOfDay(now)],
  'Yesterday': now => [startOfDay(now, -1), startOfDay(now)],
  'Any time': () => [],
};

export function Filters({state, actions}: Props) {
  const {filter} = state.place;
  const narrow = (change: Partial<VisitFilter>, how?: 'typing') => actions.go({filter: {...filter, ...change, pages: []}}, how);
  const events = state.visitPage?.visits.map(visit => visit.events[0]) ?? [];
  const cameras = [...new Set([...state.reports.keys(), ...events.map(({camera}) => camera), filter.name ?? ''])].filter(Boolean).sort();
  // Typing does not set the two inputs, so that a half-typed year stays.
  const preset = useMemo(() => filter, [state.arrivals]);
  const choose = ([since_unix_ms, until_unix_ms]: [number?, number?]) => narrow({since_unix_ms, until_unix_ms});
  return (
    <div class="filters" role="search">
      <label>Camera
        <select value={filter.name ?? ''} onChange={event => narrow({name: event.currentTarget.value || undefined})}>
          <option value="">All</option>
          {cameras.map(name => <option key={name} value={name}>{cameraName(state, name)}</option>)}
        </select>
      </label>
      <label>Labels
        <input type="search" list="labels" placeholder="All, or person, car" value={filter.label ?? ''}
               onInput={event => narrow({label: event.currentTarget.value || undefined}, 'typing')} />
      </label>
      {([['From', 'since_unix_ms'], ['Until', 'until_unix_ms']] as const).map(([name, key]) => (
        <label key={key}>{name}
          <input key={state.arrivals} type="datetime-local" defaultValue={localInput(preset[key])}
                 onInput={event => narrow({[key]: Math.max(Date.parse(event.currentTarget.value), 1) || undefined}, 'typing')} />
        </label>
      ))}
      <datalist id="labels">{[...new Set(events.map(({label}) => label))].sort().map(label => <option key={label} value={label} />)}</datalist>
      <p class="buttons">
        {Object.entries(PERIODS).map(([name, period]) => <button key={name} class="button" onClick={() => choose(period(new Date()))}>{name}</button>)}
        {(filter.state || [...state.reports.values()].some(({camera}) => camera.recheck)) && (
          <button class="button" aria-pressed={filter.state === 'rejected'} onClick={() => narrow({state: filter.state ? undefined : 'rejected'})}>Rejected</button>
        )}
      </p>
    </div>
  );
}

export function Visits({state, actions}: Props) {
  const {place: {filter}, visitPage} = state;
  if (!visitPage || (state.isSilent && visitPage.visits.length === 0)) return <Unknown what="visits" state={state} />;
  const {visits, more, problem, note} = visitPage;
  const {pages, ...conditions} = filter;
  const turnTo = (other: number[]) => actions.go({filter: {...filter, pages: other}});
  const last = visits.at(-1);
  return (
    <>
      {problem && <p class="warning">{problem}</p>}
      {!problem && !last && <p class="dim">{Object.values(conditions).some(Boolean) ? 'No visit matches these filters.' : 'No camera has seen an object yet.'} {note}</p>}
      {byDay(visits, new Date()).map(([day, own]) => (
        <div key={day}>
          <h3 class="day">{day}</h3>
          <ul class="visits">{own.map(visit => <Tile key={visit.sequence} visit={visit} state={state} actions={actions} />)}</ul>
        </div>
      ))}
      {last && !visits.some(visit => coverOf(visit).has_picture) && (
        <p class="hint dim">These visits have no images. The hub stores them only with its setting <code>store_event_pictures</code>.</p>
      )}
      {(more || pages.length > 0) && (
        <p class="buttons hint">
          <button class="button" aria-disabled={pages.length === 0} onClick={() => turnTo(pages.slice(0, -1))}>Newer</button>
          <button class="button" aria-disabled={!more} onClick={() => more && last && last.sequence !== pages.at(-1) && turnTo([...pages, last.sequence])}>Older</button>
        </p>
      )}
    </>
  );
}
