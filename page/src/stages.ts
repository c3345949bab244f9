// Arranges a plan in stages, and names its partitions by their layers.
import type {Model, Partition, Value} from './api';

/** Partitions that can run at the same time. */
export type Stage = [Partition, ...Partition[]];

export function stagesOf(partitions: Partition[]): Stage[] {
  const stages: Stage[] = [];
  const stageOf = new Map<string, number>();  // The stage that computes a tensor.
  for (const partition of partitions) {
    const index = 1 + Math.max(-1, ...partition.inputs.map(({name}) => stageOf.get(name) ?? -1));
    partition.outputs.forEach(({name}) => stageOf.set(name, index));
    stages[index] = [...stages[index] ?? [], partition] as Stage;
  }
  return stages;
}

export const hasLayers = ({kind}: Partition) => ['vertical', 'horizontal', 'tile'].includes(kind);

export const layersOf = (partitions: Partition[]) => [...new Set(partitions.filter(hasLayers).flatMap(({layers}) => layers))];

/** Drops the operator from a name like "/fc1/Gemm", and the leading words that most of the network's layers share. */
export function shortName(layer: string, all: string[]): string {
  const name = layer.replace(/^\/(.+)\/[^/]+$/, '$1');
  const prefixes = [...name.matchAll(/[./](?=\D)/g)].map(({index}) => name.slice(0, index + 1));
  const isCommon = (prefix: string) => all.filter(other => other.replace(/^\//, '').startsWith(prefix)).length > Math.max(1, all.length / 2);
  return name.slice(prefixes.findLast(prefix => !/\d[./]$/.test(prefix) && isCommon(prefix))?.length);
}

const ROLES: Record<string, string> = {ingest: 'decode', report: 'result', join: 'merge'};

/** For example, "layers 3–8". */
export function labelOf(partition: Partition, all: string[]): string {
  if (!hasLayers(partition) || partition.layers.length === 0) return ROLES[partition.kind] ?? partition.name;
  const [first, last] = [0, -1].map(end => 1 + all.indexOf(partition.layers.at(end) ?? ''));
  return first === last ? `layer ${first}` : `layers ${first}–${last}`;
}

/** The page keeps the feature maps only of a plain, split model. Keeping the outputs of another would change how it runs. */
export const hasFeatureMaps = ({partitions, windows, then}: Model) => partitions > 3 && !windows && !then;

const areaOf = ({shape}: Value) => shape.slice(2).reduce((area, side) => area * side, 1);

/** The output with the most detail. */
export const featureMapOf = (partition: Partition): Value | undefined =>
  hasLayers(partition) ? partition.outputs.filter(({name}) => !name.startsWith('@')).sort((a, b) => areaOf(b) - areaOf(a))[0] : undefined;

/** It omits the batch. */
export const shapeText = ({shape}: Value) => (shape.length > 2 ? shape.slice(1).join('×') : `${shape.at(-1) ?? 1} values`);

const elementBytes = (type: string) => Number(type.match(/\d+/)?.[0] ?? 8) / 8;  // A bool has one byte.

export const outputBytes = (stage: Stage) =>
  stage.flatMap(({outputs}) => outputs).reduce((sum, {type, shape}) => sum + shape.reduce((size, side) => size * side, elementBytes(type)), 0);
