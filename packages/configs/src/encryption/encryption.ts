/**
 * Brings all stored secrets under the newest key. The elected server takes a key into use when every server has it, and encrypts
 * with it whatever has another key or none. Each write compares what it has read, so the work can be interrupted and repeated.
 */
import { equalBytes, sleep, toSpan } from '@muster/base';
import { ifModRevision, KvError, type SecretsKeys, unless } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Encrypt, KeyInUse, SecretKeys, ServerKeys } from '@muster/registry';
import { CHECK_SECRETS_PREFIX } from '@muster/services';
import { showsDigests } from '../store/digests.ts';
import { omitUndefined } from '../store/history.ts';
import { describeLayer } from '../store/layer-id.ts';
import { pack, type Unit } from '../store/own-store.ts';
import type { StoreParts } from '../store/parts.ts';
import { remove } from '../store/records.ts';
import { cleanEarlierRecords } from './earlier-records.ts';
import { listSecretVersions, readSecrets, type StoredSecret } from './stored-secrets.ts';

const PERIOD_MS = 2000;
/** Without a cause, a server looks this rarely. It then finds a write that has taken longer than a whole change of keys. */
const IDLE_MS = 600_000;
/** A report names this many secrets of each key. */
const NAMED_MAX = 10;

export class Encryption {
  readonly #parts: StoreParts;
  readonly #keys: SecretKeys;
  #describing: Promise<SecretsKeys> | undefined;

  constructor(parts: StoreParts, keys: SecretKeys) {
    this.#parts = parts;
    this.#keys = keys;
  }

  /** Works until the signal fires. A gateway makes itself known to the other servers when it is asked whether it `isElected`. */
  async run(isElected: () => boolean, signal: AbortSignal): Promise<void> {
    const { store, table } = this.#parts;
    const { clock, session } = store;
    let hasSecrets = false;
    let finished = { situation: '', atMs: 0 };

    await session.repeat('the stored secrets are not all encrypted with the newest key', signal, async () => {
      await sleep(clock, PERIOD_MS, signal);
      if (signal.aborted) return;

      hasSecrets ||= table.records.hasHadSecret;
      const situation = `${hasSecrets} ${hasSecrets && isElected()} ${this.#keys.keyring.ids}`;
      if (situation === finished.situation && clock.nowMs() - finished.atMs < IDLE_MS) return;

      hasSecrets ||= (await unless('NOT_CAPABLE', this.#findOtherSecrets())) ?? false;
      if (!hasSecrets || (await this.#advance(isElected()))) finished = { situation, atMs: clock.nowMs() };
    });
  }

  /** Tells which keys the servers have, and which the stored secrets need. Calls that overlap share one answer. */
  async describe(call: EtcdCallOptions): Promise<SecretsKeys> {
    await this.#parts.access.checkAllValues(call);
    this.#describing ??= this.#describe().finally(() => (this.#describing = undefined));
    return this.#describing;
  }

  async #describe(): Promise<SecretsKeys> {
    const [{ id: inUse }, servers] = await Promise.all([this.#keys.readInUse(), this.#keys.survey()]);
    const stored = Array.from(await this.#groupByKey(), ([key, names]) => ({
      ...(key !== undefined && { key }),
      count: names.size,
      names: [...names].slice(0, NAMED_MAX),
    }));
    const describeServer = ({ server, keys, problem }: ServerKeys) => ({
      server,
      ...omitUndefined({ keys: keys && [...keys], problem }),
    });
    return { ...omitUndefined({ inUse }), servers: servers.map(describeServer), stored };
  }

  /** The table does not show the headers of checks. */
  async #findOtherSecrets(): Promise<boolean> {
    if (!this.#keys.mayEncrypt) return false;
    if ((await this.#keys.readInUse()).id !== undefined) return true;
    const request = { ...toSpan(CHECK_SECRETS_PREFIX), keysOnly: true, limit: 1, uncounted: true };
    return (await this.#parts.store.range(request)).kvs.length > 0;
  }

  /** Resolves with whether nothing is left to do. Rejects with what an operator has to mend. */
  async #advance(isElected: boolean): Promise<boolean> {
    const { keyring } = this.#keys;
    const inUse = await this.#keys.readInUse();
    if (!isElected) {
      this.#requireKey(inUse);
      return true;
    }

    if (inUse.id === undefined || inUse.id !== keyring.newest) await this.#adoptNewest(inUse);
    return this.#encryptAll();
  }

  #requireKey({ id }: KeyInUse): void {
    if (id !== undefined && !this.#keys.keyring.has(id))
      throw new KvError('NOT_CAPABLE', { detail: this.#keys.describeMissing(id) });
  }

  /** Servers that all have a wrong key must not begin to use it, or neither file would open everything. */
  async #adoptNewest(inUse: KeyInUse): Promise<void> {
    const isLost = inUse.id !== undefined && !this.#keys.keyring.has(inUse.id);
    if (isLost && (await this.#groupByKey()).has(inUse.id)) this.#requireKey(inUse);

    await this.#keys.adopt(await this.#keys.agreeOnNewest(), inUse);
  }

  /** Resolves with true if it has found nothing to do. */
  async #encryptAll(): Promise<boolean> {
    const { store, table } = this.#parts;
    const { id } = await this.#keys.readInUse();
    const encrypt = await this.#keys.getEncrypt();
    await table.sync();
    const versions = await listSecretVersions(this.#parts);

    await cleanEarlierRecords(this.#parts, versions);

    let isFinished = !versions.some(showsDigests);
    for await (const secrets of readSecrets(store, versions)) {
      const due = secrets.filter(({ keyId }) => keyId !== id);
      for (const unit of pack(due.flatMap((secret) => this.#planEncryption(secret, encrypt)))) {
        isFinished = false;
        await store.txn(unit);
      }
    }
    return isFinished;
  }

  /** What cannot be decrypted stays as it is, and `describe` reports it. */
  #planEncryption({ kv, keyId, context, encryptedKey }: StoredSecret, encrypt: Encrypt): Unit[] {
    const clear = keyId === undefined ? kv.value : this.#keys.keyring.decrypt(kv.value, context);
    if (!clear) return [];

    const put = { key: encryptedKey, value: encrypt(clear, context), lease: kv.lease };
    const former = equalBytes(kv.key, encryptedKey) ? [] : [remove({ key: kv.key })];
    return [{ ops: [{ type: 'put', put }, ...former], compare: [ifModRevision(kv.key, kv.modRevision)] }];
  }

  /** Resolves with the names of the stored secrets by the ids of their keys, and under `undefined` those that are not encrypted. */
  async #groupByKey(): Promise<Map<string | undefined, Set<string>>> {
    const { store, table } = this.#parts;
    await table.sync();
    const versions = await listSecretVersions(this.#parts);

    const groups = new Map<string | undefined, Set<string>>();
    const add = (keyId: string | undefined, name: string) =>
      groups.getOrInsertComputed(keyId, () => new Set()).add(name);
    for (const version of versions.filter(showsDigests)) add(undefined, describeLayer(version));
    for await (const secrets of readSecrets(store, versions))
      for (const { keyId, name } of secrets) add(keyId, name);
    return groups;
  }
}
