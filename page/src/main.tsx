// Starts the page: its rendering, its address, its connection and its polls.
import {render} from 'preact';

import {actions} from './actions';
import {connect, leave, takeLink} from './connection';
import {onLogOutElsewhere, savedUser} from './login';
import {followAddress} from './navigation';
import {Page} from './page';
import {lookAtCameras, lookAtPictures} from './poll_cameras';
import {lookAtCluster, lookAtHour, lookAtRecentJobs} from './poll_cluster';
import {lookAtJobs, lookAtMaps, lookAtPhoto} from './poll_jobs';
import {lookAtCounts, lookAtVisits} from './poll_visits';
import {repeat} from './polling';
import {onChange, state} from './store';

const ALERT_MS = 3000;  // For this long after a failure or a recovery, the cluster is polled quickly.

onChange(() => render(<Page state={state} actions={actions} />, document.body));
onLogOutElsewhere(leave);
addEventListener('popstate', () => takeLink() || followAddress());
if (!takeLink()) connect(savedUser());
followAddress();

repeat(lookAtCluster, () => (performance.now() - state.changedAt < ALERT_MS ? 250 : 1500));
repeat(lookAtHour, 15_000);
repeat(lookAtJobs, 500);
repeat(lookAtMaps, 250);
repeat(lookAtPhoto, 250);
repeat(lookAtVisits, 2000);
repeat(lookAtCounts, 15_000);
repeat(lookAtCameras, 2000);
repeat(lookAtPictures, () => (state.picturesAllowed ? 1000 : 5000));
repeat(async () => (state.place.view === 'cameras' ? lookAtRecentJobs() : undefined), 5000);
