/** The files of this repository. They are found without git, which an unpacked archive or a container may lack. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import ignore from 'ignore';

export const ROOT: string = fileURLToPath(new URL('../../..', import.meta.url));

export const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');

const ignored = ignore().add('.git').add(read('.gitignore'));

function filesBelow(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`;
    if (ignored.ignores(path)) return [];
    return entry.isDirectory() ? filesBelow(path) : [path];
  });
}

/** Every file that `.gitignore` does not exclude, by its path from the root. */
export const files: readonly string[] = filesBelow('').sort();
