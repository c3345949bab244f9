// Chooses and draws channels of feature maps.
import {useLayoutEffect, useRef} from 'preact/hooks';

import type {Channel, Partition} from './api';
import {featureMapOf, type Stage} from './stages';
import type {Sent} from './state';

export const MAPS_PER_STAGE = 4;

const shadesOf = ({pixels}: Channel) => new Set(atob(pixels)).size;

/** Channels that are almost blank come last. */
export const byDetail = (channels: Channel[]) => channels.toSorted((a, b) => shadesOf(b) - shadesOf(a));

/** The tensors that the drawing shows and the hub has stored, but that have not been fetched yet. */
export const missingMaps = (stages: Stage[], {maps, checkpoints = []}: Sent) =>
  stages.flatMap(stage => stage.slice(0, MAPS_PER_STAGE)).flatMap(partition => featureMapOf(partition)?.name ?? [])
    .filter(name => !maps.has(name) && checkpoints.some(({tensor, kept}) => kept && tensor === name));

export const channelsOf = (partition: Partition, sent: Sent) => sent.maps.get(featureMapOf(partition)?.name ?? '') ?? [];

// Low values are dark blue, and high ones yellow.
const colourOf = (shade: number) => [20 + shade ** 2 / 278, 24 + 0.85 * shade, 70 + 110 * Math.sin(shade / 81), 255];

export function Plane({channel: {index, width, height, pixels}}: {channel: Channel}) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useLayoutEffect(() => {
    const rgba = [...atob(pixels)].flatMap(byte => colourOf(byte.charCodeAt(0)));
    canvas.current?.getContext('2d')?.putImageData(new ImageData(new Uint8ClampedArray(rgba), width, height), 0, 0);
  }, [pixels, width, height]);
  return <canvas ref={canvas} width={width} height={height} role="img" aria-label={`Channel ${index}`} title={`Channel ${index}`} />;
}
