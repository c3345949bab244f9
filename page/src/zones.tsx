// Lets the user draw a camera's zones, lines and masks on its live image, or type their points.
import {useRef, useState} from 'preact/hooks';

import type {Camera, Picture, Point} from './api';
import {perform} from './gateway';
import {ActionForm} from './panel';
import {definitionOf, hasSameShapes, newShape, pointsOf, renamesOf, shapesOf, withoutLastPoint, withPoint, type Shape} from './shapes';

interface CanvasProps {
  picture?: Picture;
  shapes: Shape[];
  selected?: Shape;
  onPoint(point: Point, index?: number): void;
}

function Canvas({picture, shapes, selected, onPoint}: CanvasProps) {
  const canvas = useRef<HTMLDivElement>(null);
  const pointAt = ({clientX, clientY}: MouseEvent): Point => {
    const {x, y, width, height} = canvas.current?.getBoundingClientRect() ?? new DOMRect();
    return [(clientX - x) / width, (clientY - y) / height];
  };
  const {width = 16, height = 9} = picture?.picture ?? {};
  return (
    <div ref={canvas} class="canvas" style={{'--ratio': width / height}} onClick={event => onPoint(pointAt(event))}>
      {picture && <img src={`data:image/jpeg;base64,${picture.jpeg}`} alt="the camera’s latest image" />}
      <svg viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden="true">
        {shapes.map(shape => <polygon class={`${shape.kind} ${shape === selected ? 'selected' : ''}`} points={pointsOf(shape).join(' ')} />)}
      </svg>
      {selected && pointsOf(selected).map(([x, y], i) => (
        <span key={i} class="handle" style={{left: `${100 * x}%`, top: `${100 * y}%`}}
              onClick={event => event.stopPropagation()}
              onPointerDown={event => event.currentTarget.setPointerCapture(event.pointerId)}
              onPointerMove={event => event.currentTarget.hasPointerCapture(event.pointerId) && onPoint(pointAt(event), i)} />
      ))}
    </div>
  );
}

const OUTDATED = 'Somebody else has changed this camera’s zones, lines, masks or rotation, and saving would undo that.';

// `camera` is the latest report, which the editor follows until the user changes something.
export function ZoneEditor({camera, picture}: {camera: Camera; picture?: Picture}) {
  const [draft, setDraft] = useState<{base: Camera; shapes: Shape[]}>();
  const shapes = draft?.shapes ?? shapesOf(camera);
  const isOutdated = draft && !hasSameShapes(draft.base, camera);
  const setShapes = (change: (all: Shape[]) => Shape[]) => setDraft(old => ({base: old?.base ?? camera, shapes: change(old?.shapes ?? shapes)}));
  const [index, select] = useState(0);
  const addZone = useRef<HTMLButtonElement>(null);
  const selected = shapes[index];
  const edit = (at: number, change: (shape: Shape) => Shape) => setShapes(all => all.map((shape, i) => (i === at ? change(shape) : shape)));
  const add = (kind: Shape['kind']) => {
    setShapes(all => [...all, newShape(kind, all)]);
    select(shapes.length);
  };
  const remove = (at: number) => {
    addZone.current?.focus();
    setShapes(all => all.filter((_, i) => i !== at));
    select(0);
  };
  const save = async () => {
    if (isOutdated) throw new Error('Nothing is saved. Load the other changes first.');
    const fields = (['zone', 'line', 'mask'] as const).flatMap(kind => {
      const own = shapes.filter(shape => shape.kind === kind);
      return [[kind, own.map(definitionOf)], [`renamed-${kind}s`, renamesOf(own)]];
    });
    return perform('edit-camera', {name: camera.name, revision: camera.revision ?? '', ...Object.fromEntries(fields)});
  };
  return (
    <ActionForm submit="Save" command={['camera', 'edit', camera.name, ...shapes.flatMap(shape => [`--${shape.kind}`, definitionOf(shape)])]} run={save}>
      {isOutdated && (
        <p class="advice" role="alert">{OUTDATED} <button type="button" class="link" onClick={() => setDraft(undefined)}>Load their changes, and discard mine</button></p>
      )}
      <p class="buttons">
        <button type="button" class="button" ref={addZone} autofocus onClick={() => add('zone')}>Add zone</button>
        <button type="button" class="button" onClick={() => add('line')}>Add line</button>
        <button type="button" class="button" onClick={() => add('mask')}>Add mask</button>
        <button type="button" class="button" onClick={() => edit(index, withoutLastPoint)}>Undo point</button>
      </p>
      <Canvas picture={picture} shapes={shapes} selected={selected} onPoint={(point, at) => edit(index, shape => withPoint(shape, point, at))} />
      <p class="dim">
        {selected ? `Click the ${selected.kind === 'line' ? 'two ends' : 'corners'} of ${selected.name}, or drag a point. ` : 'Add a zone, a line or a mask. '}
        An object counts where the middle of its lower edge is. With zones, objects outside all of them are ignored. So are motion and objects in a mask.
      </p>
      {!picture && <p class="warning">There is no image. It needs a camera that is live, and the hub’s setting <code>show_pictures</code>.</p>}
      <ul class="shapes">
        {shapes.map((shape, i) => (
          <li key={i} class={i === index ? 'selected' : ''} onFocusIn={() => select(i)}>
            <label>{{zone: 'Zone', line: 'Line', mask: 'Mask'}[shape.kind]}
              <input required value={shape.name} onInput={({currentTarget: {value}}) => edit(i, old => ({...old, name: value}))} />
            </label>
            <label>Points
              <input required value={shape.text} placeholder="X,Y,X,Y from 0 to 1" onInput={({currentTarget: {value}}) => edit(i, old => ({...old, text: value}))} />
            </label>
            <button type="button" class="button" aria-label={`Delete ${shape.name}`} onClick={() => remove(i)}>Delete</button>
          </li>
        ))}
      </ul>
    </ActionForm>
  );
}
