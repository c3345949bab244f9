// Numbers and names, as people read them.
import type {CameraEvent, Finding} from './api';

export function bytes(count: number): string {
  for (const [size, unit] of [[2 ** 30, 'GB'], [2 ** 20, 'MB'], [2 ** 10, 'KB']] as const) {
    if (count >= size) return `${(count / size).toFixed(count < 10 * size ? 1 : 0)} ${unit}`;
  }
  return `${count} B`;
}

export function duration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  return ms < 100_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 60_000)} min`;
}

export const plural = (count: number, word: string) => `${count} ${word}${count === 1 ? '' : 's'}`;

export const list = (words: string[]) =>
  words.length < 2 ? words.join() : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;

export const time = (at: Date) => at.toLocaleTimeString('en-GB');  // 20:11:11

export const nameOf = ({label, id, track, track_label}: Finding) => `${track_label || label || `class ${id}`}${track === undefined ? '' : ` #${track}`}`;

export const finding = (found: Finding) =>
  found.track === undefined ? `${nameOf(found)} ${Math.round((found.score ?? found.area ?? 0) * 100)} %` : nameOf(found);

export const dateAndTime = (at: Date) => `${at.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})} ${time(at)}`;

export function eventText({event, label, track, zone, line, direction}: CameraEvent): string {
  if (event === 'update') return `${label} #${track} has a new reading`;
  const what = event === 'cross' ? `crossed ${line}, going ${direction}` : `${event === 'enter' ? 'entered' : 'left'} ${zone ?? ''}`;
  return `${label} #${track} ${what}`.trim();
}

export const sentence = (clause: string) => `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;

export const shellWords = (words: string[]) =>
  words.map(word => (/^[\w=,.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');
