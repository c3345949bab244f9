// Numbers and names, as people read them.
import type {Camera, CameraEvent, Finding, Recheck, Rechecks} from './api';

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

// A model that an earlier release has deployed may give only a logit, which is no percentage.
const share = (value: number) => value >= 0 && value <= 1 ? `${Math.round(value * 100)} %` : value.toFixed(2);

export const finding = (found: Finding) =>
  found.track === undefined ? `${nameOf(found)} ${share(found.probability ?? found.score ?? found.area ?? 0)}` : nameOf(found);

export const dateAndTime = (at: Date) => `${at.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})} ${time(at)}`;

/** It names the day unless that is today. */
export const moment = (unixMs: number) => (new Date(unixMs).toDateString() === new Date().toDateString() ? time : dateAndTime)(new Date(unixMs));

export const titleOf = (camera: Camera) => camera.display_name || camera.name;

export const directionName = (camera: Camera | undefined, line = '', direction = '') =>
  camera?.directions?.[line]?.split(',')[direction === 'left' || direction === 'up' ? 0 : 1] ?? direction;

export function eventText({event, label, track, zone, line, direction}: CameraEvent, camera?: Camera): string {
  if (event === 'update') return `${label} #${track} has a new reading`;
  if (event === 'reject') return `${label} #${track} was not reported`;
  const what = event === 'cross' ? `crossed ${line}, going ${directionName(camera, line, direction)}` : `${event === 'enter' ? 'entered' : 'left'} ${zone ?? ''}`;
  return `${label} #${track} ${what}`.trim();
}

export function recheckText({model, verdict, score, detected, reason}: Recheck): string {
  if (verdict === 'unchecked') return `${model} did not check it: ${reason}.`;
  const sure = score === undefined ? '' : ` (${Math.round(100 * score)} %)`;
  if (verdict === 'rejected') return `${model} rejected it: ${reason ?? 'it found nothing there'}${sure}.`;
  return `${model} ${detected ? `corrected the label “${detected}”` : 'confirmed it'}${sure}.`;
}

export const rechecksText = ({per_minute, delay_ms, confirmed, rejected, late}: Rechecks) =>
  `${per_minute.toFixed(1)} rechecks per minute, delaying events by ${duration(delay_ms)}; ${confirmed} confirmed, ${rejected} rejected, ${late} late`;

/** The value of an input of type datetime-local. */
export const localInput = (unixMs?: number) =>
  unixMs === undefined ? '' : new Date(unixMs - new Date(unixMs).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);

/** A name for topics and commands. One that had to be changed avoids the `taken` names. */
export function nameFor(typed: string, taken: string[], otherwise = 'camera'): string {
  if (/^[\w.-]+$/.test(typed)) return typed;
  const plain = typed.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase().replace(/[^\w.]+/g, '-').replace(/^-|-$/g, '').slice(0, 60) || otherwise;
  let name = plain;
  for (let number = 2; taken.includes(name); number++) name = `${plain}-${number}`;
  return name;
}

export const sentence = (clause: string) => `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;

/** The hub's stories quote a worker's processor, libraries and compiler. `hyps describe job` still shows them. */
export const withoutFingerprint = (story: string) => story.replace(/(numerics fingerprint) \([^)]*\)/g, '$1');

export const shellWords = (words: string[]) =>
  words.map(word => (/^[\w=,.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');
