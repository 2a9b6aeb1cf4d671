import { type Clock, mark } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '../api/call.ts';
import type { ConcurrencyApi, EtcdApi } from '../api/etcd-api.ts';
import type { RequestOp } from '../api/types.ts';
import { throwIfAborted } from './abort.ts';
import { LeaderObserver } from './leader-observer.ts';
import {
  firstUnder,
  ifCreatedAt,
  LockQueues,
  prefixOf,
  type QueueEntry,
  type QueueRequest,
} from './wait-queue.ts';

/**
 * etcd's lock and election services over any store (docs/internals/etcd-behaviour.md#locks-and-elections). They throw
 * the errors of the underlying calls, SESSION_EXPIRED and ELECTION_*; `grpcCodeOfRecipe` gives their gRPC code.
 *
 * Only `signal` aborts a call. The call removes its key and then rejects with the signal's reason if that is a
 * `KvError`, or else with CANCELED. With a `clock`, a disconnect is noticed even if it came while the thread was busy.
 *
 * A client that disconnects while the response is in flight still holds the lock. Its key goes when its lease ends, as
 * does a key that the member cannot remove because it is stopping or cannot write.
 */
export function createConcurrency(api: EtcdApi, clock?: Clock): ConcurrencyApi {
  const queue = new LockQueues(api, clock);
  const context = { api, queue, clock };
  return {
    async lock(request, options = {}) {
      const { entry, header } = await contend(context, request, options);
      return { header, key: entry.key };
    },
    async unlock({ key }, options = {}) {
      const { header } = await api.deleteRange({ key }, options);
      return { header };
    },
    async campaign(request, options = {}) {
      const { entry } = await contend(context, request, options);
      const { key, createRevision, lease, header } = entry;
      return { header, leader: { name: request.name, key, rev: createRevision, lease } };
    },
    async proclaim({ leader, value }, options = {}) {
      if (leader === undefined) throw new KvError('ELECTION_LEADER_MISSING');
      const lease = leader.lease === 0n ? await queue.grant(options) : leader.lease;
      const entry = { key: leader.key, createRevision: leader.rev, lease };
      return { header: await proclaim(api, entry, value, options) };
    },
    async leader({ name }, options = {}) {
      const { header, kvs } = await api.range(firstUnder(prefixOf(name)), options);
      const kv = kvs[0];
      if (kv === undefined) throw new KvError('ELECTION_NO_LEADER');
      return { header, kv };
    },
    async resign({ leader }, options = {}) {
      if (leader === undefined) throw new KvError('ELECTION_LEADER_MISSING');
      const remove: RequestOp = { type: 'deleteRange', deleteRange: { key: leader.key } };
      const { header } = await api.txn(ifCreatedAt(leader.key, leader.rev, remove), options);
      return { header };
    },
    observe: ({ name }, options = {}) => ({
      [Symbol.asyncIterator]: () => new LeaderObserver(api, prefixOf(name), options),
    }),
  };
}

const KEY_GONE: ReadonlySet<string> = new Set(['SESSION_EXPIRED', 'ELECTION_NOT_LEADER']);

/** What the calls of `lock` and `campaign` need, from entering the queue to holding or leaving it. */
type QueueContext = { readonly api: EtcdApi; readonly queue: LockQueues; readonly clock: Clock | undefined };

/**
 * Joins the queue and waits to be first. A retry finds the key of the call that it replaces, which another member may
 * be about to remove. It then joins again, at the end.
 */
async function contend(
  context: QueueContext,
  request: QueueRequest,
  given: EtcdCallOptions,
): Promise<{ readonly entry: QueueEntry; readonly header: ResponseHeader }> {
  const options = { ...given, login: { isProven: false } };
  let entry = await context.queue.enter(request, options);
  options.login.isProven = true;
  for (;;) {
    try {
      return { entry, header: await acquire(context, entry, request.value, options) };
    } catch (lost) {
      if (entry.created || !KEY_GONE.has(KvError.from(lost).code)) throw lost;
      entry = await context.queue.enter(request, options).catch((error) => {
        throw KvError.from(error).code === 'LEASE_NOT_FOUND' ? lost : error;
      });
    }
  }
}

/** Waits until the entry is first. If that fails for any reason, it leaves the queue. */
async function acquire(
  { api, queue, clock }: QueueContext,
  entry: QueueEntry,
  value: Uint8Array | undefined,
  options: EtcdCallOptions,
): Promise<ResponseHeader> {
  let waiting = !entry.first;
  try {
    throwIfAborted(options.signal);
    if (value && !entry.hasValue) await proclaim(api, entry, value, options);
    const header = waiting ? await queue.waitUntilFirst(entry, options) : entry.header;
    waiting = false;
    if (!entry.created && entry.hasValue) await queue.adopt(entry, options);
    await pollDisconnects(clock);
    throwIfAborted(options.signal);
    queue.hold(entry);
    return header;
  } catch (error) {
    mark('kv: wait-in-a-queue-given-up');
    // What the lease held before this call stays held.
    if (entry.created || waiting) await queue.leave(entry, options);
    else await queue.endCall(entry);
    throw error;
  }
}

/** Waits through a full iteration of the event loop, so that any disconnect that has already arrived is noticed. */
async function pollDisconnects(clock: Clock | undefined): Promise<void> {
  if (clock === undefined) return;
  await new Promise<void>((resolve) => clock.defer(() => clock.defer(resolve)));
}

async function proclaim(
  api: EtcdApi,
  { key, createRevision, lease }: Pick<QueueEntry, 'key' | 'createRevision' | 'lease'>,
  value: Uint8Array,
  options: EtcdCallOptions,
): Promise<ResponseHeader> {
  const put: RequestOp = { type: 'put', put: { key, value, lease } };
  const { header, succeeded } = await api.txn(ifCreatedAt(key, createRevision, put), options);
  if (!succeeded) throw new KvError('ELECTION_NOT_LEADER');
  return header;
}
