// Draws a result over its image, in the image's own pixels.
import type {Answer, Camera, Finding, Mask, Point} from './api';
import {captionOf, nestedBoxes} from './results';

const MAX_OUTLINED = 300;
const MAX_DETAILED = 20;  // Only the best objects get a label, a mask and keypoints.
// The limbs between COCO's 17 body keypoints.
const LIMBS = [[0, 1], [0, 2], [1, 3], [2, 4], [5, 6], [5, 7], [7, 9], [6, 8], [8, 10], [5, 11], [6, 12], [11, 12], [11, 13], [13, 15], [12, 14], [14, 16]];

const colourOf = ({id, track}: Finding) => `hsl(${(50 + (track ?? id) * 137) % 360} 100% 72%)`;

// The mask as rectangles, each one row high.
function stripesOf({box: [x1, y1, x2, y2], width, height, runs}: Mask) {
  const [across, down] = [(x2 - x1) / width, (y2 - y1) / height];
  const stripes = [];
  let at = 0;
  for (const [i, run] of runs.entries()) {
    const end = Math.min(at + run, width * height);
    while (i % 2 === 1 && at < end) {
      const length = Math.min(end - at, width - at % width);
      stripes.push({x: x1 + at % width * across, y: y1 + Math.floor(at / width) * down, w: length * across, h: down});
      at += length;
    }
    at = end;
  }
  return stripes;
}

function Outline({found: {box, centre, size, radians = 0}}: {found: Finding}) {
  if (!centre || !size) return box ? <rect x={box[0]} y={box[1]} width={box[2] - box[0]} height={box[3] - box[1]} /> : null;
  const transform = `translate(${centre.join()}) rotate(${radians * 180 / Math.PI})`;
  return <rect x={-size[0] / 2} y={-size[1] / 2} width={size[0]} height={size[1]} transform={transform} />;
}

function Keypoints({found: {keypoints = []}, radius}: {found: Finding; radius: number}) {
  const points = keypoints.map(([x, y, confidence = 1]) => confidence >= 0.5 ? {x, y} : null);
  const limbs = points.length === 17 ? LIMBS.map(ends => ends.map(i => points[i])) : [];
  return (
    <>
      {limbs.map(([a, b]) => a && b && <line x1={a.x} y1={a.y} x2={b.x} y2={b.y} />)}
      {points.map(point => point && <circle cx={point.x} cy={point.y} r={radius} />)}
    </>
  );
}

// Better findings choose first. A label with no free place nearby is left out.
function labelsOf(findings: Finding[], width: number, height: number, size: number) {
  const labels: {x: number; y: number; length: number; found: Finding}[] = [];
  for (const found of findings) {
    const widest = found.mask && stripesOf(found.mask).sort((a, b) => b.w - a.w)[0];
    const [left, top] = found.box ?? [widest?.x ?? 0, (widest?.y ?? 0) + size];
    const length = 0.7 * size * captionOf(found).length;
    const x = Math.max(0, Math.min(left, width - length));
    const y = [0, 1, 2, -1, 3]
      .map(lines => Math.max(size, Math.min(top + lines * 1.1 * size, height)))
      .find(row => !labels.some(other => Math.abs(other.y - row) < size && x < other.x + other.length && other.x < x + length));
    if (y !== undefined) labels.push({x, y, length, found});
  }
  return labels;
}

export function Overlay({answer, camera, path = []}: {answer: Answer; camera?: Camera; path?: Point[]}) {
  if (!answer.picture) return null;
  const {width, height} = answer.picture;
  const objects = (answer.detections ?? answer.segments ?? []).flatMap(found => [found, ...nestedBoxes(found)]);
  const findings = objects.slice(0, MAX_DETAILED);
  const size = width / 24;
  const inPixels = (points: Point[]) => points.map(([x, y]) => `${x * width},${y * height}`).join(' ');
  return (
    <svg viewBox={`0 0 ${width} ${height}`} aria-hidden="true">
      {Object.entries(camera?.zones ?? {}).map(([name, points]) => <polygon class="zone" points={inPixels(points)}><title>{name}</title></polygon>)}
      {Object.entries(camera?.masks ?? {}).map(([name, points]) => <polygon class="mask" points={inPixels(points)}><title>{name}</title></polygon>)}
      {Object.entries(camera?.lines ?? {}).map(([name, points]) => <polyline class="line" points={inPixels(points)}><title>{name}</title></polyline>)}
      {path.length > 1 && (
        <g class="path"><polyline points={path.join(' ')} /><circle cx={path.at(-1)?.[0]} cy={path.at(-1)?.[1]} r={size / 4} /></g>
      )}
      {objects.slice(MAX_DETAILED, MAX_OUTLINED).map(found => <g style={{color: colourOf(found)}}><Outline found={found} /></g>)}
      {findings.map((found, i) => (
        <g key={i} style={{color: colourOf(found)}}>
          {found.mask && <path d={stripesOf(found.mask).map(({x, y, w, h}) => `M${x} ${y}h${w}v${h}h${-w}z`).join('')} />}
          <Outline found={found} />
          <Keypoints found={found} radius={size / 6} />
        </g>
      ))}
      {labelsOf(findings, width, height, size).map(({x, y, found}) => (
        <text x={x} y={y - size / 5} font-size={found.box ? Math.max(size / 2, Math.min(size, (found.box[3] - found.box[1]) / 2)) : size} style={{color: colourOf(found)}}>{captionOf(found)}</text>
      ))}
    </svg>
  );
}
