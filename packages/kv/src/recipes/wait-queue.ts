/**
 * The queue that etcd's locks and elections are made of (docs/internals/etcd-behaviour.md#locks-and-elections): one
 * key per lease under a name, ordered by create revision; whoever is first holds. The server's Lock and Election calls, `musterd ctl`
 * and the election among the registry's servers all use it.
 */

import { LIMITS, Limiter } from '@muster/admission';
import {
  binaryString,
  type Clock,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  mark,
  prefixEnd,
  setRecent,
  sleep,
  TextMap,
  utf8,
} from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader, WithHeader } from '../api/call.ts';
import type { EtcdApi } from '../api/etcd-api.ts';
import type { Compare, EtcdTxnResult, KeyValue, RangeRequest, RequestOp, TxnRequest } from '../api/types.ts';
import { onAbort, throwIfAborted, uncancelable } from './abort.ts';
import { WatchReader } from './watch-reader.ts';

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

/** The calls that a queue makes. */
export type QueueStore = Pick<EtcdApi, 'txn' | 'watch' | 'leaseGrant' | 'leaseRevoke'>;

export type QueueEntry = {
  readonly prefix: Uint8Array;
  readonly key: Uint8Array;
  readonly lease: bigint;
  /** The lease was granted for this entry and goes with it. */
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
  readonly keyCalls: KeyCalls;
};

/** The fields needed to remove an entry from the queue. */
type Removable = Pick<QueueEntry, 'prefix' | 'key' | 'lease' | 'ownLease' | 'createRevision' | 'created'>;

/** The state shared by this process's running calls for one key, that is, for one lease and name. */
type KeyCalls = {
  readonly id: string;
  calls: number;
  /** The calls whose write has not been answered. They may lack the permission for it. */
  entering: number;
  /** The create revision of the entry, once one of the calls has reported it as held. */
  heldSince: number;
  /** An entry that an aborted call has left for the last remaining call to remove, with the aborted call's credentials. */
  left: { readonly entry: Removable; readonly options: EtcdCallOptions } | undefined;
  /** Further calls wait for this while the entry is being removed, or while only entering calls delay its removal. */
  closed: PromiseWithResolvers<void> | undefined;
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

/** A request for the key that is next ahead of the one that was created at `createRevision`. */
export function lastBefore(prefix: Uint8Array, createRevision: number): RangeRequest {
  return {
    ...firstUnder(prefix),
    maxCreateRevision: createRevision - 1,
    sortOrder: 'descend',
    keysOnly: true,
  };
}

function compareNumber(
  key: Uint8Array,
  target: 'create' | 'version',
  result: 'equal' | 'greater',
  number: number,
): Compare {
  return { key, target, result, operand: { kind: target, number } };
}

const createdAt = (key: Uint8Array, revision: number) => compareNumber(key, 'create', 'equal', revision);
const writtenOnce = (key: Uint8Array) => compareNumber(key, 'version', 'equal', 1);

/** A transaction that runs `op` only if `key` is still the one that was created at `revision`. */
export function ifCreatedAt(key: Uint8Array, revision: number, op: RequestOp): TxnRequest {
  return { compare: [createdAt(key, revision)], success: [op], failure: [] };
}

/** A nested transaction with one compare. */
function branchOn(compare: Compare, success: readonly RequestOp[], failure: readonly RequestOp[]): RequestOp {
  return { type: 'txn', txn: { compare: [compare], success, failure } };
}

const read = (range: RangeRequest): RequestOp => ({ type: 'range', range });

/** Reads `key` if it exists. Only otherwise does it run `first`, which has to scan the whole queue. */
function readOneOr(key: Uint8Array, first: RequestOp): RequestOp {
  return branchOn(compareNumber(key, 'create', 'greater', 0), [read({ key, keysOnly: true })], [first]);
}

function rangeOf(result: EtcdTxnResult, index: number): readonly KeyValue[] {
  const response = result.responses[index];
  if (response?.type === 'txn') return rangeOf(response.txn, 0);
  if (response?.type !== 'range')
    throw new KvError('INTERNAL', { detail: 'a txn answered another operation' });
  return response.range.kvs;
}

function reopen(keyCalls: KeyCalls): void {
  keyCalls.closed?.resolve();
  keyCalls.closed = undefined;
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
export class LockQueues {
  readonly #api: QueueStore;
  readonly #clock: Clock | undefined;
  readonly #leaving = new Limiter(LIMITS.lockCleanups);
  readonly #keyCalls = new TextMap<KeyCalls>();
  /** The newest key that this process wrote to each queue. It is the next key's likely predecessor. */
  readonly #last = new Map<string, Uint8Array>();
  /** The create revisions of the keys that this process last reported as held. They need no `adopt`. */
  readonly #held = new Map<string, number>();

  constructor(api: QueueStore, clock: Clock | undefined) {
    this.#api = api;
    this.#clock = clock;
  }

  /**
   * Adds an entry, or finds the lease's existing one. `hold`, `endCall` or `leave` must follow. The caller's signal does
   * not abort the write, because its outcome decides what has to be cleaned up.
   */
  async enter(request: QueueRequest, options: EtcdCallOptions): Promise<QueueEntry> {
    throwIfAborted(options.signal);
    const { name, lease } = request;
    const id = lease === 0n ? await this.grant(uncancelable(options)) : lease;
    const prefix = prefixOf(name);
    const key = concatBytes(prefix, utf8(id.toString(16)));
    const keyCalls = await this.#joinKey(key, options.signal);
    keyCalls.entering++;
    try {
      const entry = await this.#write(request, { id, prefix, key, keyCalls }, options);
      keyCalls.entering--;
      reopen(keyCalls);
      return entry;
    } catch (error) {
      keyCalls.entering--;
      await this.#leaveKey(keyCalls);
      throw error;
    }
  }

  async #write(
    { lease, value }: QueueRequest,
    { id, prefix, key, keyCalls }: { id: bigint; prefix: Uint8Array; key: Uint8Array; keyCalls: KeyCalls },
    options: EtcdCallOptions,
  ): Promise<QueueEntry> {
    const owner = read({ ...firstUnder(prefix), keysOnly: true });
    const last = this.#cameLast(prefix, key);
    const taken = { prefix, key, lease: id, ownLease: lease === 0n };
    const onLateApply = ({ succeeded, revision }: EtcdTxnResult): void => {
      if (succeeded) void this.#removeLate({ ...taken, createRevision: revision, created: true }, options);
    };
    let result: WithHeader<EtcdTxnResult>;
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
        { ...uncancelable(options), onLateApply },
      );
    } catch (error) {
      mark('kv: outcome-of-entering-a-queue-unknown');
      // The lease was granted for this call, so revoking it removes the key if the write did happen.
      if (lease === 0n) await this.#retry(options, (quiet) => this.#api.leaseRevoke({ id }, quiet));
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
      keyCalls,
    };
  }

  /** Records `key` as the queue's newest. Returns the previous newest key, if it is known and different. */
  #cameLast(prefix: Uint8Array, key: Uint8Array): Uint8Array | undefined {
    if (key.length > LAST_KEY_BYTES) return undefined;
    const name = binaryString(prefix);
    const last = this.#last.get(name);
    setRecent(this.#last, name, key, LAST_MAX);
    return last === undefined || equalBytes(last, key) ? undefined : last;
  }

  /** Removes a key whose write was applied although its call had failed. */
  async #removeLate(taken: Removable, options: EtcdCallOptions): Promise<void> {
    mark('kv: entry-in-a-queue-taken-unnoticed');
    await this.leave({ ...taken, keyCalls: await this.#joinKey(taken.key) }, options);
  }

  /**
   * Waits until the entry is first, and returns the header of the read that showed it. Rejects with SESSION_EXPIRED if
   * the key is gone, or with the signal's reason. It does not remove the key.
   */
  async waitUntilFirst(entry: QueueEntry, options: EtcdCallOptions): Promise<ResponseHeader> {
    if (entry.behind !== undefined) {
      await this.#deletionOf([entry.key, entry.behind], revisionOf(entry.header) + 1, options);
    }
    for (;;) {
      const result = await this.#untilAborted(this.#readPredecessor(entry, options), options.signal);
      const own = rangeOf(result, 0)[0];
      if (own?.createRevision !== entry.createRevision) {
        mark('kv: entry-in-a-queue-lost');
        throw new KvError('SESSION_EXPIRED');
      }
      const before = rangeOf(result, 1)[0];
      if (before === undefined) return result.header;
      await this.#deletionOf([entry.key, before.key], revisionOf(result.header) + 1, options);
    }
  }

  /**
   * Must precede `hold` for a key that the call did not create. The call that did may have been aborted at another member,
   * whose removal can come late. That removal spares a key that was written again, so this writes it, once. Rejects with
   * SESSION_EXPIRED if the removal came first.
   */
  async adopt({ key, createRevision, keyCalls }: QueueEntry, options: EtcdCallOptions): Promise<void> {
    if (this.#held.get(keyCalls.id) === createRevision) return;
    const rewrite: RequestOp = {
      type: 'put',
      put: { key, value: EMPTY_BYTES, ignoreValue: true, ignoreLease: true },
    };
    const once = branchOn(writtenOnce(key), [rewrite], []);
    const { succeeded } = await this.#api.txn(ifCreatedAt(key, createRevision, once), uncancelable(options));
    if (!succeeded) throw new KvError('SESSION_EXPIRED');
  }

  /** Ends a call that has acquired the lock or leadership. */
  hold(entry: QueueEntry): void {
    entry.keyCalls.heldSince = entry.createRevision;
    if (entry.key.length <= LAST_KEY_BYTES)
      setRecent(this.#held, entry.keyCalls.id, entry.createRevision, LAST_MAX);
    void this.endCall(entry);
  }

  /** Ends a call without asking for its key to be removed. */
  endCall({ keyCalls }: QueueEntry): Promise<void> {
    return this.#leaveKey(keyCalls);
  }

  /**
   * Ends an aborted call. The last call that uses the key removes it, unless one has reported it as held. This never
   * rejects: if the cluster stays unwritable or this member stops, the key goes when its lease ends.
   */
  leave(
    { keyCalls, ...taken }: Removable & { readonly keyCalls: KeyCalls },
    options: EtcdCallOptions,
  ): Promise<void> {
    const { left } = keyCalls;
    if (left?.entry.createRevision !== taken.createRevision || taken.created)
      keyCalls.left = { entry: taken, options };
    return this.#leaveKey(keyCalls);
  }

  /** Registers a call. It first waits for a removal in progress, so that the call does not adopt a doomed key. */
  async #joinKey(key: Uint8Array, signal?: AbortSignal): Promise<KeyCalls> {
    const id = binaryString(key);
    let keyCalls = this.#keyCalls.get(id);
    while (keyCalls?.closed !== undefined) {
      mark('kv: queue-entered-while-the-entry-is-removed');
      await this.#untilAborted(keyCalls.closed.promise, signal);
      keyCalls = this.#keyCalls.get(id);
    }
    if (keyCalls === undefined) {
      keyCalls = { id, calls: 0, entering: 0, heldSince: 0, left: undefined, closed: undefined };
      this.#keyCalls.set(id, keyCalls);
    }
    keyCalls.calls++;
    return keyCalls;
  }

  async #leaveKey(keyCalls: KeyCalls): Promise<void> {
    const { id, left, heldSince } = keyCalls;
    const calls = --keyCalls.calls;
    const isAbandoned = left !== undefined && left.entry.createRevision !== heldSince;
    // Otherwise a chain of overlapping calls that are all refused would keep the entry for ever.
    if (isAbandoned && calls === keyCalls.entering) keyCalls.closed ??= Promise.withResolvers();
    if (calls > 0) return;
    if (isAbandoned) await this.#remove(left.entry, left.options);
    this.#keyCalls.delete(id);
    reopen(keyCalls);
  }

  /**
   * Removes an entry. A key that predates the call or was adopted since stays if it is first by now, because a call through
   * another member may have reported it as held.
   */
  #remove(
    { key, prefix, createRevision, lease, ownLease, created }: Removable,
    options: EtcdCallOptions,
  ): Promise<void> {
    if (ownLease) return this.#retry(options, (quiet) => this.#api.leaseRevoke({ id: lease }, quiet));
    if (!created) mark('kv: entry-of-a-shared-lease-left');
    const remove: RequestOp = { type: 'deleteRange', deleteRange: { key } };
    const notOlder = compareNumber(prefix, 'create', 'greater', createRevision - 1);
    const unlessFirst = branchOn({ ...notOlder, rangeEnd: prefixEnd(prefix) }, [], [remove]);
    const unlessAdopted = branchOn(writtenOnce(key), [remove], []);
    return this.#retry(options, async (quiet) => {
      const ifThere = (op: RequestOp) => this.#api.txn(ifCreatedAt(key, createRevision, op), quiet);
      // A compare of a range costs a scan of the queue even in a branch that is not taken, so it is sent only if needed.
      if (created) {
        const [inner] = (await ifThere(unlessAdopted)).responses;
        if (inner?.type !== 'txn' || inner.txn.succeeded) return;
      }
      await ifThere(unlessFirst);
    });
  }

  /** A lease of a minute that nobody keeps alive. */
  async grant(options: EtcdCallOptions): Promise<bigint> {
    const { id } = await this.#api.leaseGrant({ id: 0n, ttlSeconds: OWN_LEASE_TTL_SECONDS }, options);
    return id;
  }

  #readPredecessor(
    { key, prefix, createRevision }: QueueEntry,
    options: EtcdCallOptions,
  ): Promise<WithHeader<EtcdTxnResult>> {
    return this.#api.txn(
      {
        compare: [],
        success: [read({ key, keysOnly: true }), read(lastBefore(prefix, createRevision))],
        failure: [],
      },
      // The read scans the whole queue, and its outcome matters only while the call waits.
      { ...uncancelable(options), ...(options.signal && { signal: options.signal }) },
    );
  }

  /**
   * Resolves when one of the keys is deleted, or when compaction may have hidden a deletion. The caller is charged for
   * the last key.
   */
  async #deletionOf(
    keys: readonly Uint8Array[],
    startRevision: number,
    options: EtcdCallOptions,
  ): Promise<void> {
    const watches = keys.map(
      (key) => new WatchReader(this.#api, { key, startRevision, filters: ['noput'] }, options),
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
    if (this.#clock !== undefined) await sleep(this.#clock, ms);
  }

  /** Repeats a call that removes an entry until it succeeds or its time is up. Without a clock, only the pauses count. */
  async #retry(options: EtcdCallOptions, call: (quiet: EtcdCallOptions) => Promise<unknown>): Promise<void> {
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

/** Cleanup runs with the server's own permissions, since the user may have lost theirs by now. */
function housekeeping(options: EtcdCallOptions): EtcdCallOptions {
  return { ...uncancelable(options), internal: true };
}
