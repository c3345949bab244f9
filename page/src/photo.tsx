// The place where photos are dropped, and where their results appear.
import {useEffect, useRef, useState} from 'preact/hooks';

import {droppedFile, photosOf} from './dropped';
import {Framed, Outcome, outcome} from './jobs';
import {lacksSession} from './login';
import type {Actions, Cluster, Followed, Sent, State} from './state';
import {waitingText} from './waiting';
import {duration, plural} from './words';

export function Photo({model, sent, hasArrived, waiting, actions}: {model: string; sent?: Sent; hasArrived: boolean; waiting?: string; actions: Actions}) {
  const [isDragged, setDragged] = useState(false);
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const onDrag = (event: DragEvent) => {
      if (document.querySelector('dialog')) return;  // Its form may take the file.
      event.preventDefault();
      setDragged(event.type === 'dragover');
      if (event.type === 'drop' && event.dataTransfer) photosOf(event.dataTransfer).then(photos => actions.send(model, photos));
    };
    const listening = new AbortController();
    for (const type of ['dragover', 'dragleave', 'drop'] as const) addEventListener(type, onDrag, {signal: listening.signal});
    return () => listening.abort();
  }, [model]);
  useEffect(() => void (sent && element.current?.scrollIntoView({block: 'nearest'})), [sent?.job]);
  const job = sent?.whole && (hasArrived || sent.whole.state === 'failed') ? sent.whole : undefined;
  return (
    <div ref={element} class={`photo ${sent ? 'sent' : ''} ${isDragged ? 'dragged' : ''}`}>
      {!sent && <p><b>Drop a photo here</b> to follow it through the network.</p>}
      <figure>
        {sent?.url && <Framed key={sent.job} src={sent.url} answer={job?.answer} alt="the dropped photo" />}
        <div role="status">{sent?.problem ? <p class="bad">{sent.problem}</p> : job ? <Outcome job={job} /> : waiting && <p class="warning">{waiting}</p>}</div>
      </figure>
      <p class="buttons">
        <label class={sent ? 'link' : 'button'}>
          {sent ? 'Another photo' : 'Choose a photo'}
          <input type="file" accept="image/*" multiple
                 onChange={({currentTarget: input}) => { actions.send(model, [...input.files ?? []].map(droppedFile)); input.value = ''; }} />
        </label>
        {sent?.whole && <button class="link" onClick={() => actions.go({job: sent.job})}>Timeline</button>}
        {job?.state === 'done' && <span class="dim">really took {duration(job.latency_ms)}</span>}
      </p>
    </div>
  );
}

export const isFinished = ({problem, whole}: Followed) => Boolean(problem) || ['done', 'failed', 'superseded'].includes(whole?.state ?? '');

// A click on a name sends that photo across the drawing.
export function Photos({photos, shown, cluster, actions}: {photos: Sent[]; shown?: Sent; cluster: Cluster; actions: Actions}) {
  const failed = photos.filter(({problem, whole}) => problem || whole?.state === 'failed');
  return (
    <div class="photos">
      <h3>{photos.filter(isFinished).length} of {plural(photos.length, 'photo')} finished{failed.length > 0 && <span class="bad">, {failed.length} failed</span>}</h3>
      <ul>
        {photos.map(photo => {
          const {job, name, problem, whole} = photo;
          return (
            <li key={job}>
              <button class="link" aria-pressed={photo === shown} onClick={() => actions.follow(photo)}>{name}</button>
              <span class={failed.includes(photo) ? 'bad' : ''}>
                {problem ?? (whole ? waitingText(whole, cluster) ?? outcome({...whole, ...whole.answer, state: whole.state, error: whole.error}) : 'waiting')}
              </span>
            </li>
          );
        })}
      </ul>
    </div>
  );
}

// Without a session, the header says why there are no pictures.
export const PicturesOff = ({state}: {state: State}) => lacksSession(state.cluster?.status.access) ? null : (
  <p class="hint dim">
    Pictures are off. To turn them on, restart the cluster with <code>HYPS_SHOW_PICTURES=true hyps up</code> or
    with <code>deploy/cluster.sh up --set hub.show_pictures=true …</code>. With Compose, put <code>SHOW_PICTURES=true</code> into <code>deploy/.env</code>.
    With the package, put <code>show_pictures: true</code> into <code>/etc/hyps/hub.yaml</code>. Either file takes effect when you start the cluster again.
  </p>
);
