/** Finds every secret in the store: the texts of configurations, and the headers of health checks. */
import { toSpan, utf8Text } from '@muster/base';
import { CONFIG_RECORDS_PREFIX, KvError, unless } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { CHECK_SECRETS_PREFIX } from '@muster/services';
import { findKeyId } from '@muster/store-access/keyring';
import { listChunks } from '../store/chunks.ts';
import { describeLayer } from '../store/layer-id.ts';
import { cut, type OwnStore } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { type LayerVersion, toTextsPrefix } from '../store/records.ts';
import { decodeHistory } from '../store/settle.ts';

/** One key of the store that holds a secret, or a chunk of one. */
export type StoredSecret = {
  readonly kv: KeyValue;
  /** Names the secret for people. */
  readonly name: string;
  /** The key that has encrypted it. It is absent for clear text. */
  readonly keyId: string | undefined;
  /** What its encryption is bound to. */
  readonly context: string;
  /** Where it lies once it is encrypted. */
  readonly encryptedKey: Uint8Array;
};

/** One call reads this many small keys, or this many texts. */
const PER_CALL = { keys: 500, texts: 10 };

/** Lists the versions of secrets in all histories and in the changes that are under way. The table must be current. */
export async function listSecretVersions({ store, table }: StoreParts): Promise<LayerVersion[]> {
  const isSecret = ({ secret }: LayerVersion) => secret === true;
  // These come first, because they move into the histories.
  const versions = [...table.listPending().flatMap(({ layers }) => layers), ...table.records.listUnsettled()];
  const found = versions.filter(isSecret);
  for await (const kvs of readPages(store, CONFIG_RECORDS_PREFIX))
    found.push(...decodeHistory(kvs).filter(isSecret));
  return found;
}

/** Yields the texts of these versions and all headers, some at a time. */
export async function* readSecrets(
  store: OwnStore,
  versions: readonly LayerVersion[],
): AsyncGenerator<StoredSecret[]> {
  const byText = new Map(versions.flatMap((version) => (version.textId ? [[version.textId, version]] : [])));
  for (const some of cut([...byText], PER_CALL.texts)) {
    const results = await store.readAll(some.map(([textId]) => toSpan(toTextsPrefix(textId))));
    yield some.flatMap(([, version], at) => describeText(version, results[at] ?? []));
  }
  for await (const kvs of readPages(store, CHECK_SECRETS_PREFIX)) yield kvs.map(describeHeaders);
}

function describeText(version: LayerVersion, kvs: readonly KeyValue[]): StoredSecret[] {
  const name = describeLayer(version);
  return listChunks(version, kvs).map(({ kv, isEncrypted, context, encryptedKey }) => {
    return { kv, name, keyId: isEncrypted ? findKeyId(kv.value) : undefined, context, encryptedKey };
  });
}

function describeHeaders(kv: KeyValue): StoredSecret {
  const context = utf8Text(kv.key);
  const name = `the check of ${context.slice(CHECK_SECRETS_PREFIX.length)}`;
  return { kv, name, keyId: findKeyId(kv.value), context, encryptedKey: kv.key };
}

function refuse(prefix: string): never {
  throw new KvError('NOT_CAPABLE', {
    detail: `the --token-user of this gateway needs readwrite on ${prefix}`,
  });
}

/** The pages may be of different revisions. */
async function* readPages(store: OwnStore, prefix: string): AsyncGenerator<readonly KeyValue[]> {
  for (let span = toSpan(prefix); ;) {
    const { kvs, more } =
      (await unless('NOT_CAPABLE', store.range({ ...span, limit: PER_CALL.keys, uncounted: true }))) ??
      refuse(prefix);
    yield kvs;

    const last = kvs.at(-1);
    if (!more || !last) return;
    span = { ...span, key: Buffer.concat([last.key, Uint8Array.of(0)]) };
    await store.pause();
  }
}
