// What the page shows, and what its parts may do.
import type {Camera, Channel, Checkpoint, Copy, CountedDay, Incident, Job, Minute, Model, Partition, Picture, Status, Verdict, Visit, WholeJob, Worker} from './api';
import type {Dropped} from './dropped';
import type {Move} from './moves';
import type {Report} from './sources';
import type {Tracks} from './tracks';
import type {VisitFilter, VisitPage} from './visit';

export const VIEWS = ['cluster', 'cameras', 'visits'] as const;
export type View = typeof VIEWS[number];

export type Form =
  | {kind: 'add-camera' | 'deploy'}
  | {kind: 'set-camera' | 'switch-camera' | 'mute-camera' | 'edit-camera' | 'remove-camera'; camera: Camera}
  | {kind: 'forget-visits'; name: string; visit: string}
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
  unsent?: File;  // It waits for its turn.
  maps: Map<string, Channel[]>;  // By tensor.
  mapsProblem?: string;
}

export interface State {
  connection: 'connecting' | 'connected' | 'lost' | 'password';
  problem: string;
  cluster?: Cluster;
  previous?: {workers: Worker[]; copies: Copy[]; at: number};  // for rates
  at: number;
  gone: Set<string>;  // workers that the broker has just said to be gone
  incidents: Incident[];
  resultsPerSecond: number[];
  moves: Move[];
  isSilent: boolean;  // The hub is not replying, so `cluster` is outdated.
  isHubDown?: boolean;
  plans: Map<string, Partition[]>;  // by id
  shown?: string;                   // the model that was chosen
  verdicts: Verdict[];
  minutes: Minute[];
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
  cameraNames: string[];  // The hub knows also those that no gateway reports.
  tracks: Tracks;
  removed: Map<string, string | undefined>;  // The revisions of cameras that were removed here, by name.
  view?: View;  // It is unknown until the address or the cluster suggests one.
  showsCameraTabs?: boolean;  // The user has asked for them or opened one of their addresses, or visits are stored.
  visitFilter: VisitFilter;
  visitPage: VisitPage;
  visit?: Visit;  // It is open.
  eventPictures: Map<string, string>;  // The JPEGs of the visits' tiles, by event ID.
  counts: CountedDay[];
}

export interface Actions {
  logIn(name: string, password: string): void;
  showLogin(): void;
  logOut(): void;
  show(model: string): void;
  /** Performs a deployment, and then shows its model. */
  showAfter(deployment: () => Promise<string>, name: string): Promise<string>;
  send(model: string, photos: Dropped[]): void;
  follow(photo: Sent): void;
  open(job?: string): void;
  fetchChannels(job: string, tensor: string): Promise<Channel[]>;
  showCameraTabs(): void;
  showForm(form?: Form): void;
  setFailures(failures: string[]): void;
  forget(camera: Camera): void;
  filterVisits(filter: VisitFilter): void;
  openVisit(visit?: Visit): void;
}
