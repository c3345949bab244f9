// The page's one state. Every change of it asks for a new rendering.
import type {State} from './state';
import {Tracks} from './tracks';

export const state: State = {
  connection: 'connecting',
  problem: '',
  at: 0,
  changedAt: 0,
  gone: new Set(),
  isSilent: false,
  incidents: [],
  resultsPerSecond: [],
  moves: [],
  plans: new Map(),
  place: {filter: {pages: []}},
  arrivals: 0,
  photos: [],
  failures: [],
  verdicts: [],
  pictures: new Map(),
  reports: new Map(),
  latest: [],
  recent: [],
  tracks: new Tracks(),
  removed: new Map(),
  eventPictures: new Map(),
};

let draw = () => {};
let isDrawing = false;

export const onChange = (listener: () => void) => void (draw = listener);

export function change(news: Partial<State> = {}) {
  Object.assign(state, news);
  if (isDrawing) return;
  isDrawing = true;
  requestAnimationFrame(() => {
    isDrawing = false;
    draw();
  });
}
