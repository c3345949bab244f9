// Finds the photos among the files and folders that were dropped on the page, and prepares them.
import {bytes} from './words';

/** It has either a file or a problem. */
export interface Dropped {
  name: string;
  file?: File;
  problem?: string;
}

// A browser knows the types of only some of the formats that hyps reads.
const isPhoto = (file: File) => file.type.startsWith('image/') || /\.(hei[cf]|tiff?|webp|p[bgpn]m)$/i.test(file.name);

export const droppedFile = (file: File): Dropped => ({name: file.name, file});

async function entriesOf(folder: FileSystemDirectoryEntry): Promise<FileSystemEntry[]> {
  const reader = folder.createReader();
  const entries: FileSystemEntry[] = [];
  for (;;) {
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => reader.readEntries(resolve, reject));
    if (some.length === 0) return entries.sort((a, b) => a.name.localeCompare(b.name, 'en', {numeric: true}));
    entries.push(...some);
  }
}

async function photosIn(entry: FileSystemEntry): Promise<Dropped[]> {
  const name = entry.fullPath.slice(1);
  try {
    if (entry.isDirectory) {
      const visible = (await entriesOf(entry as FileSystemDirectoryEntry)).filter(one => !one.name.startsWith('.'));
      return (await Promise.all(visible.map(photosIn))).flat();
    }
    const file = await new Promise<File>((resolve, reject) => (entry as FileSystemFileEntry).file(resolve, reject));
    return isPhoto(file) ? [{name, file}] : [];
  } catch {
    return [{name, problem: `The browser cannot read ${name}.`}];
  }
}

/** Call it during the event, because the browser empties `transfer` afterwards. */
export async function photosOf(transfer: DataTransfer): Promise<Dropped[]> {
  const found = [...transfer.items].map(async (item): Promise<Dropped[]> => {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    if (!entry?.isDirectory) return file ? [droppedFile(file)] : [];
    const photos = await photosIn(entry);
    return photos.length > 0 ? photos : [{name: entry.name, problem: `The folder ${entry.name} has no photos.`}];
  });
  return (await Promise.all(found)).flat();
}

const MAX_SENT_BYTES = 16 * 2 ** 20;
const MAX_SHRUNK_SIDE = 4096;

// As on a worker, transparent pixels are laid on white.
async function shrink(file: File): Promise<Blob> {
  const photo = await createImageBitmap(file);
  const scale = Math.min(1, MAX_SHRUNK_SIDE / Math.max(photo.width, photo.height));
  const canvas = new OffscreenCanvas(Math.ceil(photo.width * scale), Math.ceil(photo.height * scale));
  const context = Object.assign(canvas.getContext('2d')!, {fillStyle: 'white', imageSmoothingQuality: 'high'});
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(photo, 0, 0, canvas.width, canvas.height);
  photo.close();
  return canvas.convertToBlob({type: 'image/jpeg', quality: 0.9});
}

/** A photo that is too large for one message becomes a JPEG. */
export async function bytesToSend(file: File, name: string): Promise<ArrayBuffer> {
  const fitting = file.size <= MAX_SENT_BYTES ? file : await shrink(file).catch(() => file);
  if (fitting.size > MAX_SENT_BYTES) throw new Error(`${name} exceeds ${bytes(MAX_SENT_BYTES)}, and this browser cannot shrink it. Save it as a JPEG.`);
  return fitting.arrayBuffer().catch(() => Promise.reject(new Error(`The browser cannot read ${name}.`)));
}

export const canDraw = (src: string) => Object.assign(new Image(), {src}).decode().then(() => true, () => false);

export const blankPicture = ({width, height}: {width: number; height: number}) =>
  `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" style="background:#555"/>`)}`;
