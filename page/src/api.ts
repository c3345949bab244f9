// What the page reads (docs/API.md). The hub's replies are generated; results, events and plans follow here.
import type * as reply from './replies';

export type * from './replies';
export type Status = reply.ClusterStatus;
export type Job = reply.Job & Result & {finished_unix_ms: number; latency_ms: number};  // The page reads these two only once they are set.
export type WholeJob = reply.JobDetails & Job & {answer: Answer | null};
export type Camera = reply.CameraState & reply.CameraSettings & {name: string; revision?: string};

export interface Mask {
  box: [number, number, number, number];
  width: number;
  height: number;
  runs: number[];
}

export interface Finding {
  label?: string;
  id: number;
  score?: number;
  probability?: number;  // A class has this if its score is a logit.
  area?: number;  // A semantic segment has this instead of a score.
  box?: [number, number, number, number];
  keypoints?: [number, number, number?][];
  mask?: Mask;
  centre?: [number, number];
  size?: [number, number];
  radians?: number;
  track?: number;
  track_label?: string;
  then?: Record<string, Result>;  // By second model.
}

// What one model makes of an image or a crop.
export interface Result {
  top?: Finding[];
  detections?: Finding[];
  segments?: Finding[];
  possibly_cut?: boolean;
  text?: string;
  embedding?: number[];
  summary?: string;  // Replaces a result that is too large for the history of events.
}

export interface Answer extends Result {
  job: string;
  state: string;
  error?: string;
  picture?: {width: number; height: number};
  crops?: Record<string, {limit: number; omitted: number}>;
}

export interface Value {
  name: string;
  type: string;
  shape: number[];
}

export interface Partition {
  name: string;
  kind: string;
  layers: string[];
  inputs: Value[];
  outputs: Value[];
  weight_bytes: number;
  max_regions?: number;
}

export interface Picture extends Answer {
  model: string;
  source?: string;
  jpeg: string;
}

export type Point = [number, number];

export interface Recheck {
  model: string;
  verdict: 'confirmed' | 'corrected' | 'rejected' | 'unchecked';
  score?: number;
  detected?: string;
  reason?: string;
}

export interface CameraEvent {
  event: 'enter' | 'leave' | 'cross' | 'update' | 'reject';
  id: string;
  sequence: number;
  camera: string;
  track: number;
  label: string;
  score: number;
  box?: [number, number, number, number];
  picture?: {width: number; height: number};
  captured_unix_ms: number;
  zone?: string;
  line?: string;
  direction?: string;
  has_picture: boolean;
  then?: Record<string, Result>;
  recheck?: Recheck;
  path?: Point[];
}

export interface Version {
  revision: string;
  state: 'pending' | 'failed' | 'serving' | 'previous' | 'earlier';
  unix_ms: number;
}

export interface Visit {
  sequence: number;
  omitted?: number;  // A list leaves out the middle of a long visit.
  events: [CameraEvent, ...CameraEvent[]];
}
