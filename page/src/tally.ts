// Sums the hub's counts of crossings by local hour or day. Pure functions.
import type {CountedDay} from './api';
import {startOfDay, type VisitFilter} from './visit';
import {localInput} from './words';

const QUARTER_MS = 900_000;
const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
const MAX_DAYS = 800;
// As in common/vision/types/groups.cpp. Each begins with its name.
const GROUPS = ['person,people,pedestrian', 'vehicle,bicycle,car,motorcycle,motorbike,bus,truck,van',
  'animal,bird,cat,dog,horse,sheep,cow,elephant,bear,zebra,giraffe,deer,fox'];

export interface Span {
  since: number;
  until: number;
  by: 'hour' | 'day';
}

export interface Row {
  time: string;  // "2026-12-29" or "2026-12-29 08:00".
  camera: string;
  line: string;
  label: string;
  direction: string;
  count: number;
}

/** Without a start, it is a week. */
export function spanOf({since_unix_ms, until_unix_ms}: Partial<VisitFilter>, now: Date): Span {
  const until = Math.min(until_unix_ms ?? Infinity, startOfDay(now, 1));
  const since = Math.max(since_unix_ms ?? startOfDay(new Date(until - 1), -6), until - MAX_DAYS * DAY_MS);
  return {since, until, by: until - since <= 2 * DAY_MS + HOUR_MS ? 'hour' : 'day'};
}

/** The hub counts by the quarter of an hour. This returns the period that the counts cover, if it is longer than the span. */
export function widerPeriodOf({since, until}: Span): [number, number] | undefined {
  const [from, to] = [Math.floor(since / QUARTER_MS) * QUARTER_MS, Math.ceil(until / QUARTER_MS) * QUARTER_MS];
  return since < until && (from < since || to > until) ? [from, to] : undefined;
}

const timeOf = (unixMs: number, by: Span['by']) => localInput(unixMs).replace(/T(\d+):.*/, by === 'hour' ? ' $1:00' : '');

export function timesOf({since, until, by}: Span): string[] {
  const times = new Set<string>();
  for (let at = since; at < until; at += by === 'hour' ? QUARTER_MS : 6 * HOUR_MS) times.add(timeOf(at, by));
  return since < until ? [...times.add(timeOf(until - 1, by))] : [];
}

export function rowsOf(days: CountedDay[], {since, until, by}: Span, {name, label = ''}: Partial<VisitFilter>): Row[] {
  const namesIn = (text: string) => text.toLowerCase().split(',').map(word => word.trim()).filter(Boolean);
  const wanted = namesIn(label).flatMap(word => namesIn(GROUPS.find(group => group.startsWith(`${word},`)) ?? word));
  // These crossings may have any label, so a filter must not hide them.
  if (wanted.length > 0) wanted.push('(other)');
  const rows = new Map<string, Row>();
  for (const {unix_ms, counts} of days) {
    for (const {quarters, ...crossing} of counts) {
      if ((name && crossing.camera !== name) || (wanted.length > 0 && !namesIn(crossing.label).some(one => wanted.includes(one)))) continue;
      for (const [quarter, count] of quarters) {
        const at = unix_ms + quarter * QUARTER_MS;
        if (at + QUARTER_MS <= since || at >= until) continue;
        const row = {time: timeOf(at, by), ...crossing};
        // The offset tells apart the hour that repeats in autumn. The addition keeps it in order as text.
        const key = [row.time, by === 'hour' && 5000 + new Date(at).getTimezoneOffset(), row.camera, row.line, row.label, row.direction].join('\n');
        rows.set(key, {...row, count: count + (rows.get(key)?.count ?? 0)});
      }
    }
  }
  return [...rows].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row);
}

// A spreadsheet would read a name such as "=A1" as a formula, "1-2" or "May 5" as a date, and "TRUE" as a truth value.
const VALUE = /^(\P{L}|(true|false) *$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[ ,./-]*\d|$)/iu;
const cell = (text: string) => `"${VALUE.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`;

/** It is the same as that of `hyps get counts -o csv`. */
export const csvOf = (rows: Row[]) => `\ufefftime,camera,line,label,direction,count\r\n${
  rows.map(({time, camera, line, label, direction, count}) => `${[time, ...[camera, line, label, direction].map(cell), count].join()}\r\n`).join('')}`;
