import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { mark } from '@muster/base';

const PLACE_FILE = 'PLACE';

/** Tells whether a member's directories are the originals, or one of them is a copy. */
export interface Place {
  readonly isCopy: boolean;
  /** Accepts the directory as the original from now on. */
  settle(): Promise<void>;
}

/**
 * Detects a directory that was copied back from an earlier state, and so has forgotten later votes and entries. The
 * file `PLACE` holds its own creation time, which a copy cannot preserve. This misses snapshots of whole file systems
 * or machines, and file systems without creation times.
 */
export async function placeOf(...directories: readonly string[]): Promise<Place> {
  const paths = directories.map((directory) => `${directory}/${PLACE_FILE}`);
  const isCopy = (await Promise.all(paths.map(wasCopied))).includes(true);
  if (isCopy) mark('disk: copied-directory-noticed');
  return {
    isCopy,
    async settle() {
      for (const path of paths) await write(path);
    },
  };
}

async function wasCopied(path: string): Promise<boolean> {
  const said = await readFile(path, 'latin1').catch(() => '');
  // After a power cut it may hold anything.
  return /^\d+$/.test(said) && said !== (await createdAt(path));
}

/** Recreates the file at each start, so that tools such as rsync see it as changed and copy it. */
async function write(path: string): Promise<void> {
  try {
    await rm(path, { force: true });
    await writeFile(path, '');
    const created = await createdAt(path);
    await writeFile(path, created);
    // Some systems report the time of the last change as the creation time. Detection is turned off there.
    if ((await createdAt(path)) !== created) await writeFile(path, '');
  } catch {
    // Perhaps the disk is full. Without the file only the detection of copies is lost.
    await rm(path, { force: true }).catch(() => {});
  }
}

async function createdAt(path: string): Promise<string> {
  const { birthtimeNs } = await stat(path, { bigint: true });
  return birthtimeNs === 0n ? '' : String(birthtimeNs);
}
