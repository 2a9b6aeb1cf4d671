/** Reads and writes a configuration key and its stored versions. */

import { prefixEnd } from '@muster/base';
import {
  CONFIG_VERSIONS_CHARS_MAX,
  CONFIG_VERSIONS_MAX,
  type ConfigVersion,
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  encodeConfigVersion,
  ifModRevision,
  KvError,
} from '@muster/contract';
import type { EtcdApi, KeyValue, RequestOp } from '@muster/kv';
import type { Call } from '../../parser/command.ts';
import { Failure } from '../../process/failure.ts';
import { bytesOf, textOf } from '../../process/raw-text.ts';

/** The most versions that one write adopts from other writers, or deletes. A transaction allows 128 operations. */
const TAKEN_IN_MAX = 20;
const FORGOTTEN_MAX = 50;
/** Adopted versions fill a write only up to this size, which is well below a member's default limit. */
const WRITE_BYTES_MAX = 1024 * 1024;
/** A write is retried if another writer got in first. */
const WRITE_TRIES = 10;

type Store = { readonly api: EtcdApi; readonly options: Awaited<ReturnType<Call['connect']>>['options'] };

export type Config = {
  readonly name: string;
  readonly current: KeyValue | undefined;
  readonly text: string | undefined;
  /** Oldest first. */
  readonly versions: readonly ConfigVersion[];
  /** The versions written without `musterctl`, which so far exist only in the store's revision history. */
  readonly unkept: readonly ConfigVersion[];
};

export async function readConfig(call: Call, name: string): Promise<Config> {
  const { api, options } = await call.connect();
  const key = bytesOf(configKey(name));
  const prefix = bytesOf(configVersionsPrefix(name));
  const { responses } = await api.txn(
    {
      compare: [],
      success: [
        { type: 'range', range: { key } },
        { type: 'range', range: { key: prefix, rangeEnd: prefixEnd(prefix) } },
      ],
      failure: [],
    },
    options(call.signal),
  );
  const [found, records] = responses.map((one) => (one.type === 'range' ? one.range.kvs : []));
  const current = found?.[0];
  const kept = (records ?? [])
    .flatMap((kv) => {
      const version = decodeConfigVersion(textOf(kv.key), textOf(kv.value));
      return version ? [{ version, modRevision: kv.modRevision }] : [];
    })
    .sort((a, b) => a.version.number - b.version.number);
  const last = kept.at(-1);
  const since = { revision: last?.modRevision ?? 0, text: last?.version.text };
  const texts = current ? await textsSince({ api, options }, call, current, since) : [];
  const unkept = texts.map((text, i) => ({ number: (last?.version.number ?? 0) + 1 + i, text }));
  const versions = [...kept.map(({ version }) => version), ...unkept];
  return { name, current, text: current && textOf(current.value), versions, unkept };
}

/** Returns the uncompacted values written since the last stored version, oldest first. */
async function textsSince(
  { api, options }: Store,
  call: Call,
  current: KeyValue,
  since: { readonly revision: number; readonly text: string | undefined },
): Promise<readonly string[]> {
  const texts: string[] = [];
  let kv: KeyValue | undefined = current;
  while (kv && kv.modRevision > since.revision && texts.length < TAKEN_IN_MAX) {
    const text = textOf(kv.value);
    if (text !== texts[0]) texts.unshift(text);
    const revision: number = kv.modRevision - 1;
    kv = undefined;
    try {
      if (revision > 0) [kv] = (await api.range({ key: current.key, revision }, options(call.signal))).kvs;
    } catch (error) {
      if (KvError.from(error).code !== 'COMPACTED') throw error;
    }
  }
  return texts[0] === since.text ? texts.slice(1) : texts;
}

export type Change = {
  readonly text: string;
  readonly by: string;
  readonly note: string;
  readonly restores?: number;
};

/** Writes the change that `choose` returns as a new version. Returns `undefined` if the value stays the same. */
export async function writeConfig(
  call: Call,
  name: string,
  choose: (config: Config) => Change | Promise<Change>,
): Promise<ConfigVersion | undefined> {
  const { api, options } = await call.connect();
  const key = bytesOf(configKey(name));
  for (let attempt = 0; attempt < WRITE_TRIES; attempt++) {
    const config = await readConfig(call, name);
    const { text, by, note, restores } = await choose(config);
    if (text === config.text && config.unkept.length === 0) return undefined;
    const number = (config.versions.at(-1)?.number ?? 0) + 1;
    const at = new Date().toISOString();
    const said = { ...(note !== '' && { note }), ...(restores !== undefined && { restores }) };
    const written: ConfigVersion = { number, text, by, at, ...said };
    const isSame = text === config.text;
    const adopted = fitting(config.unkept, WRITE_BYTES_MAX - 2 * sizeOf(written));
    const added = isSame ? adopted : [...adopted, written];
    const { succeeded } = await api.txn(
      {
        compare: [ifModRevision(key, config.current?.modRevision)],
        success: [
          // Put even an unchanged value: later outside writes are recognised by a revision above the last version's.
          { type: 'put', put: { key, value: bytesOf(text) } },
          ...added.map((version) => putVersion(name, version)),
          ...forgotten(config, added),
        ],
        failure: [],
      },
      options(call.signal),
    );
    if (!succeeded) continue;
    const left = config.unkept
      .filter((version) => !adopted.includes(version))
      .map((version) => version.number);
    if (left.length > 0)
      call.io.err(`warning: too large to keep in the history: version ${left.join(', ')}\n`);
    return isSame ? undefined : written;
  }
  throw new Failure(`${configKey(name)} changes too often: tried ${WRITE_TRIES} times`);
}

const sizeOf = (version: ConfigVersion): number => Buffer.byteLength(encodeConfigVersion(version));

/** Returns the versions that fit into `room` bytes, preferring the newest. */
function fitting(versions: readonly ConfigVersion[], room: number): readonly ConfigVersion[] {
  const kept: ConfigVersion[] = [];
  let left = room;
  for (const version of [...versions].reverse()) {
    const bytes = sizeOf(version);
    if (bytes > left) continue;
    left -= bytes;
    kept.unshift(version);
  }
  return kept;
}

const versionKey = (name: string, number: number) => bytesOf(`${configVersionsPrefix(name)}${number}`);

function putVersion(name: string, version: ConfigVersion): RequestOp {
  return {
    type: 'put',
    put: { key: versionKey(name, version.number), value: bytesOf(encodeConfigVersion(version)) },
  };
}

/** Returns deletions for the oldest versions, to make room for `added`. */
function forgotten(
  { name, versions, unkept }: Config,
  added: readonly ConfigVersion[],
): readonly RequestOp[] {
  const kept = versions.slice(0, versions.length - unkept.length);
  const charsOf = (some: readonly ConfigVersion[]) => some.reduce((sum, { text }) => sum + text.length, 0);
  let chars = charsOf(added);
  let room = CONFIG_VERSIONS_MAX - added.length;
  const newestGone = kept.findLastIndex(
    ({ text }) => --room < 0 || (chars += text.length) > CONFIG_VERSIONS_CHARS_MAX,
  );
  return kept
    .slice(0, newestGone + 1)
    .slice(0, FORGOTTEN_MAX)
    .map(({ number }) => ({ type: 'deleteRange', deleteRange: { key: versionKey(name, number) } }));
}
