/** Writes tarballs whose bytes depend only on the names and contents of their files, unlike those of `npm pack`. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createSync } from 'tar';

/** npm gives this time to all files, because some tools take a time of 0 for a missing file. */
const MODIFIED = new Date('1985-10-26T08:15:00Z');

/** Writes a folder's files, except hidden ones, below the name `top`. A file is executable if it begins with `#!`. */
export function writeTarball(tarball: string, folder: string, top: string): void {
  const paths = globSync('**', { cwd: folder }).filter((path) => statSync(join(folder, path)).isFile());
  createSync(
    {
      file: tarball,
      cwd: folder,
      prefix: top,
      portable: true,
      mtime: MODIFIED,
      gzip: { level: 9 },
      onWriteEntry(entry) {
        entry.mode = readFileSync(entry.absolute as string, 'latin1').startsWith('#!') ? 0o755 : 0o644;
      },
    },
    // tar reads a name that begins with @ as another archive.
    paths.sort().map((path) => `./${path}`),
  );
}
