/** Reads the folder of `config apply`, which holds `NAME.EXT` and `NAMESPACE/NAME.EXT`, with or without the extension. */

import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { extname, join, parse } from 'node:path';
import {
  type ConfigFormat,
  DEFAULT_NAMESPACE,
  decodeVerbatim,
  getFormatOfContent,
  getFormatOfFile,
  isConfigName,
  isNamespace,
  toBase64,
} from '@muster/contract';
import { CommandFailure, refuseFile } from '../../process/failure.ts';

/** A server takes no larger request. */
export const APPLY_BYTES_MAX = 32 * 1024 * 1024;
const ENTRIES_MAX = 50_000;
const NO_FOLDER = 'it is a file: publish one with config set NAME --file';

/** Hidden files, which include the `..data` of a mounted ConfigMap, and what editors and file managers leave behind. */
const LITTER = /^[.#]|~$|\.(bak|old|orig|rej|save|swp|tmp)$|^(thumbs\.db|desktop\.ini)$/i;
/** git's mergetool puts these copies beside a file with a conflict. */
const MERGE_COPY = /_(BACKUP|BASE|LOCAL|REMOTE)_\d+(\.|$)/;
const DOCUMENTATION = /^readme(\.|$)|^(LICENSE|CODEOWNERS)(\.md)?$/i;
/** Keys and certificates come in sets with one stem, whose parts are added, removed and kept secret one by one. */
const KEY_OR_CERTIFICATE = /\.(cer|crl|crt|csr|der|jks|key|p12|pem|pfx|pub)$/i;
/** Such a file may be meant as a layer, or hold a developer's own passwords. */
const HIDDEN_ENV = /^\.env(\.|$)/i;

/** One layer, as `configs.apply` of the SDK takes it. */
type FolderFile = {
  readonly name: string;
  readonly ns: string;
  readonly format: ConfigFormat;
  /** The file's content, with any byte order mark, unless it is binary. */
  readonly text?: string;
  /** The content of a binary file. */
  readonly textBase64?: string;
  /** The file's path, for messages. It begins with the folder as that was given. */
  readonly file: string;
};

type FolderContents = {
  /** They are sorted by their paths, and there may be none. */
  readonly files: readonly FolderFile[];
  /** The paths of the files such as `.env`, which were left out because they are hidden. */
  readonly skipped: readonly string[];
};

/**
 * Follows symbolic links. The files at the top belong to `ns`, and unless that is the default namespace there must be no others.
 * Throws a `CommandFailure` that lists all that is wrong, except for mistakes in the texts, which the server finds.
 * What `includes` leaves out is not read, and is never a problem.
 */
export async function readConfigFolder(
  folder: string,
  ns = DEFAULT_NAMESPACE,
  includes: Walk['includes'] = () => true,
): Promise<FolderContents> {
  const walk: Walk = { folder, includes, entries: [], skipped: [], problems: [], count: 0 };
  await collectPaths(walk, [], []).catch((error) => {
    throw error instanceof CommandFailure
      ? error
      : new CommandFailure(
          `cannot read the folder ${folder}: ${error.code === 'ENOTDIR' ? NO_FOLDER : error.message}`,
        );
  });

  const { problems, skipped } = walk;
  const entries = nameEntries(walk.entries).filter(({ path }) => includes(path, false));
  if (entries.reduce((sum, { bytes = 0 }) => sum + bytes, 0) > APPLY_BYTES_MAX) throw refuseSize(folder);

  const layers = new Map<string, FolderFile>();
  for (const { path, file, bytes } of entries) {
    try {
      if (bytes === undefined) throw new Error('expected a file, a folder, or a link to one');

      const layer = nameLayer(path, ns);
      const key = `${layer.ns}/${layer.name}`;
      const twin = layers.get(key);
      if (twin)
        throw new Error(`${twin.file} is ${layer.name} in the namespace ${layer.ns} too: keep only one`);

      layers.set(key, { ...layer, ...(await readContent(file)), file });
    } catch (error) {
      problems.push(`${file}: ${(error as Error).message}`);
    }
  }

  if (problems.length > 0) throw refuseFile(folder, problems);
  return { files: [...layers.values()], skipped };
}

const refuseSize = (folder: string) =>
  refuseFile(folder, [`it has more than ${ENTRIES_MAX} files or 32 MiB: apply it in parts`]);

async function readContent(file: string): Promise<Pick<FolderFile, 'format' | 'text' | 'textBase64'>> {
  const bytes = await readFile(file);
  const format = getFormatOfContent(file, bytes);
  return format === 'binary'
    ? { format, textBase64: toBase64(bytes) }
    : { format, text: decodeVerbatim(bytes) };
}

/** Anything in the folder that is no folder. */
type Entry = {
  /** The segments of its path below the folder. */
  readonly path: readonly string[];
  /** Its path for messages and for reading. */
  readonly file: string;
  /** Its size. It is absent for what is no file, such as a broken link. */
  readonly bytes: number | undefined;
};

type Walk = {
  readonly folder: string;
  /** Tells whether a folder or a file counts. The path of a file ends as the name of its configuration does. */
  readonly includes: (path: readonly string[], isFolder: boolean) => boolean;
  readonly entries: Entry[];
  readonly skipped: string[];
  readonly problems: string[];
  /** The number of files and folders seen so far. */
  count: number;
};

const isMeantAsConfig = (name: string): boolean =>
  ![LITTER, MERGE_COPY, DOCUMENTATION].some((pattern) => pattern.test(name));

/** `parents` are the real paths of the folders above `path`, by which a loop of links is found. */
async function collectPaths(walk: Walk, path: readonly string[], parents: readonly string[]): Promise<void> {
  const folder = join(walk.folder, ...path);
  const real = await realpath(folder);
  if (parents.includes(real)) {
    walk.problems.push(`${folder}: this link leads to a folder that contains it`);
    return;
  }

  const names = (await readdir(folder)).sort();
  walk.skipped.push(...names.filter((name) => HIDDEN_ENV.test(name)).map((name) => join(folder, name)));
  for (const name of names.filter(isMeantAsConfig)) {
    if (++walk.count > ENTRIES_MAX) throw refuseSize(walk.folder);

    const file = join(folder, name);
    const entry = await stat(file).catch(() => undefined);
    if (!entry?.isDirectory())
      walk.entries.push({ path: [...path, name], file, bytes: entry?.isFile() ? entry.size : undefined });
    else if (walk.includes([...path, name], true))
      await collectPaths(walk, [...path, name], [...parents, real]);
  }
}

/**
 * Takes the extensions off the paths, apart from those of keys and certificates. Another file whose extension names no format keeps
 * it if that alone tells it from a neighbour, as `shop.md` beside `shop.yaml` does. All namespaces count, so that a file has the same name in each.
 */
function nameEntries(entries: readonly Entry[]): Entry[] {
  const toStem = ({ path, file }: Entry) =>
    KEY_OR_CERTIFICATE.test(file) ? path : [...path.slice(0, -1), parse(path.at(-1) as string).name];
  const toName = (entry: Entry) =>
    toStem(entry)
      .slice(entry.path.length > 1 ? 1 : 0)
      .join('/');
  const namesakes = Map.groupBy(entries, toName);

  return entries.map((entry) => {
    const differs = ({ file }: Entry) => extname(file).toLowerCase() !== extname(entry.file).toLowerCase();
    const keepsExtension =
      getFormatOfFile(entry.file) === 'text' && namesakes.get(toName(entry))?.some(differs);
    return keepsExtension ? entry : { ...entry, path: toStem(entry) };
  });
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

  const name = segments.join('/');
  if (!isConfigName(name)) throw new Error('expected a name such as orders.yaml, without @ or spaces');
  return { name, ns };
}
