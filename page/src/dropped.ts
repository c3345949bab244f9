// Finds the photos among the files and folders that were dropped on the page.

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
