// Applies a camera's thresholds and zones, as filtered() in services/gateway/cameras/camera.cpp does.
import type {Answer, Camera, Finding, Point} from './api';

const MARGIN = 1e-6;  // Keeps a clipped box inside a zone that reaches the border.
const clamp = (fraction: number) => Math.min(Math.max(fraction, MARGIN), 1 - MARGIN);

function encloses(polygon: Point[], [x, y]: Point): boolean {
  const crossings = polygon.filter(([bx, by], i) => {
    const [ax, ay] = polygon.at(i - 1) ?? [bx, by];
    return (ay > y) !== (by > y) && x < ax + (bx - ax) * (y - ay) / (by - ay);
  });
  return crossings.length % 2 === 1;
}

export function filtered(answer: Answer, {zones, thresholds}: Pick<Camera, 'zones' | 'thresholds'>): Answer {
  const {picture, top, detections} = answer;
  const polygons = Object.values(zones);
  const isWeak = ({label, id, score = 0}: Finding) =>
    (label || String(id)).replace(/[A-Z]/g, letter => letter.toLowerCase()).split(',').some(name => score < (thresholds[name.trim()] ?? 0));
  const isInZone = ({box}: Finding) => polygons.length === 0 || (box && picture && polygons.some(
    polygon => encloses(polygon, [clamp((box[0] + box[2]) / 2 / picture.width), clamp(box[3] / picture.height)])));
  return {...answer, top: top?.[0] && isWeak(top[0]) ? [] : top, detections: detections?.filter(found => !isWeak(found) && isInZone(found))};
}
