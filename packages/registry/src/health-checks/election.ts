/** Elects one prober: whoever creates `PROBER_KEY` holds the office until its lease ends. Renewals take no revision. */
import { onAbort, sleep, utf8 } from '@muster/base';
import { formatEpoch, ifAbsent, ifLease, ifModRevision } from '@muster/contract';
import type { Compare, RequestOp } from '@muster/kv';
import { PROBER_KEY } from '../store/check-keys.ts';
import type { Session } from './session.ts';

/** After a crash of the prober, no check runs for this long. */
const TTL_SECONDS = 5;
const RENEW_MS = 1000;
/** A candidate also looks this often, since a watch says nothing of a store that was replaced. */
const LOOK_MS = 5000;
const RESIGN_MS = 1000;

/** One server's time as the prober. */
export type Term = {
  readonly lease: bigint;
  readonly epoch: string;
  /** These hold until the term ends, so a deposed prober cannot write. */
  readonly fence: readonly Compare[];
};

/** Tries once. If another server is elected, it waits for a change and resolves with `undefined`. */
export async function campaign(
  session: Session,
  name: string,
  signal: AbortSignal,
): Promise<Term | undefined> {
  const { api } = session.context;
  const seen = await session.call((call) => api.range({ key: PROBER_KEY }, call));
  const [holder] = seen.kvs;
  // A key without a lease is no server's, and would block the election for ever.
  if (holder?.lease) return void (await nextChange(session, seen.header.revision ?? 0, signal));
  const { id: lease } = await session.call((call) =>
    api.leaseGrant({ id: 0n, ttlSeconds: TTL_SECONDS }, call),
  );
  const compare = [holder ? ifModRevision(PROBER_KEY, holder.modRevision) : ifAbsent(PROBER_KEY)];
  const success: RequestOp[] = [{ type: 'put', put: { key: PROBER_KEY, value: utf8(name), lease } }];
  let term: Term | undefined;
  try {
    const { succeeded, header } = await session.call((call) =>
      api.txn({ compare, success, failure: [] }, call),
    );
    const fence = [ifLease(PROBER_KEY, lease)];
    if (succeeded) term = { lease, epoch: formatEpoch(header), fence };
    return term;
  } finally {
    if (!term) await resign(session, lease);
  }
}

async function nextChange(session: Session, revision: number, signal: AbortSignal): Promise<void> {
  const { api, clock } = session.context;
  const options = await session.watchOptions();
  const changed = new AbortController();
  const off = onAbort(signal, () => changed.abort());
  const watch = api.watch(
    { key: PROBER_KEY, startRevision: revision + 1 },
    ({ type }) => {
      if (type === 'events') changed.abort();
      return true;
    },
    options,
  );
  await sleep(clock, LOOK_MS, changed.signal);
  watch.cancel();
  off();
}

/**
 * Renews the term, and resolves when it has ended or the signal fires. An outage does not end it, because the store then
 * extends all leases. `reached` gives a revision that the store is known to have had.
 */
export async function hold(
  session: Session,
  term: Term,
  reached: () => number,
  signal: AbortSignal,
): Promise<void> {
  const { api, clock } = session.context;
  for (await sleep(clock, RENEW_MS, signal); !signal.aborted; await sleep(clock, RENEW_MS, signal)) {
    try {
      const { ttlSeconds } = await session.call((call) => api.leaseKeepAlive({ id: term.lease }, call));
      if (ttlSeconds <= 0) return;
      const least = reached();
      const { header, kvs } = await session.call((call) => api.range({ key: PROBER_KEY }, call));
      // A restored store may have the key, but not what the prober has seen since.
      const isRestored = formatEpoch(header) !== term.epoch || (header.revision ?? 0) < least;
      if (kvs[0]?.lease !== term.lease || isRestored) return;
    } catch (error) {
      session.failed('the prober of health checks cannot renew its lease', error);
    }
  }
}

/** Lets another server take over at once. It never rejects, because the lease also ends by itself. */
export async function resign(session: Session, id: bigint): Promise<void> {
  await session.call((call) => session.context.api.leaseRevoke({ id }, call), RESIGN_MS).catch(() => {});
}
