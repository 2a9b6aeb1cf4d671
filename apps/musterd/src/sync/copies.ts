/** The imported instances of one origin, as the local registry has them. */
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { utf8 } from '@muster/base';
import type { Entry, RawValue, Txn } from '@muster/sdk';
import {
  decodeOverride,
  decodeStored,
  instanceOfKey,
  OVERRIDE_SUFFIX,
  type StoredInstance,
  servicesPrefix,
  wantsCalls,
} from '@muster/services';
import type { SourceInstance } from './sources/source.ts';

const ID_CHARS_MAX = 128;
/** Stores allow 128 comparisons and 1.5 MiB in a transaction unless they are told otherwise. A write takes two comparisons. */
export const TXN = { writes: 60, chars: 128 * 1024 };

export type OriginId = { readonly ns: string; readonly name: string };
export type CopyWrite = Required<Pick<Txn, 'if' | 'then'>>;

const toBytes = (value: RawValue) => (typeof value === 'string' ? utf8(value) : value);

export class Copies {
  /** The keys of the instances that have this origin. */
  readonly own = new Set<string>();
  readonly #origin: OriginId;
  readonly #suffix: string;
  /** All keys that the importer could want, whoever has written them, and their overrides. */
  readonly #entries = new Map<string, Entry<RawValue>>();

  constructor(origin: OriginId) {
    this.#origin = origin;
    this.#suffix = `@${origin.name}`;
  }

  /** An id ends with the origin, so that equal ids from several places stay apart. A hash stands for what does not fit. */
  toKey({ service, id }: Pick<SourceInstance, 'service' | 'id'>): string {
    const room = ID_CHARS_MAX - this.#suffix.length;
    const short =
      id.length <= room
        ? id
        : id.slice(0, room - 16) + createHash('sha256').update(id).digest('hex').slice(0, 16);
    return servicesPrefix(this.#origin.ns, service) + short + this.#suffix;
  }

  /** Learns of any key of the namespace, or of its deletion. Returns the key of the copy that this concerns, if any. */
  update(key: string, entry: Entry<RawValue> | undefined): string | undefined {
    const instanceKey = key.endsWith(OVERRIDE_SUFFIX) ? key.slice(0, -OVERRIDE_SUFFIX.length) : key;
    if (!instanceKey.endsWith(this.#suffix)) return undefined;
    if (entry) this.#entries.set(key, entry);
    else this.#entries.delete(key);
    const isOwn =
      entry &&
      key === instanceKey &&
      !entry.leaseId &&
      decodeStored(toBytes(entry.value))?.origin === this.#origin.name;
    if (isOwn) this.own.add(key);
    else this.own.delete(key);
    return instanceKey;
  }

  /** Yields the copies as their source has described them. */
  *list(): Generator<SourceInstance> {
    for (const key of this.own) {
      const name = instanceOfKey(key);
      const stored = decodeStored(toBytes(this.#entries.get(key)?.value ?? ''));
      if (!name || !stored) continue;
      const { permanent, origin, cluster, registeredAt, loginId, override, ...fields } = stored;
      yield { service: name.service, id: name.id.slice(0, -this.#suffix.length), ...fields };
    }
  }

  /** Whether somebody else has registered this key. */
  isTaken(key: string): boolean {
    return this.#entries.has(key) && !this.own.has(key);
  }

  /** Returns what stores a document with the operator's override, unless that would change nothing. */
  planPut(key: string, wanted: StoredInstance): CopyWrite | undefined {
    const [entry, override] = [key, key + OVERRIDE_SUFFIX].map((entryKey) => this.#entries.get(entryKey));
    const before = entry && decodeStored(toBytes(entry.value));
    const value = JSON.stringify({
      ...wanted,
      registeredAt: before?.registeredAt ?? new Date().toISOString(),
      loginId: before?.loginId,
      override: override && decodeOverride(toBytes(override.value)),
    });
    if (entry?.value === value || (before && isDeepStrictEqual(before, decodeStored(utf8(value)))))
      return undefined;
    return { if: [key, key + OVERRIDE_SUFFIX].map(this.#compare), then: [{ put: { key, value } }] };
  }

  planDelete(key: string): CopyWrite | undefined {
    return this.own.has(key) ? { if: [this.#compare(key)], then: [{ delete: { key } }] } : undefined;
  }

  /** A full registry cannot store that an instance wants no more calls, but it can delete the copy. */
  planDeleteIfLeaving(key: string, wanted: StoredInstance): CopyWrite | undefined {
    const before = decodeStored(toBytes(this.#entries.get(key)?.value ?? ''));
    return before && wantsCalls(before) && !wantsCalls(wanted) ? this.planDelete(key) : undefined;
  }

  readonly #compare = (key: string) => ({ key, modRevision: this.#entries.get(key)?.modRevision ?? 0 });
}

export const joinWrites = (writes: readonly CopyWrite[]): CopyWrite => ({
  if: writes.flatMap((write) => write.if),
  then: writes.flatMap((write) => write.then),
});
