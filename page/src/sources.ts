// Merges gateway cameras and plain MQTT sources into one list.
import type {Camera, Frames, Job} from './api';

export const MAX_SOURCES = 24;
const SILENT_MS = 5000;
const FORGET_MS = 60_000;
const IDLE_MS = 10_000;

export interface Report {
  camera: Camera;
  at: number;  // The time of arrival, by performance.now().
}

export interface Source {
  key: string;
  name: string;
  model: string;
  health: Camera['state'] | 'idle' | 'silent';
  fps?: number;
  ageMs?: number;
  camera?: Camera;
}

export const keyOf = ({model, source}: {model: string; source?: string}) => `${model}/${source}`;

export const pictureKeyOf = ({model, name}: Camera) => keyOf({model, source: name});

/** Whether a picture from before a camera's report may still be shown after it. */
export const hasSameView = (before: Camera, after: Camera) => after.enabled !== false && before.url === after.url && before.rotation === after.rotation;

const LIMITS: Record<string, string> = {workers: 'the workers', decoding: 'video decoding', hub: 'the hub’s processor', link: 'the hub’s network link'};

export function ratesOf({asked_fps, computed_fps = 0, reused_fps = 0, limited_by = ''}: Partial<Frames>): string {
  if (!asked_fps) return '';
  const limit = LIMITS[limited_by] ? `; limited by ${LIMITS[limited_by]}` : '';
  return `${asked_fps.toFixed(1)} fps asked for, ${computed_fps.toFixed(1)} computed, ${reused_fps.toFixed(1)} reused${limit}`;
}

export function latestPerSource(jobs: Job[]): Job[] {
  const oldestFirst = jobs.filter(job => job.source && job.state === 'done').sort((a, b) => a.finished_unix_ms - b.finished_unix_ms);
  return [...new Map(oldestFirst.map(job => [keyOf(job), job])).values()]
    .sort((a, b) => b.finished_unix_ms - a.finished_unix_ms).slice(0, MAX_SOURCES);
}

// The rate comes from consecutive jobs, because polled images skip frames.
export function plainSource(job: Job, recent: Job[], hubUnixMs: number): Source {
  const key = keyOf(job);
  const times = recent.filter(other => keyOf(other) === key).map(other => other.finished_unix_ms).slice(0, 20);
  const interval = times.length > 1 ? (Math.max(...times) - Math.min(...times)) / (times.length - 1) : 0;
  const ageMs = Math.max(0, hubUnixMs - job.finished_unix_ms);
  const isIdle = ageMs > Math.max(IDLE_MS, 3 * interval);
  return {key, name: job.source ?? '', model: job.model, health: isIdle ? 'idle' : 'online', ageMs, fps: interval && !isIdle ? 1000 / interval : undefined};
}

export function sourcesOf(plain: Source[], reports: Report[], now: number): Source[] {
  const managed = reports.filter(({at}) => now - at < FORGET_MS).map(({camera, at}): Source => {
    const {name, display_name, model, age_ms, measured_fps} = camera;
    const isSilent = now - at > SILENT_MS;
    return {
      key: keyOf({model, source: name}), name: display_name || name, model, camera,
      health: isSilent ? 'silent' : camera.state,
      fps: isSilent ? undefined : measured_fps,
      ageMs: age_ms !== undefined && isSilent ? age_ms + now - at : age_ms,
    };
  });
  const others = plain.filter(({key}) => !managed.some(source => source.key === key));
  return [managed, others].flatMap(sources => sources.sort((a, b) => a.name.localeCompare(b.name)));
}

export const cameraName = ({reports}: {reports: Map<string, Report>}, name: string) => reports.get(name)?.camera.display_name || name;
