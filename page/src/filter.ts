// Applies a camera's rules, as common/vision/tracking does, to a result that has no tracks.
import type {Answer, Camera, Finding, Point} from './api';

const GROUPS = new Map(Object.entries({
  person: 'person,people,pedestrian',
  vehicle: 'bicycle,car,motorcycle,motorbike,bus,truck,van',
  animal: 'bird,cat,dog,horse,sheep,cow,elephant,bear,zebra,giraffe,deer,fox',
}));
const EDGE = 0.021;  // A zone that comes this close to the lower edge reaches it.
const MARGIN = 1e-6;  // Keeps a clipped box inside a zone that reaches the border.
const clamp = (fraction: number) => Math.min(Math.max(fraction, MARGIN), 1 - MARGIN);

function encloses(polygon: Point[], [x, y]: Point): boolean {
  const crossings = polygon.filter(([bx, by], i) => {
    const [ax, ay] = polygon.at(i - 1) ?? [bx, by];
    return (ay > y) !== (by > y) && x < ax + (bx - ax) * (y - ay) / (by - ay);
  });
  return crossings.length % 2 === 1;
}

const namesOf = ({label, id}: Finding) => (label || String(id)).replace(/[A-Z]/g, letter => letter.toLowerCase()).split(',').map(name => name.trim());

export function filtered(answer: Answer, {zones, thresholds, only, masks = {}, applies_to = {}}: Pick<Camera, 'zones' | 'thresholds' | 'only' | 'masks' | 'applies_to'>): Answer {
  const {picture, top, detections} = answer;
  const isAmong = (found: Finding, wanted?: string[]) =>
    !wanted || wanted.flatMap(name => [name, ...GROUPS.get(name)?.split(',') ?? []]).some(name => namesOf(found).includes(name));
  const counts = (found: Finding) => namesOf(found).every(name => (found.probability ?? found.score ?? 0) >= (thresholds[name] ?? 0)) && isAmong(found, only);
  const labelsOf = new Map(Object.entries(applies_to).map(([shape, label]) => [shape, namesOf({id: 0, label})]));
  const isIn = (polygons: Record<string, Point[]>, found: Finding, lowest = 1, {box} = found) => box && picture && Object.entries(polygons).some(
    ([name, polygon]) => isAmong(found, labelsOf.get(name)) &&
      encloses(polygon, [clamp((box[0] + box[2]) / 2 / picture.width), clamp(Math.min(box[3] / picture.height, lowest))]));
  const isWatched = (found: Finding) => !isIn(masks, found) && (Object.keys(zones).length === 0 || isIn(zones, found) || isIn(zones, found, 1 - EDGE));
  return {...answer, top: top?.[0] && !counts(top[0]) ? [] : top, detections: detections?.filter(found => counts(found) && isWatched(found))};
}
