/**
 * The queue that etcd's locks and elections are made of (docs/internals/etcd-behaviour.md#211-lock-and-election): one
 * key per lease under a name, ordered by create revision; whoever is first holds.
 */

import { LIMITS, Limiter } from '@muster/admission';
import {
  binaryString,
  type Clock,
  concatBytes,
  type Deferred,
  deferred,
  EMPTY_BYTES,
  equalBytes,
  mark,
  prefixEnd,
  TextMap,
  utf8,
} from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions, EtcdApi, ResponseHeader, WithHeader } from '../api/etcd-api.ts';
import type { Compare, KeyValue, RangeRequest, RequestOp, TxnResult } from '../api/types.ts';
import { onAbort, patiently, throwIfAborted } from './abort.ts';
import { KeyEvents } from './watch-reader.ts';

/** The TTL of the lease that is granted when the caller brings none. */
const OWN_LEASE_TTL_SECONDS = 60;
/** A removal is tried for this long, which also bounds how many can wait. */
const LEAVE_MS = 30_000;
/** The first and the longest pause between attempts. An overloaded member refuses without any delay. */
const LEAVE_PAUSE_MS = 100;
const LEAVE_PAUSE_MS_MAX = 3200;
/** Limits on each cache of keys: the number of entries, and the length of a key. */
const LAST_MAX = 1000;
const LAST_KEY_BYTES = 1024;

export type Place = {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The lease was granted for this place and goes with it. */
  readonly ownLease: boolean;
  /** The queue is ordered by this. */
  readonly createRevision: number;
  /** False if the lease already had a key in the queue. */
  readonly created: boolean;
  /** False if that key has another value than the request asks for. */
  readonly hasValue: boolean;
  /** Whether the key was first in the queue when the call entered it. */
  readonly first: boolean;
  /** A key known to have been ahead at that time, most likely directly ahead. */
  readonly behind: Uint8Array | undefined;
  readonly header: ResponseHeader;
  readonly standing: Standing;
};

/** The fields needed to remove a place from the queue. */
type Taken = Pick<Place, 'prefix' | 'key' | 'lease' | 'ownLease' | 'createRevision' | 'created'>;

/** The state shared by this process's running calls for one key, that is, for one lease and name. */
type Standing = {
  readonly id: string;
  calls: number;
  /** The calls whose write has not been answered. They may lack the right to it. */
  entering: number;
  /** The create revision of the place, once one of the calls has reported it as held. */
  heldSince: number;
  /** A place that an aborted call has left for the last remaining call to remove, with the aborted call's credentials. */
  left: { readonly place: Taken; readonly options: CallOptions } | undefined;
  /** Further calls wait for this while the place is being removed, or while only entering calls delay its removal. */
  closed: Deferred<void> | undefined;
};

export type QueueRequest = {
  readonly name: Uint8Array;
  readonly lease: bigint;
  /** Without a value, a new key is empty and an existing one keeps its value. */
  readonly value?: Uint8Array;
};

export function prefixOf(name: Uint8Array): Uint8Array {
  return concatBytes(name, SLASH);
}
const SLASH = utf8('/');

/** A request for the oldest key under a prefix. */
export function firstUnder(prefix: Uint8Array): RangeRequest {
  return { key: prefix, rangeEnd: prefixEnd(prefix), sortTarget: 'create', sortOrder: 'ascend', limit: 1 };
}

export const createdAt = (key: Uint8Array, revision: number): Compare => ({
  key,
  target: 'create',
  result: 'equal',
  operand: { kind: 'create', number: revision },
});

const writtenOnce = (key: Uint8Array): Compare => ({
  key,
  target: 'version',
  result: 'equal',
  operand: { kind: 'version', number: 1 },
});

const read = (range: RangeRequest): RequestOp => ({ type: 'range', range });

/** Reads `key` if it exists. Only otherwise does it run `first`, which has to scan the whole queue. */
function readOneOr(key: Uint8Array, first: RequestOp): RequestOp {
  const isThere: Compare = {
    key,
    target: 'create',
    result: 'greater',
    operand: { kind: 'create', number: 0 },
  };
  return {
    type: 'txn',
    txn: { compare: [isThere], success: [read({ key, keysOnly: true })], failure: [first] },
  };
}

function rangeOf(result: TxnResult, index: number): readonly KeyValue[] {
  const response = result.responses[index];
  if (response?.type === 'txn') return rangeOf(response.txn, 0);
  if (response?.type !== 'range')
    throw new KvError('INTERNAL', { detail: 'a txn answered another operation' });
  return response.range.kvs;
}

function reopen(standing: Standing): void {
  standing.closed?.resolve();
  standing.closed = undefined;
}

function remember<T>(cache: Map<string, T>, name: string, value: T): void {
  cache.delete(name);
  cache.set(name, value);
  const [oldest] = cache.keys();
  if (cache.size > LAST_MAX) cache.delete(oldest as string);
}

export function revisionOf(header: ResponseHeader): number {
  if (header.revision === undefined)
    throw new KvError('INTERNAL', { detail: 'an answer without a revision' });
  return header.revision;
}

/**
 * Queues over any store. The queue itself lives in the store. This class tracks the running calls, so that an aborted
 * call does not remove a key that another call with the same lease, such as its own retry, still needs.
 */
export class Queue {
  readonly #api: EtcdApi;
  readonly #clock: Clock | undefined;
  readonly #leaving = new Limiter(LIMITS.lockCleanups);
  readonly #standings = new TextMap<Standing>();
  /** The newest key that this process wrote to each queue. It is the next key's likely predecessor. */
  readonly #last = new Map<string, Uint8Array>();
  /** The create revisions of the keys that this process last reported as held. They need no `adopt`. */
  readonly #held = new Map<string, number>();

  constructor(api: EtcdApi, clock: Clock | undefined) {
    this.#api = api;
    this.#clock = clock;
  }

  /**
   * Takes a place, or finds the lease's existing one. `hold`, `letBe` or `leave` must follow. The caller's signal does
   * not abort the write, because its outcome decides what has to be cleaned up.
   */
  async enter(request: QueueRequest, options: CallOptions): Promise<Place> {
    throwIfAborted(options.signal);
    const { name, lease } = request;
    const id = lease === 0n ? await this.grant(patiently(options)) : lease;
    const prefix = prefixOf(name);
    const key = concatBytes(prefix, utf8(id.toString(16)));
    const standing = await this.#join(key, options.signal);
    standing.entering++;
    try {
      const place = await this.#write(request, { id, prefix, key, standing }, options);
      standing.entering--;
      reopen(standing);
      return place;
    } catch (error) {
      standing.entering--;
      await this.#part(standing);
      throw error;
    }
  }

  async #write(
    { lease, value }: QueueRequest,
    { id, prefix, key, standing }: { id: bigint; prefix: Uint8Array; key: Uint8Array; standing: Standing },
    options: CallOptions,
  ): Promise<Place> {
    const owner = read({ ...firstUnder(prefix), keysOnly: true });
    const last = this.#cameLast(prefix, key);
    const taken = { prefix, key, lease: id, ownLease: lease === 0n };
    const tookPlace = ({ succeeded, revision }: TxnResult): void => {
      if (succeeded) void this.#takeBackLate({ ...taken, createRevision: revision, created: true }, options);
    };
    let result: WithHeader<TxnResult>;
    try {
      result = await this.#api.txn(
        {
          compare: [createdAt(key, 0)],
          success: [
            { type: 'put', put: { key, value: value ?? EMPTY_BYTES, lease: id } },
            last ? readOneOr(last, owner) : owner,
          ],
          failure: [read({ key }), owner],
        },
        { ...patiently(options), tookPlace },
      );
    } catch (error) {
      mark('kv: outcome-of-entering-a-queue-unknown');
      // The lease was granted for this call, so revoking it removes the key if the write did happen.
      if (lease === 0n) await this.#take(options, (quiet) => this.#api.leaseRevoke({ id }, quiet));
      throw error;
    }
    const own = result.succeeded ? undefined : rangeOf(result, 0)[0];
    const createRevision = own?.createRevision ?? revisionOf(result.header);
    const before = rangeOf(result, 1)[0];
    const isBehindLast = result.succeeded && last && before && equalBytes(before.key, last);
    return {
      ...taken,
      createRevision,
      created: result.succeeded,
      hasValue: own === undefined || value === undefined || equalBytes(own.value, value),
      first: before === undefined || before.createRevision === createRevision,
      behind: isBehindLast ? last : undefined,
      header: result.header,
      standing,
    };
  }

  /** Records `key` as the queue's newest. Returns the previous newest key, if it is known and different. */
  #cameLast(prefix: Uint8Array, key: Uint8Array): Uint8Array | undefined {
    if (key.length > LAST_KEY_BYTES) return undefined;
    const name = binaryString(prefix);
    const last = this.#last.get(name);
    remember(this.#last, name, key);
    return last === undefined || equalBytes(last, key) ? undefined : last;
  }

  /** Removes a key whose write was applied although its call had failed. */
  async #takeBackLate(taken: Taken, options: CallOptions): Promise<void> {
    mark('kv: place-in-a-queue-taken-unnoticed');
    await this.leave({ ...taken, standing: await this.#join(taken.key) }, options);
  }

  /**
   * Waits until the place is first, and returns the header of the read that showed it. Rejects with SESSION_EXPIRED if
   * the key is gone, or with the signal's reason. It does not remove the key.
   */
  async turn(place: Place, options: CallOptions): Promise<ResponseHeader> {
    if (place.behind !== undefined) {
      await this.#deletionOf([place.key, place.behind], revisionOf(place.header) + 1, options);
    }
    for (;;) {
      const result = await this.#untilAborted(this.#look(place, options), options.signal);
      const own = rangeOf(result, 0)[0];
      if (own?.createRevision !== place.createRevision) {
        mark('kv: place-in-a-queue-lost');
        throw new KvError('SESSION_EXPIRED');
      }
      const before = rangeOf(result, 1)[0];
      if (before === undefined) return result.header;
      await this.#deletionOf([place.key, before.key], revisionOf(result.header) + 1, options);
    }
  }

  /**
   * Must precede `hold` for a key that the call did not create. The call that did may have been aborted at another member,
   * whose removal can come late. That removal spares a key that was written again, so this writes it, once. Rejects with
   * SESSION_EXPIRED if the removal came first.
   */
  async adopt({ key, createRevision, standing }: Place, options: CallOptions): Promise<void> {
    if (this.#held.get(standing.id) === createRevision) return;
    const rewrite: RequestOp = {
      type: 'put',
      put: { key, value: EMPTY_BYTES, ignoreValue: true, ignoreLease: true },
    };
    const once: RequestOp = {
      type: 'txn',
      txn: { compare: [writtenOnce(key)], success: [rewrite], failure: [] },
    };
    const { succeeded } = await this.#api.txn(
      { compare: [createdAt(key, createRevision)], success: [once], failure: [] },
      patiently(options),
    );
    if (!succeeded) throw new KvError('SESSION_EXPIRED');
  }

  /** Ends a call that has acquired the lock or leadership. */
  hold(place: Place): void {
    place.standing.heldSince = place.createRevision;
    if (place.key.length <= LAST_KEY_BYTES) remember(this.#held, place.standing.id, place.createRevision);
    void this.letBe(place);
  }

  /** Ends a call without asking for its key to be removed. */
  letBe({ standing }: Place): Promise<void> {
    return this.#part(standing);
  }

  /**
   * Ends an aborted call. The last call that uses the key removes it, unless one has reported it as held. This never
   * rejects: if the cluster stays unwritable or this member stops, the key goes when its lease ends.
   */
  leave(
    { standing, ...taken }: Taken & { readonly standing: Standing },
    options: CallOptions,
  ): Promise<void> {
    const { left } = standing;
    if (left?.place.createRevision !== taken.createRevision || taken.created)
      standing.left = { place: taken, options };
    return this.#part(standing);
  }

  /** Registers a call. It first waits for a removal in progress, so that the call does not adopt a doomed key. */
  async #join(key: Uint8Array, signal?: AbortSignal): Promise<Standing> {
    const id = binaryString(key);
    let standing = this.#standings.get(id);
    while (standing?.closed !== undefined) {
      mark('kv: queue-entered-while-the-place-is-taken-back');
      await this.#untilAborted(standing.closed.promise, signal);
      standing = this.#standings.get(id);
    }
    if (standing === undefined) {
      standing = { id, calls: 0, entering: 0, heldSince: 0, left: undefined, closed: undefined };
      this.#standings.set(id, standing);
    }
    standing.calls++;
    return standing;
  }

  async #part(standing: Standing): Promise<void> {
    const { id, left, heldSince } = standing;
    const calls = --standing.calls;
    const isAbandoned = left !== undefined && left.place.createRevision !== heldSince;
    // Otherwise a chain of overlapping calls that are all refused would keep the place for ever.
    if (isAbandoned && calls === standing.entering) standing.closed ??= deferred();
    if (calls > 0) return;
    if (isAbandoned) await this.#remove(left.place, left.options);
    this.#standings.delete(id);
    reopen(standing);
  }

  /**
   * Removes a place. A key that predates the call or was adopted since stays if it is first by now, because a call through
   * another member may have reported it as held.
   */
  #remove(
    { key, prefix, createRevision, lease, ownLease, created }: Taken,
    options: CallOptions,
  ): Promise<void> {
    if (ownLease) return this.#take(options, (quiet) => this.#api.leaseRevoke({ id: lease }, quiet));
    if (!created) mark('kv: place-of-a-shared-lease-left');
    const remove: RequestOp = { type: 'deleteRange', deleteRange: { key } };
    const nobodyBefore: Compare = {
      key: prefix,
      rangeEnd: prefixEnd(prefix),
      target: 'create',
      result: 'greater',
      operand: { kind: 'create', number: createRevision - 1 },
    };
    const unlessFirst: RequestOp = {
      type: 'txn',
      txn: { compare: [nobodyBefore], success: [], failure: [remove] },
    };
    const unlessAdopted: RequestOp = {
      type: 'txn',
      txn: { compare: [writtenOnce(key)], success: [remove], failure: [] },
    };
    return this.#take(options, async (quiet) => {
      const ifThere = (op: RequestOp) =>
        this.#api.txn({ compare: [createdAt(key, createRevision)], success: [op], failure: [] }, quiet);
      // A compare of a range costs a scan of the queue even in a branch that is not taken, so it is sent only if needed.
      if (created) {
        const [inner] = (await ifThere(unlessAdopted)).responses;
        if (inner?.type !== 'txn' || inner.txn.succeeded) return;
      }
      await ifThere(unlessFirst);
    });
  }

  /** A lease of a minute that nobody keeps alive. */
  async grant(options: CallOptions): Promise<bigint> {
    const { id } = await this.#api.leaseGrant({ id: 0n, ttlSeconds: OWN_LEASE_TTL_SECONDS }, options);
    return id;
  }

  #look({ key, prefix, createRevision }: Place, options: CallOptions): Promise<WithHeader<TxnResult>> {
    const older: RangeRequest = {
      key: prefix,
      rangeEnd: prefixEnd(prefix),
      maxCreateRevision: createRevision - 1,
      sortTarget: 'create',
      sortOrder: 'descend',
      limit: 1,
    };
    return this.#api.txn(
      {
        compare: [],
        success: [read({ key, keysOnly: true }), read({ ...older, keysOnly: true })],
        failure: [],
      },
      // The read scans the whole queue, and its outcome matters only while the call waits.
      { ...patiently(options), ...(options.signal && { signal: options.signal }) },
    );
  }

  /**
   * Resolves when one of the keys is deleted, or when compaction may have hidden a deletion. The caller is charged for
   * the last key.
   */
  async #deletionOf(keys: readonly Uint8Array[], startRevision: number, options: CallOptions): Promise<void> {
    const watches = keys.map(
      (key) => new KeyEvents(this.#api, { key, startRevision, filters: ['noput'] }, options),
    );
    try {
      await Promise.race(watches.map((watch) => watch.next()));
    } finally {
      for (const watch of watches) watch.close();
    }
  }

  async #untilAborted<T>(call: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
    let stop = (): void => {};
    const aborted = new Promise<never>((_, reject) => {
      stop = onAbort(signal, reject);
    });
    try {
      return await Promise.race([call, aborted]);
    } finally {
      stop();
    }
  }

  async #pause(ms: number): Promise<void> {
    const clock = this.#clock;
    if (clock !== undefined) await new Promise<void>((resolve) => clock.schedule(ms, resolve));
  }

  /** Repeats a call that removes a place until it succeeds or its time is up. Without a clock, only the pauses count. */
  async #take(options: CallOptions, call: (quiet: CallOptions) => Promise<unknown>): Promise<void> {
    let pausedMs = 0;
    const nowMs = () => this.#clock?.nowMs() ?? pausedMs;
    const endMs = nowMs() + LEAVE_MS;
    const attempt = async () => nowMs() < endMs && call(housekeeping(options));
    for (let pauseMs = LEAVE_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LEAVE_PAUSE_MS_MAX)) {
      try {
        await this.#leaving.run(options.caller, attempt);
        return;
      } catch (error) {
        const { code, row } = KvError.from(error);
        if (!row.retryable || code === 'STOPPED') return;
        mark('kv: leaving-a-queue-tried-again');
        await this.#pause(pauseMs);
        pausedMs += pauseMs;
      }
    }
  }
}

/** Cleanup runs with the server's own rights, since the user may have lost the permission by now. */
function housekeeping(options: CallOptions): CallOptions {
  return { ...patiently(options), internal: true };
}
