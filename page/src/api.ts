// What the hub replies (docs/API.md), as far as the page shows it.

export interface Worker {
  id: string;
  online: boolean;
  draining: boolean;
  zone: 'safe' | 'open';
  cores: number;
  memory_bytes: number;
  resident_bytes: number;
  arriving_bytes_per_s: number;
  tasks: number;
  done: number;
  compute_ms: number;
  problem: string;
  reputation: {agreements: number; lies: number; quarantined: boolean};
}

export interface Model {
  name: string;
  state: 'waiting' | 'ready' | 'failed';
  problem: string;
  fits_nowhere?: boolean;
  plan: string;
  partitions: number;
  jobs_waiting: number;
  jobs_running: number;
  jobs_done: number;
  jobs_failed: number;
}

// One a copy: a replicated partition has several.
export interface Copy {
  model: string;
  plan: string;
  partition: string;
  kind: string;
  worker: string;
  runs: number;
  running: number;
  replicas: number;
  state: 'loaded' | 'assigned' | 'unassigned';
}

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
  text?: string;
  embedding?: number[];
  summary?: string;  // Replaces a result that is too large for the history of events.
}

export interface Job extends Result {
  job: string;
  model: string;
  state: 'waiting' | 'running' | 'done' | 'failed' | 'superseded';
  accepted_unix_ms: number;
  finished_unix_ms: number;
  latency_ms: number;
  recoveries: number;
  stored: number;
  partitions: number;
  error: string;
  source?: string;
  name?: string;
  from_gateway?: boolean;
}

export interface JobEvent {
  event: string;
  ms: number;
  partition?: string;
  worker?: string;
  detail?: string;
}

export interface Answer extends Result {
  job: string;
  state: string;
  error?: string;
  picture?: {width: number; height: number};
  crops?: Record<string, {limit: number; omitted: number}>;
}

export interface WholeJob extends Job {
  timeline: JobEvent[];
  waits_for: string[];
  answer: Answer | null;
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

export interface Control {
  cluster: string;
  node: string;
  leader: string;
  nodes: {name: string; host: string; page_port: number; state: string}[];
  survives_failure: boolean;
  problem: string;
}

export interface Frames {
  asked_fps: number;
  computed_fps: number;
  reused_fps: number;
  limited_by: string;
}

export interface Rechecks {
  confirmed: number;
  rejected: number;
  late: number;
  per_minute: number;
  delay_ms: number;
  problem?: string;
}

export interface Incident {
  unix_ms: number;
  text: string;
  failure: boolean;
}

export interface Accelerator {
  name: string;
  address: string;
  model: string;
  state: 'starting' | 'unreachable' | 'trial' | 'serving' | 'set_aside';
  problem: string;
  host: string;
  compute_ms: number;
  load: number;
}

export interface Status {
  accelerators?: Accelerator[];
  control?: Control;
  frames?: Frames;
  cameras?: {starting: number; online: number; failed: number; unknown: number};
  gateways?: {name: string; id?: string; online: boolean}[];
  unix_ms: number;
  release: string;
  workers_online: number;
  workers_offline: number;
  jobs_waiting: number;
  jobs_running: number;
  jobs_done: number;
  jobs_failed: number;
  accepting: boolean;
  access?: 'open' | 'passwords' | 'certificates';
  advice?: string[];
  disk_written_bytes_per_day?: number;
  problem: string;
}

export interface Verdict {
  unix_ms: number;
  job: string;
  partition: string;
  agree: string[];
  differ: string[];
  detail: string;
}

export interface Minute {
  minutes_ago: number;
  done: number;
  failed: number;
  mean_ms: number;
  longest_ms: number;
}

export interface Picture extends Answer {
  model: string;
  source?: string;
  jpeg: string;
}

export type Point = [number, number];

export interface Camera {
  name: string;
  display_name: string;
  model: string;
  state: 'starting' | 'online' | 'failed' | 'off';
  problem: string;
  warnings: string[];
  measured_fps: number;
  asked_fps?: number;
  computed_fps?: number;
  reused_fps?: number;
  age_ms?: number;
  revision?: string;
  zones: Record<string, Point[]>;
  lines?: Record<string, Point[]>;
  masks?: Record<string, Point[]>;
  only?: string[];
  url?: string;
  fps?: number;
  enabled?: boolean;
  recheck?: string;
  rechecks?: Rechecks;
  thresholds: Record<string, number>;
}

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

export interface Visit {
  sequence: number;
  events: [CameraEvent, ...CameraEvent[]];
}

export interface CountedDay {
  unix_ms: number;
  counts: {camera: string; line: string; label: string; direction: string; quarters: [number, number][]}[];
}
