import { assert, EMPTY_BYTES, IntegerMap, keyAfter, mark, prefixEnd, type Steps } from '@muster/base';
import { idToHex, KvError } from '@muster/contract';
import type { Bounds, Engine } from '../storage/engine.ts';
import { PAIR_BYTES } from '../storage/read-memory.ts';
import {
  attachmentKey,
  decodeLease,
  encodeLease,
  ID_BYTES,
  idKey,
  idOfKey,
} from '../storage/state-records.ts';
import { weightOf } from '../storage/work-meter.ts';

/** etcd's upper bound of a time to live, in seconds. */
const MAX_LEASE_TTL_SECONDS = 9_000_000_000;

/** Attached keys that one step looks at. */
const STEP_KEYS = 256;
/** Leases that one step lists. */
const STEP_LEASES = 1024;
/** Roughly the memory of one lease id in a list and in the response. */
const LISTED_BYTES = 32;
/** The size of a lease is remembered if it has this many keys or their weight. Fewer are quickly counted again. */
const REMEMBERED_KEYS = 8;
/** Deleting a key costs at least as much as storing this many bytes of it again. */
const DELETION_BYTES_MIN = 160;

/** What a key counts towards the limit of delete-limit.ts. */
export function deletionBytesOf(key: Uint8Array): number {
  return Math.max(key.length, DELETION_BYTES_MIN);
}

export type LeaseRecord = {
  readonly id: bigint;
  /** The TTL that was granted. */
  readonly ttlSeconds: number;
  /** The TTL left at the last checkpoint. 0 means no checkpoint, so the full TTL applies. */
  readonly remainingTtlSeconds: number;
  /**
   * A random number that tells a lease whose id a client chose from earlier leases with that id. Absent means 0. A leader
   * names it in its decisions, because the log may already hold a revoke and a new grant that it has not applied.
   */
  readonly incarnation?: number;
};

export type LeaseCheckpoint = Omit<LeaseRecord, 'ttlSeconds'>;

/**
 * The granted leases and the keys attached to each. It has no clock: the leader decides when a lease expires. The
 * leases are in memory and in table `leases`; attachments are in table `leaseKeys` only, and read when asked for.
 */
export class LeaseTable {
  readonly #engine: Engine;
  readonly #leases = new IntegerMap<bigint, LeaseRecord>();
  /** Numbers the leases that were granted while a listing was under way, so that it can leave them out. */
  readonly #recent = new IntegerMap<bigint, number>();
  /** The results of `deletionBytes` for large leases, kept up to date. */
  readonly #sizes = new IntegerMap<bigint, number>();
  /** How many keys the leases have that were granted since the table was opened. A search for keys is far slower. */
  readonly #keyCounts = new IntegerMap<bigint, number>();
  #grants = 0;
  #listings = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
    for (const [key, record] of engine.iterate('leases')) {
      const id = BigInt.asIntN(64, idOfKey(key));
      this.#leases.set(id, { id, ...decodeLease(record) });
    }
  }

  get size(): number {
    return this.#leases.size;
  }

  get(id: bigint): LeaseRecord | undefined {
    return this.#leases.get(id);
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /**
   * Lists the leases loaded at startup by id, then the others in the order they were granted. Leases may be granted and
   * revoked during the iteration.
   */
  all(): Iterable<LeaseRecord> {
    return this.#leases.values();
  }

  /**
   * Lists the ids in the order of `all`. A lease that exists throughout is included. One that is granted between the
   * steps is not, so no id appears twice.
   */
  *idsInSteps(): Steps<bigint[]> {
    const grantsBefore = this.#grants;
    const ids: bigint[] = [];
    this.#listings++;
    try {
      for (const { id } of this.#leases.values()) {
        if (this.#grants > grantsBefore && (this.#recent.get(id) ?? 0) > grantsBefore) break;
        if (ids.push(id) % STEP_LEASES === 0) yield STEP_LEASES * LISTED_BYTES;
      }
      return ids;
    } finally {
      if (--this.#listings === 0) this.#recent.clear();
    }
  }

  /**
   * Lists the keys attached to a lease, ascending, in steps between which the state may change. A key that stays attached
   * throughout is included; one that is attached or detached meanwhile may or may not be. Each step yields the memory that it has added.
   */
  *keysInSteps(id: bigint): Steps<Uint8Array[]> {
    const keys: Uint8Array[] = [];
    for (let from: Uint8Array | undefined; ;) {
      const batch = this.keyBatch(id, STEP_KEYS, from);
      for (const key of batch.keys) keys.push(key);
      if (batch.next === undefined) return keys;
      from = batch.next;
      yield batch.keys.reduce((sum, key) => sum + PAIR_BYTES + key.length, 0);
    }
  }

  /** Returns the sum of `deletionBytesOf` over a lease's keys. The state must not change between the steps. */
  *deletionBytes(id: bigint): Steps<number> {
    const known = this.#sizes.get(id);
    if (known !== undefined) return known;
    let bytes = 0;
    for (let from: Uint8Array | undefined; ; yield) {
      const { keys, next } = this.keyBatch(id, from ? STEP_KEYS : REMEMBERED_KEYS, from);
      for (const key of keys) bytes += deletionBytesOf(key);
      if (next === undefined) {
        if (from !== undefined) this.#sizes.set(id, bytes);
        return bytes;
      }
      from = next;
    }
  }

  /**
   * Returns up to `weightMax` of a lease's keys, fewer if they are long, in ascending order from `start` on. If there
   * may be more, `next` is the start of the next batch. With `keyBytes`, longer keys may be cut: see `Bounds`.
   */
  keyBatch(
    id: bigint,
    weightMax: number,
    start?: Uint8Array,
    keyBytes?: number,
  ): { keys: Uint8Array[]; next?: Uint8Array } {
    const from = start === undefined ? idKey(id) : attachmentKey(id, start);
    const next = BigInt.asUintN(64, id) + 1n;
    const bounds = next > 0xffff_ffff_ffff_ffffn ? { from } : { from, to: idKey(next) };
    const keys: Uint8Array[] = [];
    let weight = 0;
    for (const [key] of this.#engine.iterate('leaseKeys', { ...bounds, ...cutTo(keyBytes) })) {
      // For a short key a copy is much cheaper than a view, which needs an ArrayBuffer.
      keys.push(key.slice(ID_BYTES));
      weight += weightOf(key.length);
      if (weight >= weightMax) return { keys, next: keyAfter(key.slice(ID_BYTES)) };
    }
    return { keys };
  }

  /**
   * Returns the keys of all leases in batches, between which the state may change. Longer keys are cut to `keyBytes`,
   * and those of one lease that are equal then may appear only once.
   */
  *attachedKeys(keyBytes: number): Generator<Uint8Array[]> {
    const cutBytes = ID_BYTES + keyBytes;
    for (let bounds: Bounds = {}; ;) {
      const keys: Uint8Array[] = [];
      let last: Uint8Array | undefined;
      let weight = 0;
      for (const [key] of this.#engine.iterate('leaseKeys', { ...bounds, keyBytes: cutBytes })) {
        keys.push(key.slice(ID_BYTES, cutBytes));
        weight += weightOf(key.length);
        if (weight < STEP_KEYS) continue;
        last = key.slice(0, cutBytes);
        break;
      }
      yield keys;
      if (last === undefined) return;
      const isCut = last.length === cutBytes;
      if (isCut && last.every((byte) => byte === 0xff)) return;
      bounds = { from: isCut ? prefixEnd(last) : keyAfter(last) };
    }
  }

  /** Throws etcd's error if the lease cannot be granted. The proposer must already have replaced id 0. */
  checkGrant(id: bigint, ttlSeconds: number): void {
    if (id === 0n) throw new KvError('LEASE_NOT_FOUND', { detail: 'lease id 0 cannot be granted' });
    if (ttlSeconds > MAX_LEASE_TTL_SECONDS) {
      const detail = `a TTL of ${ttlSeconds} s exceeds the maximum of ${MAX_LEASE_TTL_SECONDS} s`;
      throw new KvError('LEASE_TTL_TOO_LARGE', { detail });
    }
    if (this.#leases.has(id))
      throw new KvError('LEASE_EXISTS', { detail: `lease ${idToHex(id)} is already granted` });
  }

  checkExists(id: bigint, incarnation?: number): void {
    if (!this.#find(id, incarnation))
      throw new KvError('LEASE_NOT_FOUND', { detail: `there is no lease ${idToHex(id)}` });
  }

  #find(id: bigint, incarnation: number | undefined): LeaseRecord | undefined {
    const lease = this.#leases.get(id);
    return incarnation === undefined || incarnation === (lease?.incarnation ?? 0) ? lease : undefined;
  }

  /** Finds the leases that have keys, much faster than checking each. The state may change between steps. */
  *usedInSteps(): Steps<IntegerMap<bigint, true>> {
    const used = new IntegerMap<bigint, true>();
    for (let next = 0n; next <= 0xffff_ffff_ffff_ffffn; yield) {
      let count = 0;
      for (const [key] of this.#engine.iterate('leaseKeys', { from: idKey(next), ...cutTo(1) })) {
        const id = idOfKey(key);
        used.set(BigInt.asIntN(64, id), true);
        // The next step skips this lease's remaining keys.
        next = BigInt.asUintN(64, id) + 1n;
        count += weightOf(key.length);
        if (count >= STEP_KEYS) break;
      }
      if (count < STEP_KEYS) break;
    }
    return used;
  }

  /** Whether the lease exists and has no keys. */
  isUnused(id: bigint): boolean {
    if (!this.#leases.has(id)) return false;
    return (this.#keyCounts.get(id) ?? this.keyBatch(id, 1, undefined, 1).keys.length) === 0;
  }

  checkUnused(id: bigint): void {
    this.checkExists(id);
    if (!this.isUnused(id))
      throw new KvError('CONFLICT', { detail: `keys are attached to lease ${idToHex(id)}` });
  }

  grant(id: bigint, ttlSeconds: number, incarnation?: number): LeaseRecord {
    assert(!this.#leases.has(id), () => `lease ${id} granted twice`);
    this.#keyCounts.set(id, 0);
    if (this.#listings > 0) this.#recent.set(id, ++this.#grants);
    return this.#store({
      id,
      ttlSeconds,
      remainingTtlSeconds: 0,
      ...(incarnation !== undefined && { incarnation }),
    });
  }

  /** Checkpoints of unknown leases are ignored: a revoke may have overtaken them. */
  checkpoint({ id, remainingTtlSeconds, incarnation }: LeaseCheckpoint): void {
    const lease = this.#find(id, incarnation);
    if (lease)
      this.#store({ ...lease, remainingTtlSeconds: Math.min(remainingTtlSeconds, lease.ttlSeconds) });
    else mark('kv: checkpoint-of-a-lease-that-is-gone');
  }

  /** Forgets a lease whose keys are detached already. */
  remove(id: bigint): void {
    assert(this.#leases.delete(id), () => `lease ${id} removed, but there is none`);
    this.#recent.delete(id);
    this.#sizes.delete(id);
    this.#keyCounts.delete(id);
    this.#engine.delete('leases', idKey(id));
  }

  attach(id: bigint, key: Uint8Array): void {
    this.#engine.put('leaseKeys', attachmentKey(id, key), EMPTY_BYTES);
    this.#resize(id, key, 1);
  }

  detach(id: bigint, key: Uint8Array): void {
    this.#engine.delete('leaseKeys', attachmentKey(id, key));
    this.#resize(id, key, -1);
  }

  #resize(id: bigint, key: Uint8Array, by: 1 | -1): void {
    const count = this.#keyCounts.get(id);
    if (count !== undefined) this.#keyCounts.set(id, count + by);

    const bytes = this.#sizes.size === 0 ? undefined : this.#sizes.get(id);
    if (bytes !== undefined) this.#sizes.set(id, bytes + by * deletionBytesOf(key));
  }

  #store(lease: LeaseRecord): LeaseRecord {
    this.#engine.put('leases', idKey(lease.id), encodeLease(lease));
    this.#leases.set(lease.id, lease);
    return lease;
  }
}

const cutTo = (keyBytes: number | undefined): Bounds =>
  keyBytes === undefined ? {} : { keyBytes: ID_BYTES + keyBytes };
