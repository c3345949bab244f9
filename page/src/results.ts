// Describes results in words, including those of second models (`then`).
import type {Answer, Finding, Result} from './api';
import {finding, nameOf, plural} from './words';

const quoted = (text: string) => (text ? `“${text}”` : 'no text');

/** Returns nothing for a result that holds only tensors. */
export function resultText({detections, segments, top, text, embedding, summary, possibly_cut}: Result): string | undefined {
  if (summary !== undefined) return summary || 'too large to keep';
  if (text !== undefined) return quoted(text);
  if (embedding) return `embedding of ${plural(embedding.length, 'value')}`;
  const found = detections ?? segments ?? top?.slice(0, 1);
  return found && (found.map(objectText).join(', ') || 'nothing found') + (possibly_cut ? ', and possibly more' : '');
}

/** For example, "colour: red 97 %; plates: plate 90 % (reader: “AB123”)". */
export const thenText = ({then = {}}: Pick<Finding, 'then'>) =>
  Object.entries(then).map(([model, result]) => `${model}: ${resultText(result) ?? 'tensors'}`).join('; ');

export const objectText = (found: Finding) => `${finding(found)}${thenText(found) && ` (${thenText(found)})`}`;

/** The short text that is drawn at a box: its name, and what classifiers and readers add. */
export function captionOf(found: Finding): string {
  const added = Object.values(found.then ?? {}).map(({top, text}) => text ?? (top?.[0] && nameOf(top[0])));
  return [nameOf(found), ...added].filter(Boolean).join(' · ');
}

/** The boxes that second models found within this object, at any depth. */
export const nestedBoxes = ({then = {}}: Finding): Finding[] =>
  Object.values(then).flatMap(({detections = []}) => detections).flatMap(inner => [inner, ...nestedBoxes(inner)]);

export const cropNotices = ({crops = {}}: Pick<Answer, 'crops'>) =>
  Object.entries(crops).filter(([, {omitted}]) => omitted > 0).map(([model, {limit, omitted}]) =>
    `${model} skipped ${plural(omitted, 'object')}, because its limit is ${plural(limit, 'crop')} per image.`);
