/**
 * How the versions of a configuration are read, written and rolled back (decision 0026). `musterd ctl config` and the
 * console both use this, each with its own client. Texts are those of `rawText`.
 */
import { utf8 } from '@muster/base';
import {
  CONFIG_VERSIONS_CHARS_MAX,
  CONFIG_VERSIONS_MAX,
  type ConfigVersion,
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  encodeConfigVersion,
} from './config-keys.ts';

/** The most versions that one write adopts from other writers, or deletes. A transaction allows 128 operations. */
const ADOPTED_MAX = 20;
const FORGOTTEN_MAX = 50;
/** Adopted versions fill a write only up to this size, which is well below a member's default limit. */
const WRITE_BYTES_MAX = 1024 * 1024;

export type ConfigEntry = { readonly key: string; readonly text: string; readonly modRevision: number };

export interface ConfigReader {
  /** Reads a key and the keys with a prefix, at one revision. */
  read(key: string, prefix: string): Promise<[ConfigEntry | undefined, readonly ConfigEntry[]]>;
  /** Resolves with `undefined` if the key did not exist at that revision, or the revision was compacted. */
  readAt(key: string, revision: number): Promise<ConfigEntry | undefined>;
}

export type Config = {
  readonly name: string;
  /** The current value, or `undefined` if the key does not exist. */
  readonly text: string | undefined;
  /** 0 if the key does not exist. */
  readonly modRevision: number;
  /** Oldest first. */
  readonly versions: readonly ConfigVersion[];
  /** The last of `versions`, which were written to the key directly and so far exist only in the store's history. */
  readonly unkept: readonly ConfigVersion[];
};

/** Rejects as `reader` does. */
export async function readConfig(reader: ConfigReader, name: string): Promise<Config> {
  const [current, records] = await reader.read(configKey(name), configVersionsPrefix(name));
  const kept = records
    .flatMap(({ key, text, modRevision }) => {
      const version = decodeConfigVersion(key, text);
      return version ? [{ version, modRevision }] : [];
    })
    .sort((a, b) => a.version.number - b.version.number);
  const last = kept.at(-1);
  const texts = await textsSince(reader, current, last?.modRevision ?? 0);
  if (texts[0] === last?.version.text) texts.shift();
  const unkept = texts.map((text, i) => ({ number: (last?.version.number ?? 0) + 1 + i, text }));
  const versions = [...kept.map(({ version }) => version), ...unkept];
  return { name, text: current?.text, modRevision: current?.modRevision ?? 0, versions, unkept };
}

/** Returns the uncompacted values written after `revision`, oldest first. */
async function textsSince(reader: ConfigReader, current: ConfigEntry | undefined, revision: number) {
  const texts: string[] = [];
  let entry = current;
  while (entry && entry.modRevision > revision && texts.length < ADOPTED_MAX) {
    if (entry.text !== texts[0]) texts.unshift(entry.text);
    entry = entry.modRevision > 1 ? await reader.readAt(entry.key, entry.modRevision - 1) : undefined;
  }
  return texts;
}

export type ConfigChange = {
  readonly text: string;
  readonly by: string;
  /** Empty if there is none. */
  readonly note: string;
  readonly restores?: number;
};

/** One transaction, which must run only if the configuration's key still has `Config.modRevision`. */
type ConfigWrite = {
  readonly puts: readonly { readonly key: string; readonly text: string }[];
  readonly deletes: readonly string[];
  /** The new version, or `undefined` if the value stays the same. */
  readonly written: ConfigVersion | undefined;
  /** The numbers of versions that others wrote, and that are too large to be kept by this write. */
  readonly tooLarge: readonly number[];
};

/** Plans the write of a new version at the ISO 8601 time `at`. Returns `undefined` if there is nothing to write. */
export function planConfigWrite(config: Config, change: ConfigChange, at: string): ConfigWrite | undefined {
  const { name, versions, unkept } = config;
  const { text, by, note, restores } = change;
  const isSame = text === config.text;
  if (isSame && unkept.length === 0) return undefined;
  const number = (versions.at(-1)?.number ?? 0) + 1;
  const said = { ...(note !== '' && { note }), ...(restores !== undefined && { restores }) };
  const written: ConfigVersion = { number, text, by, at, ...said };
  const adopted = fitting(unkept, WRITE_BYTES_MAX - 2 * measureVersion(written));
  const added = isSame ? adopted : [...adopted, written];
  const toKey = (version: ConfigVersion) => `${configVersionsPrefix(name)}${version.number}`;
  return {
    puts: [
      // Put even an unchanged value: later outside writes are recognised by a revision above the last version's.
      { key: configKey(name), text },
      ...added.map((version) => ({ key: toKey(version), text: encodeConfigVersion(version) })),
    ],
    deletes: forgotten(config, added).map(toKey),
    written: isSame ? undefined : written,
    tooLarge: unkept.filter((version) => !adopted.includes(version)).map((version) => version.number),
  };
}

const measureVersion = (version: ConfigVersion): number => utf8(encodeConfigVersion(version)).length;

/** Returns the versions that fit into `room` bytes, preferring the newest. */
function fitting(versions: readonly ConfigVersion[], room: number): readonly ConfigVersion[] {
  const kept: ConfigVersion[] = [];
  let left = room;
  for (const version of [...versions].reverse()) {
    const bytes = measureVersion(version);
    if (bytes > left) continue;
    left -= bytes;
    kept.unshift(version);
  }
  return kept;
}

/** Returns the oldest versions, which must go to make room for `added`. */
function forgotten({ versions, unkept }: Config, added: readonly ConfigVersion[]): readonly ConfigVersion[] {
  const kept = versions.slice(0, versions.length - unkept.length);
  let chars = added.reduce((sum, { text }) => sum + text.length, 0);
  let room = CONFIG_VERSIONS_MAX - added.length;
  const newestGone = kept.findLastIndex(({ text }) => {
    room--;
    chars += text.length;
    return room < 0 || chars > CONFIG_VERSIONS_CHARS_MAX;
  });
  return kept.slice(0, Math.min(newestGone + 1, FORGOTTEN_MAX));
}

/** The change that makes an earlier version the current one again. */
export function planRestore({ text, number }: ConfigVersion, by: string, note: string): ConfigChange {
  return { text, by, note: note || `as version ${number}`, restores: number };
}

/**
 * Finds the `target` of a rollback that names no version: the newest one before `from` that is JSON. A rollback counts
 * as the version that it restored, so that repeated rollbacks go further back. `notJson` lists the skipped numbers.
 */
export function findRollback({ text, versions }: Config): {
  readonly from: ConfigVersion | undefined;
  readonly target: ConfigVersion | undefined;
  readonly notJson: readonly number[];
} {
  let at = versions.length - 1;
  // Others may write the history. Going only backwards ends even if it has a loop.
  for (
    let version = versions[at];
    version?.restores !== undefined && version.restores < version.number;
    version = versions[at]
  )
    at = versions.findIndex(({ number }) => number === version?.restores);
  // If the key was deleted, the last version itself is a candidate.
  const before = versions.slice(0, text === undefined ? at + 1 : Math.max(at, 0)).reverse();
  const notJson: number[] = [];
  for (const version of before) {
    if (version.text === text) continue;
    if (whyNotJson(version.text) === undefined) return { from: versions[at], target: version, notJson };
    notJson.push(version.number);
  }
  return { from: versions[at], target: undefined, notJson };
}

/** Returns the runtime's message if `text` is not JSON. */
export function whyNotJson(text: string): string | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
