// Finds the partitions that have changed their worker between two polls.
import type {Copy} from './api';

export interface Move {
  plan: string;
  partition: string;
  from: string;
  to?: string;  // It is absent if the other copies carry on alone.
  at: number;
}

export function movesBetween(before: Copy[], after: Copy[], at: number): Move[] {
  const keyOf = ({plan, partition, worker}: Copy) => `${plan}/${partition}/${worker}`;
  const [old, current] = [new Set(before.map(keyOf)), new Set(after.map(keyOf))];
  return before.filter(copy => copy.worker && !current.has(keyOf(copy))).map(({plan, partition, worker}) => (
    {plan, partition, from: worker, to: after.find(copy => copy.plan === plan && copy.partition === partition && !old.has(keyOf(copy)))?.worker, at}));
}
