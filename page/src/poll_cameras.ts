// Asks the hub for the cameras and their latest images.
import type {Job, Picture} from './api';
import {noteSources} from './poll_cluster';
import {hub} from './polling';
import {keyOf, latestPerSource, pictureKeyOf} from './sources';
import {change, state} from './store';
import {MAX_FOLLOWED_FPS} from './tracks';

const THUMBNAILS_PER_POLL = 2;
const THUMBNAIL_PIXELS = 640;

// Other views only need to know whether pictures are allowed.
export async function lookAtPictures() {
  const isOpen = state.place.view === 'cameras';
  if (!isOpen) hub.followResults(false);
  if (!isOpen && state.picturesAllowed) return;
  const reply = await hub.ask<{pictures: Job[]}>('pictures').catch((error: Error) => error);
  if (reply instanceof Error) {
    if (reply.cause === 'unsupported') change({picturesAllowed: false, pictures: new Map()});
    return;
  }
  noteSources(reply.pictures);
  if (!isOpen) return change({picturesAllowed: true});
  const cameraFps = [...state.reports.values()].reduce((sum, {camera}) => sum + camera.measured_fps, 0);
  const isShown = !document.hidden;
  hub.followResults(isShown && cameraFps <= MAX_FOLLOWED_FPS);
  // The map is in order of refresh, so that the cameras take turns.
  const order = [...state.pictures.keys()];
  const outdated = latestPerSource(reply.pictures).filter(job => state.pictures.get(keyOf(job))?.job !== job.job)
    .sort((a, b) => order.indexOf(keyOf(a)) - order.indexOf(keyOf(b)));
  let budget = isShown ? THUMBNAILS_PER_POLL : 0;
  for (const job of outdated) {
    if (budget === 0) break;
    // One that is gone already has a successor, which the next look finds.
    const picture = await hub.ask<Picture>('picture', {name: job.job, pixels: THUMBNAIL_PIXELS}).catch(() => null);
    if (!picture) continue;
    budget--;
    state.pictures.delete(keyOf(job));
    state.pictures.set(keyOf(job), picture);
  }
  for (const key of order) {
    const isOfCamera = [...state.reports.values()].some(({camera}) => pictureKeyOf(camera) === key);
    if (!(isOfCamera ? reply.pictures : state.latest).some(job => keyOf(job) === key)) state.pictures.delete(key);
  }
  change({picturesAllowed: true});
}

// A camera that is removed simply stops reporting.
export async function lookAtCameras() {
  const known = [...state.reports.keys()];
  if (known.length === 0 && state.place.view !== 'cameras') return;
  const reply = await hub.ask<{cameras: {name: string}[]}>('cameras').catch((error: Error) => error);
  if (reply instanceof Error) return change({cameraNames: reply.cause ? known : state.cameraNames});  // A refusal leaves the reports.
  const cameraNames = reply.cameras.map(({name}) => name);
  for (const name of known.filter(one => !cameraNames.includes(one))) dropCamera(name);
  change({cameraNames});
}

export function dropCamera(name: string) {
  const report = state.reports.get(name);
  if (report) state.pictures.delete(pictureKeyOf(report.camera));
  state.reports.delete(name);
  change({cameraNames: state.cameraNames?.filter(other => other !== name), showsCameraTabs: true});
}
