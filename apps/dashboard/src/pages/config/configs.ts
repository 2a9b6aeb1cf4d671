/** Reads configurations, and describes the transaction that `musterd ctl config` would send for a change. */
import {
  type Config,
  type ConfigChange,
  type ConfigEntry,
  type ConfigKeyReader as ConfigReader,
  type CopiedVersion as ConfigVersion,
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  isConfigName,
  planConfigWrite,
  readConfig,
} from '@muster/contract';
import type { ApiRequest } from '@muster/sdk/admin';
import { getErrorCode } from '../../api/errors.ts';
import type { KeyRange } from '../../api/key-ranges.ts';
import { may } from '../../api/permissions.ts';
import { type KeyEntry, rawMember } from '../../api/raw-names.ts';
import { listFolder, type Read, readAtOnce, readKey } from '../../store/reads.ts';

/** A configuration takes up to two entries of a listing: its key, and the prefix of its versions. */
const PAGE_ENTRIES = 50;

/** Whether the user has this access to the value and to its versions. */
export const mayUse = (access: 'read' | 'write', name: string): boolean =>
  may(access, { key: configKey(name) }) && may(access, { prefix: configVersionsPrefix(name) });

const configEntry = ({ key, value, modRevision }: KeyEntry): ConfigEntry => ({
  key,
  text: value,
  modRevision,
});

/** A user who may read only the value gets no versions. */
export async function loadConfig(name: string, signal: AbortSignal): Promise<Config> {
  if (!mayUse('read', name)) {
    const { value: text, modRevision = 0 } = (await readKey(configKey(name), signal)) ?? {};
    return { name, text, modRevision, versions: [], unkept: [] };
  }
  const reader: ConfigReader = {
    async read(key, prefix) {
      const [current = [], versions = []] = await readAtOnce([{ key }, { prefix }], signal);
      return [current.map(configEntry)[0], versions.map(configEntry)];
    },
    async readAt(key, revision) {
      try {
        const entry = await readKey(key, signal, revision);
        return entry && configEntry(entry);
      } catch (error) {
        if (getErrorCode(error) !== 'COMPACTED') throw error;
        return undefined;
      }
    },
  };
  return readConfig(reader, name);
}

export function writeRequest({ found, epoch }: Read<Config>, change: ConfigChange): ApiRequest | Error {
  const write = planConfigWrite(found, change, new Date().toISOString());
  if (!write) return new Error('This is the current value, so there is nothing to save.');
  const body = {
    if: [{ key: configKey(found.name), modRevision: found.modRevision }],
    then: [
      ...write.puts.map(({ key, text }) => ({ put: { key, ...rawMember('value', text) } })),
      ...write.deletes.map((key) => ({ delete: { key } })),
    ],
  };
  return { method: 'POST', path: '/v1/txn', headers: { 'x-store-epoch': epoch }, body };
}

export type Summary = {
  readonly name: string;
  /** `direct` means that the key was written since its last stored version, and `hidden` that those may not be read. */
  readonly state: 'versioned' | 'direct' | 'deleted' | 'hidden';
  readonly last: ConfigVersion | undefined;
};

type Page = {
  readonly prefix: string;
  readonly ranges: readonly KeyRange[];
  readonly start: string | undefined;
};

/** Lists one page of names. Of the versions it reads only the keys, and the newest one. */
export async function listConfigs(page: Page, signal: AbortSignal) {
  const { children, next } = await listFolder({ ...page, delimiter: '@', limit: PAGE_ENTRIES }, signal);
  const named = children
    .map(({ key, entry }) => ({ name: key.slice(configKey('').length, entry ? undefined : -1), entry }))
    .filter(({ name }) => isConfigName(name) && name.isWellFormed());
  const names = [...new Set(named.map(({ name }) => name))].filter((name) => mayUse('read', name));
  const gets = names.flatMap((name) => [{ key: configKey(name) }, { prefix: configVersionsPrefix(name) }]);
  const found = await readAtOnce(
    gets.map((get) => ({ ...get, keysOnly: true })),
    signal,
  );
  const newest = names.flatMap((_, i) => findNewest(found[2 * i + 1] ?? []) ?? []);
  const records = (
    await readAtOnce(
      newest.map(({ key }) => ({ key })),
      signal,
    )
  ).flat();
  const summaries = named.flatMap(({ name, entry }): Summary[] => {
    if (!names.includes(name)) return entry ? [{ name, state: 'hidden', last: undefined }] : [];
    // A key that exists has a row of its own, perhaps on the previous page.
    if (!entry && found[2 * names.indexOf(name)]?.length) return [];
    const record = records.find(({ key }) => key.startsWith(configVersionsPrefix(name)));
    const last = record && decodeConfigVersion(record.key, record.value);
    const isVersioned = last && entry && record.modRevision >= entry.modRevision;
    return [{ name, state: entry ? (isVersioned ? 'versioned' : 'direct') : 'deleted', last }];
  });
  return { summaries, next };
}

function findNewest(entries: readonly KeyEntry[]): KeyEntry | undefined {
  const parseVersionNumber = ({ key }: KeyEntry) => Number(/@([1-9]\d{0,14})$/.exec(key)?.[1] ?? 0);
  return entries
    .filter((entry) => parseVersionNumber(entry) > 0)
    .sort((a, b) => parseVersionNumber(b) - parseVersionNumber(a))[0];
}
