/**
 * Elects one server for work that must not be done twice. It is etcd's election, so it works on any etcd cluster, and
 * `musterd ctl elect --listen NAME` shows who leads. Renewals take no revision.
 */
import { onAbort, prefixEnd, sleep, utf8 } from '@muster/base';
import { formatEpoch, ifLease } from '@muster/contract';
import type { Compare, KeyValue } from '@muster/kv';
import { LockQueues, type QueueEntry, type QueueStore } from '@muster/kv/wait-queue';
import type { ServerSession } from './session.ts';

/** After a crash of the elected server, its work pauses for this long. */
const TTL_SECONDS = 5;
const RENEW_MS = 1000;
const RESIGN_MS = 1000;

export type Candidate = {
  /** The election's name, which is the prefix of its keys. */
  readonly election: string;
  /** The name of this server, which is the value of its key. */
  readonly name: string;
  /** Called once the server stands for election. `signal` fires before `lease` is revoked. */
  enter(lease: bigint, signal: AbortSignal): void;
  /** Called every second with the keys of all candidates. */
  onRenewed?(candidates: readonly KeyValue[]): void;
  /**
   * Starts the work, which must stop when `signal` fires. The compares of `fence` hold until the term ends, so a write that
   * includes them fails for a deposed server. Returns a function that gives the latest revision that the work has seen.
   */
  start(fence: readonly Compare[], lease: bigint, signal: AbortSignal): () => number;
};

/** Stands for election once, and resolves when the candidacy or the term has ended. Rejects if it cannot enter. */
export async function campaign(
  session: ServerSession,
  candidate: Candidate,
  signal: AbortSignal,
): Promise<void> {
  const { api, clock } = session.context;
  const store: QueueStore = {
    txn: (request) => session.txn(request),
    watch: (request, sink, options) => api.watch(request, sink, options),
    leaseGrant: (request) => session.call((call) => api.leaseGrant(request, call)),
    leaseRevoke: (request) => session.call((call) => api.leaseRevoke(request, call), RESIGN_MS),
  };
  const queue = new LockQueues(store, clock);
  const { id: lease } = await store.leaseGrant({ id: 0n, ttlSeconds: TTL_SECONDS });
  const ended = new AbortController();
  const off = onAbort(signal, () => ended.abort());
  try {
    const entry = await queue.enter(
      { name: utf8(candidate.election), value: utf8(candidate.name), lease },
      {},
    );
    candidate.enter(lease, ended.signal);
    let getRevision = () => 0;
    void renew(session, entry, candidate, () => getRevision(), ended.signal).then(() => ended.abort());
    while (!ended.signal.aborted) {
      try {
        await queue.waitUntilFirst(entry, { ...(await session.watchOptions()), signal: ended.signal });
        break;
      } catch {
        // The server keeps its place in the queue as long as its lease lasts, and `renew` reports the problem.
        await sleep(clock, RENEW_MS, ended.signal);
      }
    }
    if (!ended.signal.aborted)
      getRevision = candidate.start([ifLease(entry.key, lease)], lease, ended.signal);
    await new Promise<void>((resolve) => onAbort(ended.signal, () => resolve()));
  } finally {
    off();
    ended.abort();
    // Revoking the lease lets another server take over at once. If that fails, the lease expires.
    await store.leaseRevoke({ id: lease }).catch(() => {});
  }
}

/**
 * Renews the entry's lease, and resolves when the entry is gone or the signal fires. It keeps trying during an outage, because the
 * store extends all leases afterwards.
 */
async function renew(
  session: ServerSession,
  { prefix, lease, header: entered }: QueueEntry,
  candidate: Candidate,
  getRevision: () => number,
  signal: AbortSignal,
): Promise<void> {
  const { api, clock } = session.context;
  const request = { key: prefix, rangeEnd: prefixEnd(prefix) };
  for (await sleep(clock, RENEW_MS, signal); !signal.aborted; await sleep(clock, RENEW_MS, signal)) {
    try {
      const { ttlSeconds } = await session.call((call) => api.leaseKeepAlive({ id: lease }, call));
      if (ttlSeconds <= 0) return;
      const least = getRevision();
      const { header, kvs } = await session.range(request);
      // A restored store may have the key, but lack changes that this server has seen since.
      const isRestored = formatEpoch(header) !== formatEpoch(entered) || (header.revision ?? 0) < least;
      if (isRestored || !kvs.some((kv) => kv.lease === lease)) return;
      candidate.onRenewed?.(kvs);
      // A key without a lease, such as a copy by `make-mirror`, belongs to no server and would block the election for ever.
      for (const { key } of kvs.filter((kv) => kv.lease === 0n))
        await session.call((call) => api.deleteRange({ key }, call));
    } catch (error) {
      session.failed('this server cannot renew its lease in an election', error);
    }
  }
}
