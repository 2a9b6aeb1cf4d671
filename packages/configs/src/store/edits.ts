/** Turns the texts and versions that a client names into edits of layers. */
import {
  type ConfigFile,
  type ConfigFormat,
  DEFAULT_NAMESPACE,
  decodeVerbatim,
  EncodingError,
  KvError,
  type ConfigMistake as Mistake,
} from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { ConfigTextError, hideNames } from '../values/syntax/mistake.ts';
import type { ConfigWorker } from '../worker/config-worker.ts';
import { getVersion, noSuchLayer, omitUndefined, requireValid } from './history.ts';
import { describeLayer, type LayerId, toLayerId, toLayerKey } from './layer-id.ts';
import { cut } from './own-store.ts';
import type { StoreParts } from './parts.ts';
import type { LayerVersion } from './records.ts';
import type { ConfigText, Texts } from './texts.ts';

/** A text that has a value. */
export type Content = ConfigText & {
  readonly format: ConfigFormat;
  readonly hash: string;
  readonly sourceHash: string;
};

/** What a client wants a layer to be. */
export type Edit = LayerId & {
  /** It is absent for a deletion. */
  readonly content?: Content | undefined;
  /** Makes the name a secret. `false` makes it public, if all layers of the secret are deleted. */
  readonly secret?: boolean | undefined;
  /** The client has not named the layer. It is written again as it is, because its name becomes a secret. */
  readonly follows?: true | undefined;
  /** The version that a rollback writes again. */
  readonly restores?: LayerVersion | undefined;
  /** The deletion also drops the layer's history. */
  readonly purges?: true | undefined;
  /** The edit comes from `apply`. */
  readonly applied?: true | undefined;
};

/** A message names this many mistakes, and counts the rest. */
const NAMED_MAX = 10;
/** This many files go to the worker together, so that it need not wait for each. */
const PARSED_AT_ONCE = 8;

export const getLayerOfFile = ({ name, ns = DEFAULT_NAMESPACE, lane }: ConfigFile): LayerId =>
  toLayerId({ name, ns, lane });

/** Reads all files. Rejects with BAD_REQUEST, which has the `mistakes` of all of them. */
export async function parseFiles(
  files: readonly ConfigFile[],
  { table, worker }: Pick<StoreParts, 'table' | 'worker'>,
  call: EtcdCallOptions,
): Promise<Edit[]> {
  const isSecret = ({ name, secret }: ConfigFile): boolean =>
    secret === true || table.isSecret(name) || table.isDeletedSecret(name);
  const hasSecrets = files.some(isSecret);
  // A new file beside secrets may become one without saying so.
  const mayBeSecret = (file: ConfigFile): boolean =>
    isSecret(file) || (hasSecrets && file.secret === undefined && !table.isConfig(file.name));

  const edits: Edit[] = [];
  const mistakes: Mistake[] = [];
  const origins = new Map<string, ConfigFile>();
  const read = async (file: ConfigFile): Promise<Edit> => {
    const id = getLayerOfFile(file);
    const first = origins.get(toLayerKey(id));
    if (first)
      throw new ConfigTextError(`${first.file ?? 'another file'} is the same layer: keep one of them`);

    origins.set(toLayerKey(id), file);
    const content = await parseFile(file, worker, call).catch((error) => {
      throw mayBeSecret(file) ? hideNames(error) : error;
    });
    return { ...id, content, secret: file.secret };
  };

  for (const some of cut(files, PARSED_AT_ONCE))
    for (const [at, result] of (await Promise.allSettled(some.map(read))).entries()) {
      if (result.status === 'fulfilled') edits.push(result.value);
      else mistakes.push(toMistake(some[at] as ConfigFile, result.reason));
    }

  if (mistakes.length === 0) return edits;
  throw new KvError('BAD_REQUEST', {
    detail: listSome(mistakes.map(describeMistake), '; '),
    extra: { mistakes },
  });
}

async function parseFile(
  { format, text, textBase64 }: ConfigFile,
  worker: ConfigWorker,
  call: EtcdCallOptions,
): Promise<Content> {
  const getBytes = () => (text === undefined ? Buffer.from(textBase64 ?? '', 'base64') : Buffer.from(text));
  if (format === 'binary') return worker.run(call, 'parseBinary', getBytes());

  const source = text ?? decodeVerbatim(getBytes());
  if (!source.isWellFormed())
    throw new ConfigTextError('the text has half of a surrogate pair, which UTF-8 cannot hold');

  const { json, ...hashes } = await worker.run(call, 'parse', format, source);
  // A text that is its own value is kept in memory once.
  return { format, source, json: json === source ? source : json, ...hashes };
}

/** Throws any error that is no mistake. A text that exceeds the worker's limits thus ends the request, which may have more of them. */
function toMistake(file: ConfigFile, error: unknown): Mistake {
  const place = { ...toLayerId(getLayerOfFile(file)), ...omitUndefined({ file: file.file }) };
  if (error instanceof KvError && error.code === 'UNPROCESSABLE')
    throw new KvError(error.code, { detail: describeMistake({ ...place, cause: `${error.detail}` }) });
  if (error instanceof EncodingError) return { ...place, cause: error.message };
  if (!(error instanceof ConfigTextError)) throw error;

  return { ...place, ...omitUndefined({ line: error.line }), cause: error.problem };
}

function describeMistake({ name = '', ns = DEFAULT_NAMESPACE, lane, file, line, cause }: Mistake): string {
  return `${file ?? describeLayer({ name, ns, lane })}: ${line === undefined ? '' : `line ${line}: `}${cause}`;
}

function listSome(items: readonly string[], separator: string): string {
  const more = items.length > NAMED_MAX ? [`and ${items.length - NAMED_MAX} more`] : [];
  return [...items.slice(0, NAMED_MAX), ...more].join(separator);
}

/** Returns a version's text, to write it again. */
export async function loadContent(texts: Texts, version: LayerVersion): Promise<Content | undefined> {
  const { format, hash, sourceHash } = version;
  return format && hash && sourceHash
    ? { ...(await texts.load(version)), format, hash, sourceHash }
    : undefined;
}

/** Chooses the version that a rollback returns to, or `undefined` if it undoes the layer's creation. Throws NOT_FOUND. */
export function findRollbackTarget(
  history: readonly LayerVersion[],
  id: LayerId,
  current: LayerVersion | undefined,
  number?: number,
): LayerVersion | undefined {
  if (number !== undefined) return requireValid(getVersion(history, id, number));
  if (!current) throw noSuchLayer(id);
  if (isCreation(history, current)) return undefined;

  const target = history.find(({ version }) => version === current.fallback);
  if (target) return target;
  const detail = `${describeLayer(id)} has no earlier version to return to from version ${current.version}`;
  throw new KvError('NOT_FOUND', { detail });
}

/** A rollback is no creation, so one rollback too many deletes nothing. */
function isCreation(history: readonly LayerVersion[], { before, deleted, restores }: LayerVersion): boolean {
  if (deleted || restores !== undefined) return false;
  return before === undefined || history.some((earlier) => earlier.version === before && earlier.deleted);
}
