import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { mark } from '@muster/base';

const MARKER_FILE = 'PLACE';

/** Tells whether a member's directories are the originals, or one of them is a copy. */
export interface CopyDetection {
  readonly isCopy: boolean;
  /** Accepts the directory as the original from now on. */
  settle(): Promise<void>;
  /** Makes all copies that exist now recognizable, even if they are put back over the original. It does nothing before `settle`. */
  renew(): Promise<void>;
}

/**
 * Detects a directory that was copied back from an earlier state, and so has forgotten later votes and entries. The
 * file `PLACE` holds its own creation time, which a copy cannot preserve. This misses snapshots of whole file systems
 * or machines, and file systems without creation times.
 */
export async function detectCopy(...directories: readonly string[]): Promise<CopyDetection> {
  const paths = directories.map((directory) => `${directory}/${MARKER_FILE}`);
  const isCopy = (await Promise.all(paths.map(wasCopied))).includes(true);
  if (isCopy) mark('disk: copied-directory-noticed');
  let isSettled = false;
  let renewing: Promise<void> | undefined;
  const renewAll = async () => {
    for (const path of paths) {
      // A copy that was put back while the member runs must be noticed at the next start.
      if (isSettled && !(await wasCopied(path).catch(() => true))) await write(path).catch(() => {});
    }
  };
  return {
    isCopy,
    async settle() {
      // Perhaps the disk is full. Without the file only the detection of copies is lost.
      for (const path of paths) await write(path).catch(() => rm(path, { force: true }).catch(() => {}));
      isSettled = true;
    },
    renew: () => (renewing ??= renewAll().finally(() => (renewing = undefined))),
  };
}

async function wasCopied(path: string): Promise<boolean> {
  const said = await readFile(path, 'latin1').catch(() => '');
  // After a power cut it may hold anything.
  return /^\d+$/.test(said) && said !== (await createdAt(path));
}

/**
 * Replaces the file with a new one. An older copy then differs from it: `cp` writes the wrong time into it, and rsync
 * does not skip it. The file is never missing, because a copy without it would pass.
 */
async function write(path: string): Promise<void> {
  const temporary = `${path}.tmp`;
  await rm(temporary, { force: true });
  await writeFile(temporary, '');
  const created = await createdAt(temporary);
  await writeFile(temporary, created);
  await rename(temporary, path);
  // Some systems report the time of the last change as the creation time. Detection is turned off there.
  if ((await createdAt(path)) !== created) await writeFile(path, '');
}

async function createdAt(path: string): Promise<string> {
  const { birthtimeNs } = await stat(path, { bigint: true });
  return birthtimeNs === 0n ? '' : String(birthtimeNs);
}
