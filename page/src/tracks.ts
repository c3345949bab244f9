// The gateway adds tracks to a result after the hub has stored it, so the hub's images lack them.
// This keeps the gateway's latest results. An image gets only the tracks of its own job.
import type {Answer, Finding} from './api';

const MAX_RESULTS = 200;
export const MAX_FOLLOWED_FPS = 60;  // Of all cameras together.

export class Tracks {
  private readonly byJob = new Map<string, Finding[]>();

  add({job, detections}: Answer, shown: Answer[]) {
    if (!detections) return;
    this.byJob.delete(job);
    this.byJob.set(job, detections);
    for (const oldest of this.byJob.keys()) {
      if (this.byJob.size <= MAX_RESULTS) break;
      if (!shown.some(answer => answer.job === oldest)) this.byJob.delete(oldest);
    }
  }

  of(answer: Answer): Answer | undefined {
    const detections = this.byJob.get(answer.job);
    return detections && {...answer, detections};
  }
}
