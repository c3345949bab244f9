// Sends the dropped photos, and follows their jobs and the one that is open.
import type {Channel, Checkpoint, Picture, WholeJob} from './api';
import {blankPicture, bytesToSend, canDraw} from './dropped';
import {perform} from './gateway';
import {currentUser} from './login';
import {byDetail, missingMaps} from './maps';
import {isFinished} from './photo';
import {hub} from './polling';
import {hasFeatureMaps, stagesOf} from './stages';
import type {Sent} from './state';
import {change, state} from './store';

const PHOTOS_AT_ONCE = 4;
const PICTURE_PIXELS = 640;

// The hub does not know that a session's connection is an operator's, so the gateway asks for it.
export async function fetchChannels(job: string, tensor: string): Promise<Channel[]> {
  const name = `${job}/${tensor}`;
  const reply: {channels: Channel[]} = currentUser()?.session ? JSON.parse(await perform('channels', {name})) : await hub.askAsOperator('channels', name);
  return reply.channels;
}

// Only the photo that crosses the drawing needs its feature maps.
async function sendPhoto(photo: Sent, file: File) {
  photo.unsent = undefined;
  const refuse = (problem: string) => {
    photo.problem = problem;
    change();
  };
  const bytes = await bytesToSend(file, photo.name).catch(({message}: Error) => refuse(message));
  const keepsMaps = photo === state.sent && state.cluster?.models.some(one => one.name === photo.model && hasFeatureMaps(one));
  if (bytes) hub.send(photo.job, photo.model, new Uint8Array(bytes), file.name, Boolean(keepsMaps), refuse);
}

const photosUnderWay = () => state.photos.filter(photo => !isFinished(photo)).filter((photo, i) => i < PHOTOS_AT_ONCE || !photo.unsent);

export async function lookAtJobs() {
  for (const photo of photosUnderWay()) {
    if (photo.unsent) await sendPhoto(photo, photo.unsent);
  }
  for (const followed of [...photosUnderWay(), state.opened]) {
    if (!followed || isFinished(followed)) continue;
    try {
      const whole = await hub.ask<WholeJob>('job', {name: followed.job});
      const isDrawn = followed === state.sent || followed === state.opened;
      Object.assign(followed, {whole}, isDrawn && await hub.ask<{checkpoints: Checkpoint[]}>('checkpoints', {name: followed.job}).catch(() => ({})));
    } catch (error) {
      // An image that was dropped here may still be on its way.
      if ((error as Error).cause && followed === state.opened) followed.problem = 'The hub does not keep this job any more.';
    }
    change();
  }
}

// The replay does not wait for the maps, because those of a session take seconds.
export async function lookAtMaps() {
  const {sent} = state;
  if (!sent || state.picturesAllowed === false) return;
  for (const tensor of missingMaps(stagesOf(state.plans.get(sent.whole?.plan ?? '') ?? []), sent)) {
    if (sent !== state.sent) return;
    const channels = await fetchChannels(sent.job, tensor).catch(({message}: Error) => {
      sent.mapsProblem = `A feature map cannot be drawn: ${message}.`;
      return [];
    });
    sent.maps.set(tensor, byDetail(channels));
    change();
  }
}

// Most browsers cannot draw HEIC or TIFF. If the hub gives no thumbnail either, the boxes get a blank background.
export async function lookAtPhoto() {
  const {sent} = state;
  const size = sent?.whole?.answer?.picture;
  if (sent?.whole?.state !== 'done' || sent.isDrawable) return;
  sent.isDrawable = true;
  if (await canDraw(sent.url)) return;
  const picture = await hub.ask<Picture>('picture', {name: sent.job, pixels: PICTURE_PIXELS}).catch(() => undefined);
  URL.revokeObjectURL(sent.url);
  sent.url = picture ? `data:image/jpeg;base64,${picture.jpeg}` : size ? blankPicture(size) : '';
  change();
}
