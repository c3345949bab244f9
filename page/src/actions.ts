// What the page's buttons do.
import type {Model, Version} from './api';
import {logIn, logOut} from './connection';
import {newJobName} from './hub';
import {go} from './navigation';
import {isFinished} from './photo';
import {dropCamera} from './poll_cameras';
import {fetchChannels, lookAtJobs} from './poll_jobs';
import {hub, pollNow} from './polling';
import type {Actions, Sent} from './state';
import {change, state} from './store';

export const actions: Actions = {
  go,
  logIn,
  logOut,
  fetchChannels,
  showLogin: () => {
    hub.close();
    change({connection: 'password', problem: ''});
  },
  // `hyps deploy` may derive another name than the file's.
  showAfter: async (deployment, name) => {
    const before = state.cluster?.models ?? [];
    const output = await deployment();
    const {models} = await hub.ask<{models: Model[]}>('models').catch(() => ({models: []}));
    const changed = models.filter(one => !before.some(old => old.name === one.name && old.revision === one.revision));
    go({model: (models.find(one => one.name === name) ?? changed[0])?.name ?? name}, 'correction');
    return output;
  },
  send: (model, dropped) => {
    if (dropped.length === 0) return;
    const added = dropped.map(({name, file, problem}): Sent =>
      ({job: newJobName(), model, name, problem, unsent: file, url: file ? URL.createObjectURL(file) : '', maps: new Map()}));
    for (const {url} of state.photos.filter(isFinished)) URL.revokeObjectURL(url);
    change({photos: [...added, ...state.photos.filter(photo => !isFinished(photo))], sent: added[0]});
    pollNow(lookAtJobs);
  },
  follow: sent => change({sent}),
  fetchVersions: async name => (await hub.ask<{versions?: Version[]}>('model', {name})).versions ?? [],
  showCameraTabs: () => change({showsCameraTabs: true}),
  showForm: form => change({form}),
  setFailures: failures => change({failures}),
  forget: ({name, revision}) => {
    state.removed.set(name, revision);
    dropCamera(name);
  },
};
