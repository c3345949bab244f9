// The place where a photo is dropped, and where its result appears.
import {useEffect, useRef, useState} from 'preact/hooks';

import {Framed, Outcome} from './jobs';
import {lacksSession} from './login';
import type {Actions, Sent, State} from './state';
import {duration} from './words';

export function Photo({model, sent, hasArrived, actions}: {model: string; sent?: Sent; hasArrived: boolean; actions: Actions}) {
  const [isDragged, setDragged] = useState(false);
  const element = useRef<HTMLDivElement>(null);
  const take = (files?: FileList | null) => files?.[0] && actions.send(model, files[0]);
  useEffect(() => {
    const onDrag = (event: DragEvent) => {
      if (document.querySelector('dialog')) return;  // Its form may take the file.
      event.preventDefault();
      setDragged(event.type === 'dragover');
      if (event.type === 'drop') take(event.dataTransfer?.files);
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
        {sent && <Framed key={sent.job} src={sent.url} answer={job?.answer} alt="the dropped photo" />}
        <div role="status">{sent?.problem ? <p class="bad">{sent.problem}</p> : job && <Outcome job={job} />}</div>
      </figure>
      <p class="buttons">
        <label class={sent ? 'link' : 'button'}>
          {sent ? 'Another photo' : 'Choose a photo'}
          <input type="file" accept="image/*" onChange={event => { take(event.currentTarget.files); event.currentTarget.value = ''; }} />
        </label>
        {sent?.whole && <button class="link" onClick={() => actions.open(sent.job)}>Timeline</button>}
        {job?.state === 'done' && <span class="dim">really took {duration(job.latency_ms)}</span>}
      </p>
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
