// What the page shows, and what its parts may do.
import type {Camera, Checkpoint, Copy, CountedDay, Incident, Job, Minute, Partition, Picture, Verdict, Visit, WholeJob, Worker} from './api';
import type {Cluster, Entry, Move} from './feed';
import type {Report} from './sources';
import type {Tracks} from './tracks';
import type {VisitFilter, VisitPage} from './visit';

export const VIEWS = ['cameras', 'visits', 'cluster'] as const;
export type View = typeof VIEWS[number];

export type Form =
  | {kind: 'add-camera' | 'deploy'}
  | {kind: 'set-camera' | 'switch-camera' | 'mute-camera' | 'edit-camera' | 'remove-camera'; camera: Camera}
  | {kind: 'forget-visits'; name: string; visit: string}
  | {kind: 'drain' | 'undrain'; worker: string};

export interface Followed {
  job: string;
  url?: string;  // Of its image, if that was dropped here.
  problem?: string;
  whole?: WholeJob;
  checkpoints?: Checkpoint[];
}

export interface State {
  connection: 'connecting' | 'connected' | 'lost' | 'password';
  problem: string;
  cluster?: Cluster;
  previous?: {workers: Worker[]; copies: Copy[]; at: number};  // for rates
  at: number;
  gone: Set<string>;  // workers that the broker has just said to be gone
  feed: Entry[];
  incidents: Incident[];
  resultsPerSecond: number[];
  moves: Move[];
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
  sent?: Followed;
  opened?: Followed;
  form?: Form;
  tracks: Tracks;
  removed: Map<string, string | undefined>;  // The revisions of cameras that were removed here, by name.
  view?: View;  // It is unknown until the address or the cluster suggests one.
  visitFilter: VisitFilter;
  visitPage: VisitPage;
  visit?: Visit;  // It is open.
  eventPictures: Map<string, string>;  // The JPEGs of the visits' tiles, by event ID.
  counts: CountedDay[];
}

export interface Actions {
  logIn(name: string, password: string): void;
  logOut(): void;
  show(model: string): void;
  send(model: string, file: File): void;
  open(job?: string): void;
  showForm(form?: Form): void;
  forget(camera: Camera): void;
  filterVisits(filter: VisitFilter): void;
  openVisit(visit?: Visit): void;
}
