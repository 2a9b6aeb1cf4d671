/**
 * The keys of configurations that clients can see or need permissions for. `config/<name>` holds the promoted value of the default
 * namespace as JSON, as a copy of what the servers keep for themselves. Earlier releases also kept versions in `config/<name>@<number>`.
 */

import type { LaneScope } from './lane-scope.ts';
import { DEFAULT_NAMESPACE } from './resource-names.ts';

/** A name consists of segments separated by `/`, without `@` or white space. */
const NAME = /^[^/@\s]+(\/[^/@\s]+)*$/;

export type CopiedVersion = {
  readonly number: number;
  /** The JSON exactly as it was written. */
  readonly text: string;
  /** The author, if one was recorded. */
  readonly by?: string | undefined;
  /** An ISO 8601 timestamp. */
  readonly at?: string | undefined;
  readonly note?: string | undefined;
  /** For a rollback, the number of the version that it restored. */
  readonly restores?: number | undefined;
};

export function isConfigName(name: unknown): name is string {
  return typeof name === 'string' && NAME.test(name);
}

export const CONFIG_PREFIX = 'config/';
export const configKey = (name: string): string => CONFIG_PREFIX + name;
export const configVersionsPrefix = (name: string): string => `${configKey(name)}@`;

/** Only the servers and root read and write under this prefix, which has all layers, versions and secrets. */
export const CONFIG_STORE_PREFIX = '/muster-configs/';
/** The present state of each layer. */
export const CONFIG_HEADS_PREFIX = `${CONFIG_STORE_PREFIX}live/heads/`;
/** The records of versions, from which the registry derives its events. */
export const CONFIG_RECORDS_PREFIX = `${CONFIG_STORE_PREFIX}versions/`;
export const CONFIG_SECRETS_PREFIX = '/muster-secrets/configs/';

/**
 * Returns the key that stands for a layer in permissions: whoever may read it gets the value, and whoever may write it may
 * publish. For a lane, `ns` is the result of `toLaneNamespace`. With the beginning of a name, the result is the prefix of all such layers.
 */
export const toConfigLayerKey = (name: string, ns: string): string =>
  ns === DEFAULT_NAMESPACE ? configKey(name) : `${CONFIG_PREFIX}@${ns}/${name}`;

/** A client that may read this prefix gets a layer's history, its source, its readers and its rollouts. */
export const toConfigHistoryPrefix = (name: string, ns: string): string => `${toConfigLayerKey(name, ns)}@`;

/** The values of a secret's layer also need the permission to read this key. */
export const toConfigSecretKey = (name: string, ns: string): string =>
  `${CONFIG_SECRETS_PREFIX}${ns}/${name}`;

/** Takes a layer's stored head and its current version. Tells whether 1.0.0-rc.3 has made that of a plain key, and nobody has published the layer. */
export function isOnlyAdopted(
  current: { readonly revision?: unknown; readonly deleted?: unknown; readonly copied?: unknown } | undefined,
  head: { readonly hasCopies?: unknown } | undefined,
): boolean {
  return current?.revision !== undefined && !current.deleted && !current.copied && !head?.hasCopies;
}

/** Quotes a name for a shell, if it needs that. */
const toWord = (name: string): string =>
  /^[\w./-]+$/.test(name) ? name : `'${name.replaceAll("'", `'\\''`)}'`;

/**
 * Tells how the plain key `config/NAME` becomes a configuration. With `--format`, the pipe's line break stays in the text.
 * So a server of 1.0.0-rc.3, which has adopted the key's own text, also takes that as a change.
 */
export function describePublishing(name: string): string {
  const get = `musterd ctl get ${toWord(configKey(name))} --print-value-only`;
  return `publish it with: ${get} | musterd ctl config set ${toWord(name)} --namespace ${DEFAULT_NAMESPACE} --format json`;
}

/** Tells what to do in place of a write of a configuration's key. */
export function describeCopy(name: string): string {
  const commands = `musterd ctl config set ${toWord(name)}, or musterd ctl config delete ${toWord(name)}`;
  return `${name} is a configuration, and ${configKey(name)} is only its copy: use ${commands}`;
}

/** Returns `undefined` if the key or value is not in this format: any client may write there. */
export function decodeConfigVersion(key: string, value: string): CopiedVersion | undefined {
  const number = /@([1-9]\d{0,14})$/.exec(key)?.[1];
  if (number === undefined) return undefined;
  try {
    const { text, by, at, note, restores } = JSON.parse(value) as Record<string, unknown>;
    if (typeof text !== 'string') return undefined;
    const texts = Object.entries({ by, at, note }).filter(([, said]) => typeof said === 'string');
    const former = Number.isSafeInteger(restores) && { restores: restores as number };
    return { number: Number(number), text, ...Object.fromEntries(texts), ...former };
  } catch {
    return undefined;
  }
}

/** Names what one namespace, or one of its lanes, lays over the configuration `name`. */
export type LayerId = LaneScope & { readonly name: string };
