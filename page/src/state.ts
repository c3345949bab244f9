// What the page shows, and what its parts may do.
import type {Place} from './address';
import type {Camera, Channel, Checkpoint, Copy, CountedDay, Incident, Job, Minute, Model, Partition, Picture, Status, Verdict, Version, Visit, WholeJob, Worker} from './api';
import type {Dropped} from './dropped';
import type {Move} from './moves';
import type {Report} from './sources';
import type {Tracks} from './tracks';
import type {VisitPage} from './visit';

export type Form =
  | {kind: 'add-camera' | 'deploy'}
  | {kind: 'set-camera' | 'switch-camera' | 'mute-camera' | 'edit-camera' | 'remove-camera'; camera: Camera}
  | {kind: 'forget-visits'; name: string; visit: string}
  | {kind: 'versions' | 'client'; model: string}
  | {kind: 'drain' | 'undrain'; worker: string};

export interface Cluster {
  workers: Worker[];
  models: Model[];
  copies: Copy[];
  jobs: Job[];
  status: Status;
}

export interface Followed {
  job: string;
  problem?: string;
  whole?: WholeJob;
  checkpoints?: Checkpoint[];
}

/** The job of a photo that was dropped here. */
export interface Sent extends Followed {
  model: string;
  name: string;
  url: string;
  isDrawable?: boolean;  // The browser has been found to draw `url`, or it has been replaced.
  unsent?: File;  // It waits for its turn.
  maps: Map<string, Channel[]>;  // By tensor.
  mapsProblem?: string;
}

/** What the hub has not told yet is undefined, and never empty. */
export interface State {
  connection: 'connecting' | 'connected' | 'lost' | 'password';
  problem: string;
  cluster?: Cluster;
  previous?: {workers: Worker[]; copies: Copy[]; at: number};  // for rates
  at: number;
  changedAt: number;  // The time of the latest failure or recovery.
  gone: Set<string>;  // workers that the broker has just said to be gone
  incidents: Incident[];
  resultsPerSecond: number[];
  moves: Move[];
  isSilent: boolean;  // The hub is not replying, so `cluster` is outdated.
  isHubDown?: boolean;
  plans: Map<string, Partition[]>;  // by id
  place: Place;
  arrivals: number;  // It counts the changes of the filter that were not typed into its inputs.
  verdicts: Verdict[];
  minutes?: Minute[];
  pictures: Map<string, Picture>;  // by model and source
  picturesAllowed?: boolean;
  reports: Map<string, Report>;  // by camera name
  latest: Job[];                 // one for each source
  recent: Job[];
  photos: Sent[];  // Those of the latest drop, and earlier ones that were unfinished then.
  sent?: Sent;     // The one that crosses the drawing.
  opened?: Followed;
  form?: Form;
  failures: string[];  // Of actions whose panels had been closed.
  cameraNames?: string[];  // The hub knows also those that no gateway reports.
  tracks: Tracks;
  removed: Map<string, string | undefined>;  // The revisions of cameras that were removed here, by name.
  showsCameraTabs?: boolean;  // The user has asked for them or opened one of their addresses, or visits are stored.
  visitPage?: VisitPage;
  visit?: Visit;  // It is open.
  eventPictures: Map<string, string>;  // The JPEGs of the visits' tiles, by event ID.
  counts?: CountedDay[];
}

export interface Actions {
  go(step: Partial<Place>, how?: 'typing'): void;
  logIn(name: string, password: string): void;
  showLogin(): void;
  logOut(): void;
  /** Performs a deployment, and then shows its model. */
  showAfter(deployment: () => Promise<string>, name: string): Promise<string>;
  send(model: string, photos: Dropped[]): void;
  follow(photo: Sent): void;
  fetchVersions(model: string): Promise<Version[]>;
  fetchChannels(job: string, tensor: string): Promise<Channel[]>;
  showCameraTabs(): void;
  showForm(form?: Form): void;
  setFailures(failures: string[]): void;
  forget(camera: Camera): void;
}
