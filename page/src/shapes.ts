// A camera's zones, lines and masks while they are being edited.
import type {Camera, Point} from './api';

export interface Shape {
  kind: 'zone' | 'line' | 'mask';
  name: string;
  savedName?: string;  // A new shape has none.
  text: string;  // X,Y,X,Y as on the command line. It can be typed, so it may be incomplete.
}

export const shapesOf = ({zones, lines = {}, masks = {}}: Pick<Camera, 'zones' | 'lines' | 'masks'>): Shape[] =>
  ([['zone', zones], ['line', lines], ['mask', masks]] as const).flatMap(([kind, shapes]) =>
    Object.entries(shapes).map(([name, points]): Shape => ({kind, name, savedName: name, text: points.join()})));

/** Whether shapes that were drawn for one definition would replace just the same in the other. */
export const hasSameShapes = (a: Camera, b: Camera) => a.rotation === b.rotation && JSON.stringify(shapesOf(a)) === JSON.stringify(shapesOf(b));

/** The new names, by saved name. */
export const renamesOf = (shapes: Shape[]): Record<string, string> =>
  Object.fromEntries(shapes.flatMap(({name, savedName}) => (savedName === undefined || savedName === name ? [] : [[savedName, name]])));

export function newShape(kind: Shape['kind'], others: Shape[]): Shape {
  let number = 1;
  while (others.some(({name}) => name === `${kind}${number}`)) number++;
  return {kind, name: `${kind}${number}`, text: ''};
}

export function pointsOf({text}: Shape): Point[] {
  const numbers = text.trim().split(/[\s,;]+/).map(parseFloat);
  return numbers.map((x, i): Point => [x, numbers[i + 1] ?? NaN]).filter((point, i) => i % 2 === 0 && point.every(Number.isFinite));
}

const SNAP = 0.015;

// A point near an edge moves onto it. Three digits keep a camera's definition short.
const rounded = (fraction: number) => (fraction < SNAP ? 0 : fraction > 1 - SNAP ? 1 : Number(fraction.toFixed(3)));

/** Moves the point with this index, or else adds one. A third point starts a line again. */
export function withPoint(shape: Shape, [x, y]: Point, index?: number): Shape {
  const points = pointsOf(shape);
  if (index === undefined && shape.kind === 'line' && points.length >= 2) points.length = 0;
  points[index ?? points.length] = [rounded(x), rounded(y)];
  return {...shape, text: points.join()};
}

export const withoutLastPoint = (shape: Shape): Shape => ({...shape, text: pointsOf(shape).slice(0, -1).join()});

export const definitionOf = ({name, text}: Shape) => `${name}=${text.trim().replace(/[\s,;]+/g, ',')}`;
