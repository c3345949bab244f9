// A visit is all events of one object. Pure functions.
import type {CameraEvent, Point, Visit} from './api';

export interface VisitFilter {
  name?: string;  // The camera's name.
  label?: string;  // Several are separated by commas.
  state?: 'rejected';
  since_unix_ms?: number;
  until_unix_ms?: number;
  pages: number[];  // The `before` of each page after the first, up to the one that is shown.
}

export interface VisitPage {
  visits: Visit[];
  more: boolean;
  problem?: string;
  note?: string;  // Why nothing can match.
}

// Large and confident objects that the image's edge does not cut are the clearest.
function clarityOf({score, box, picture}: CameraEvent): number {
  if (!box || !picture) return score;
  const [x1, y1, x2, y2] = box;
  const isCut = Math.min(x1, y1, picture.width - x2, picture.height - y2) < 2;
  return score * Math.sqrt((x2 - x1) * (y2 - y1)) * (isCut ? 0.5 : 1);
}

/** The event with the best picture, or else the first one. */
export const coverOf = ({events}: Visit): CameraEvent =>
  events.filter(({has_picture}) => has_picture).sort((a, b) => clarityOf(b) - clarityOf(a))[0] ?? events[0];

/** Until the object has left, only the places of its events are known. */
export function pathOf({events}: Visit): Point[] {
  const feet = events.flatMap(({box}): Point[] => (box ? [[(box[0] + box[2]) / 2, box[3]]] : []));
  return events.filter(({path}) => path).at(-1)?.path ?? feet;
}

export function startOfDay(now: Date, daysLater = 0): number {
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() + daysLater).getTime();
}

export function dayName(at: Date, now: Date): string {
  if (startOfDay(at) === startOfDay(now)) return 'Today';
  if (startOfDay(at) === startOfDay(now, -1)) return 'Yesterday';
  return at.toLocaleDateString('en-GB', {weekday: 'long', day: 'numeric', month: 'long', year: 'numeric'});
}

/** Newest first. A delayed event can put a visit behind those of the next day. */
export function byDay(visits: Visit[], now: Date): [string, Visit[]][] {
  const days = new Map<string, Visit[]>();
  for (const visit of [...visits].sort((a, b) => b.events[0].captured_unix_ms - a.events[0].captured_unix_ms)) {
    const day = dayName(new Date(visit.events[0].captured_unix_ms), now);
    days.set(day, [...days.get(day) ?? [], visit]);
  }
  return [...days];
}
