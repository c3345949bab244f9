// Numbers and names, as people read them.
import type {Finding} from './api';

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

export const nameOf = ({label, id}: Finding) => label || `class ${id}`;

export const finding = (found: Finding) => `${nameOf(found)} ${Math.round((found.score ?? found.area ?? 0) * 100)} %`;
