/** Reads the folder of `config apply`, which holds `NAME.EXT` and `NAMESPACE/NAME.EXT`. */

import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { extname, join } from 'node:path';
import {
  type ConfigFormat,
  DEFAULT_NAMESPACE,
  decodeVerbatim,
  getFormatOfFile,
  isConfigName,
  isNamespace,
} from '@muster/contract';
import { Failure, refuseFile } from '../../process/failure.ts';

/** A server takes no larger request. */
export const APPLY_BYTES_MAX = 32 * 1024 * 1024;
const ENTRIES_MAX = 50_000;

/** Hidden files, which include the `..data` of a mounted ConfigMap, and what editors and file managers leave behind. */
const LITTER = /^[.#]|~$|\.(bak|old|orig|rej|save|swp|tmp)$|^(thumbs\.db|desktop\.ini)$/i;
const DOCUMENTATION = /^readme(\.|$)|\.md$/i;

/** One layer, as `configs.apply` of the SDK takes it. */
type FolderFile = {
  readonly name: string;
  readonly ns: string;
  readonly format: ConfigFormat;
  /** The file's content, with any byte order mark. */
  readonly text: string;
  /** The file's path, for messages. It begins with the folder as that was given. */
  readonly file: string;
};

export type ConfigFolder = {
  /** They are sorted by their paths, and there may be none. */
  readonly files: readonly FolderFile[];
  /** The paths of the files that were left out because they have no extension. */
  readonly skipped: readonly string[];
};

/**
 * Follows symbolic links. The files at the top belong to `ns`, and unless that is the default namespace there must be no others.
 * Throws a `Failure` that lists all that is wrong, except for mistakes in the texts, which the server finds.
 * What `includes` leaves out is not read, and is never a problem.
 */
export async function readConfigFolder(
  folder: string,
  ns = DEFAULT_NAMESPACE,
  includes: Walk['includes'] = () => true,
): Promise<ConfigFolder> {
  const walk: Walk = { folder, includes, paths: [], problems: [], entries: 0, bytes: 0 };
  await collectPaths(walk, [], []).catch((error) => {
    throw error instanceof Failure
      ? error
      : new Failure(`cannot read the folder ${folder}: ${error.message}`);
  });

  const { problems } = walk;
  const layers = new Map<string, FolderFile>();
  const skipped: string[] = [];
  for (const path of walk.paths) {
    const file = join(folder, ...path);
    if (extname(file) === '') {
      skipped.push(file);
      continue;
    }

    try {
      const layer = nameLayer(path, ns);
      const key = `${layer.ns}/${layer.name}`;
      const twin = layers.get(key);
      if (twin)
        throw new Error(`${twin.file} is ${layer.name} in the namespace ${layer.ns} too: keep only one`);

      const text = decodeVerbatim(await readFile(file));
      layers.set(key, { ...layer, format: getFormatOfFile(file), text, file });
    } catch (error) {
      problems.push(`${file}: ${(error as Error).message}`);
    }
  }

  if (problems.length > 0) throw refuseFile(folder, problems);
  return { files: [...layers.values()], skipped };
}

type Walk = {
  readonly folder: string;
  /** Tells whether a file or a folder counts. */
  readonly includes: (path: readonly string[], isFolder: boolean) => boolean;
  /** The files found so far, each as the segments of its path below `folder`. */
  readonly paths: (readonly string[])[];
  readonly problems: string[];
  /** The number of files and folders seen so far. */
  entries: number;
  /** The size of the files in `paths` that have an extension. */
  bytes: number;
};

/** `parents` are the real paths of the folders above `path`, by which a loop of links is found. */
async function collectPaths(walk: Walk, path: readonly string[], parents: readonly string[]): Promise<void> {
  const folder = join(walk.folder, ...path);
  const real = await realpath(folder);
  if (parents.includes(real)) {
    walk.problems.push(`${folder}: this link leads to a folder that contains it`);
    return;
  }

  const names = (await readdir(folder)).filter((name) => !LITTER.test(name) && !DOCUMENTATION.test(name));
  for (const name of names.sort()) {
    const entry = await stat(join(folder, name)).catch(() => undefined);
    if (!walk.includes([...path, name], entry?.isDirectory() ?? false)) continue;

    if (entry?.isDirectory()) {
      await collectPaths(walk, [...path, name], [...parents, real]);
    } else if (entry?.isFile()) {
      walk.paths.push([...path, name]);
      if (extname(name) !== '') walk.bytes += entry.size;
    } else {
      walk.problems.push(`${join(folder, name)}: expected a file, a folder, or a link to one`);
    }

    walk.entries++;
    if (walk.entries > ENTRIES_MAX || walk.bytes > APPLY_BYTES_MAX)
      throw refuseFile(walk.folder, [`it has more than ${ENTRIES_MAX} files or 32 MiB: apply it in parts`]);
  }
}

/** The first folder of a path is a namespace, and further folders are part of the name. Throws if either is invalid. */
function nameLayer(path: readonly string[], topNs: string): Pick<FolderFile, 'name' | 'ns'> {
  const isAtTop = path.length === 1;
  if (!isAtTop && topNs !== DEFAULT_NAMESPACE)
    throw new Error(
      `its folder names a namespace, while the command is for ${topNs}: apply only that namespace's folder, or add --namespace ${DEFAULT_NAMESPACE}`,
    );

  const [ns = '', ...segments] = isAtTop ? [topNs, ...path] : path;
  if (!isNamespace(ns)) throw new Error('expected a folder that is named as a namespace, such as prod');

  const fileName = segments.join('/');
  const name = fileName.slice(0, -extname(fileName).length);
  if (!isConfigName(name)) throw new Error('expected a name such as orders.yaml, without @ or spaces');
  return { name, ns };
}
