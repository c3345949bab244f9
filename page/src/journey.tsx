// Replays the way of a dropped photo through the stages, slowly enough to be seen, and never ahead of the job.
import type {ComponentChildren} from 'preact';
import {useEffect, useLayoutEffect, useRef, useState} from 'preact/hooks';

import type {Partition, WholeJob} from './api';
import {channelsOf, MAPS_PER_STAGE, Plane} from './maps';
import type {Stage} from './stages';
import type {Sent} from './state';

const MAX_STEP_MS = 900;
const MAX_REPLAY_MS = 5000;

export const allowsMotion = () => !matchMedia('(prefers-reduced-motion: reduce)').matches;

const stepMsOf = (stages: Stage[]) => (allowsMotion() ? Math.min(MAX_STEP_MS, MAX_REPLAY_MS / stages.length) : 0);

export const hasPassed = (stage: Stage, job?: WholeJob) =>
  job?.state === 'done' || stage.every(({name}) => job?.spans?.some(({partition, outcome}) => partition === name && outcome === 'stored'));

/** The worker whose output the job has used, or else the one that was asked last. */
export function workerOf({name}: Partition, job?: WholeJob): string | undefined {
  const spans = job?.spans?.filter(({partition}) => partition.replace(/\[\d+\]$/, '') === name);
  return (spans?.findLast(({outcome}) => outcome === 'stored') ?? spans?.at(-1))?.worker;
}

/** The index of the stage that the replay has reached. It is Infinity after the last one, also if the plan changes then. */
export function useStep(stages: Stage[], sent?: Sent): number {
  const [reached, setReached] = useState({job: '', step: 0});
  const step = reached.job === sent?.job ? reached.step : 0;
  const stage = stages[step];
  const canAdvance = stage && hasPassed(stage, sent?.whole);
  useEffect(() => {
    if (!sent || !canAdvance) return;
    const timer = setTimeout(() => setReached({job: sent.job, step: step + 1 < stages.length ? step + 1 : Infinity}), stepMsOf(stages));
    return () => clearTimeout(timer);
  }, [sent?.job, step, canAdvance]);
  return step;
}

function selectorOf(partition: Partition | undefined, job?: WholeJob): string {
  if (!partition) return '.photo';
  const any = `[data-partition="${CSS.escape(partition.name)}"]`;
  const own = `[data-holder="${CSS.escape(workerOf(partition, job) ?? '')}"] ${any}`;
  return document.querySelector(own) ? own : any;
}

function Traveller({from, to, ms, children}: {from: string; to: string; ms: number; children: ComponentChildren}) {
  const element = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const origin = element.current?.offsetParent?.getBoundingClientRect();
    const frames = [from, to].map(selector => {
      const box = document.querySelector(selector)?.getBoundingClientRect();
      return box && origin ? {translate: `${box.x + box.width / 2 - origin.x}px ${box.y + box.height / 2 - origin.y}px`} : {opacity: 0};
    });
    const flight = element.current?.animate(frames, {duration: 0.85 * ms, easing: 'ease-in-out', fill: 'forwards'});
    return () => flight?.cancel();
  }, [from, to]);
  return <div ref={element} class="traveller" aria-hidden="true">{children}</div>;
}

/** The data on its way to the stage `step`. That is the photo until a partition has made a feature map of it. */
export function Travellers({stages, step, sent}: {stages: Stage[]; step: number; sent: Sent}) {
  const [senders = [], receivers] = [stages[step - 1], stages[step]];
  if (!receivers || !allowsMotion() || sent.problem || sent.whole?.state === 'failed') return null;
  const count = Math.min(MAPS_PER_STAGE, Math.max(senders.length, receivers.length));
  return (
    <>
      {Array.from({length: count}, (_, i) => {
        const [sender, receiver] = [senders[i % senders.length], receivers[i % receivers.length]];
        const channel = sender && channelsOf(sender, sent)[0];
        return (
          <Traveller key={`${sent.job} ${i}`} from={selectorOf(sender, sent.whole)} to={selectorOf(receiver, sent.whole)} ms={stepMsOf(stages)}>
            {step < 2 ? <img src={sent.url} alt="" /> : channel && <Plane channel={channel} />}
          </Traveller>
        );
      })}
    </>
  );
}
