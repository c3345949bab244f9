// Lists the cameras' events from the hub's history, with filters.
import type {CameraEvent} from './api';
import {Framed} from './jobs';
import type {Actions, State} from './main';
import {thenText} from './results';
import {dateAndTime, eventText} from './words';

export interface EventFilter {
  name?: string;  // The camera's name.
  label?: string;
  since_unix_ms?: number;
  until_unix_ms?: number;
  pages: number[];  // The `before` of each page after the first, up to the one that is shown.
}

export interface EventPage {
  events: CameraEvent[];
  more: boolean;
  problem?: string;
}

function Card({event, camera, jpeg}: {event: CameraEvent; camera: string; jpeg?: string}) {
  const {track, label, score, box, picture, then} = event;
  const at = new Date(event.captured_unix_ms);
  const answer = {job: '', state: 'done', picture, detections: [{id: 0, track, label, score, box, then}]};
  return (
    <li class="event" data-sequence={event.sequence}>
      {jpeg && <Framed src={`data:image/jpeg;base64,${jpeg}`} answer={answer} alt={`${label} at ${camera}`} />}
      <p>{eventText(event)}</p>
      {then && <p>{thenText(event)}</p>}
      <p class="dim"><time dateTime={at.toISOString()}>{dateAndTime(at)}</time> {camera}</p>
    </li>
  );
}

export function CameraEvents({state, actions}: {state: State; actions: Actions}) {
  const {eventFilter: filter, eventPage: {events, more, problem}} = state;
  const {pages, ...conditions} = filter;
  const narrow = (change: Partial<EventFilter>) => actions.filterEvents({...filter, ...change, pages: []});
  const turnTo = (other: number[]) => actions.filterEvents({...filter, pages: other});
  const displayName = (name: string) => state.reports.get(name)?.camera.display_name || name;
  const cameras = [...new Set([...state.reports.keys(), ...events.map(({camera}) => camera), filter.name ?? ''])].filter(Boolean).sort();
  const last = events.at(-1);
  const lacksPictures = events.some(({event}) => event !== 'leave') && !events.some(({has_picture}) => has_picture);
  return (
    <>
      <div class="filters" role="search">
        <label>Camera
          <select onChange={event => narrow({name: event.currentTarget.value || undefined})}>
            <option value="">All</option>
            {cameras.map(name => <option key={name} value={name}>{displayName(name)}</option>)}
          </select>
        </label>
        <label>Label <input type="search" list="labels" placeholder="All" onInput={event => narrow({label: event.currentTarget.value.trim() || undefined})} /></label>
        <label>From <input type="datetime-local" onInput={event => narrow({since_unix_ms: Date.parse(event.currentTarget.value) || undefined})} /></label>
        <label>Until <input type="datetime-local" onInput={event => narrow({until_unix_ms: Date.parse(event.currentTarget.value) || undefined})} /></label>
        <datalist id="labels">{[...new Set(events.map(({label}) => label))].sort().map(label => <option key={label} value={label} />)}</datalist>
      </div>
      {problem && <p class="warning">{problem}</p>}
      {!problem && !last && (
        <p class="dim">{Object.values(conditions).some(Boolean) ? 'No event matches these filters.' : 'No object has entered or left yet.'}</p>
      )}
      <ul class="events">
        {events.map(event => <Card key={event.sequence} event={event} camera={displayName(event.camera)} jpeg={state.eventPictures.get(event.id)} />)}
      </ul>
      {lacksPictures && <p class="hint dim">These events have no images. The hub stores them only with its setting <code>store_event_pictures</code>.</p>}
      {(more || pages.length > 0) && (
        <p class="buttons hint">
          <button class="button" aria-disabled={pages.length === 0} onClick={() => turnTo(pages.slice(0, -1))}>Newer</button>
          <button class="button" aria-disabled={!more} onClick={() => more && last && last.sequence !== pages.at(-1) && turnTo([...pages, last.sequence])}>Older</button>
        </p>
      )}
    </>
  );
}
