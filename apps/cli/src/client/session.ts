import { KvError } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import { CommandFailure } from '../process/failure.ts';
import { pause } from '../process/pause.ts';
import type { EtcdClient } from './connect.ts';

/** A lease that is kept alive while something is held under it. */
export type HeldLease = {
  readonly lease: bigint;
  /** Aborts when the lease is gone or the command is stopped. */
  readonly ended: AbortSignal;
  /** Aborts when the lease is gone or closed. A stopped command keeps its lease until it has cleaned up. */
  readonly released: AbortSignal;
  /** True if the lease ended although the session was still open. */
  readonly lost: boolean;
  /** Ends the session as lost, because what it held is gone. */
  lose(): void;
  /**
   * Revokes the lease, trying for up to a TTL unless the command is stopped or the session is lost. Returns false if that
   * was not confirmed, in which case the lease expires by itself.
   */
  close(): Promise<boolean>;
};

/** Three renewals fit into a TTL, as etcd's clients do it. */
const RENEWALS_PER_TTL = 3;
/** The pause after a failed call. */
const RETRY_MS = 100;
/** Revoking a lost session only tidies up, and the news of the loss waits for it. */
const LOST_REVOKE_MS = 250;

export async function openSession(
  client: EtcdClient,
  ttlSeconds: number,
  signal: AbortSignal,
): Promise<HeldLease> {
  if (ttlSeconds <= 0) throw new CommandFailure(`--ttl ${ttlSeconds}: expected at least one second`);
  const { api } = client;
  const granted = await api.leaseGrant({ id: 0n, ttlSeconds }, client.options(signal));
  const stop = new AbortController();
  const ended = AbortSignal.any([signal, stop.signal]);
  let lost = false;
  const lose = () => {
    lost ||= !stop.signal.aborted;
    stop.abort();
  };
  const renewing = renew(api, granted, stop.signal).then(lose);
  return {
    lease: granted.id,
    ended,
    released: stop.signal,
    get lost() {
      return lost;
    },
    lose,
    async close() {
      stop.abort();
      await renewing;
      const until = performance.now() + (lost ? 0 : ttlSeconds * 1000);
      try {
        const revoke = () =>
          api.leaseRevoke({ id: granted.id }, lost ? { timeoutMs: LOST_REVOKE_MS } : client.options());
        await persistently(revoke, signal, until);
        return true;
      } catch (error) {
        return KvError.from(error).code === 'LEASE_NOT_FOUND';
      }
    },
  };
}

/** Makes a call, and repeats it while its failure may pass, until `signal` aborts or the time `untilMs` has come. */
export async function persistently<T>(
  call: () => Promise<T>,
  signal: AbortSignal,
  untilMs = Infinity,
  repeats = mayPass,
): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!repeats(error) || performance.now() >= untilMs) throw error;
      await pause(RETRY_MS, signal);
      if (signal.aborted) throw error;
    }
  }
}

/** Whether the same call may succeed later. */
export const mayPass = (error: unknown): boolean => KvError.from(error).row.retryable;

/**
 * Renews a lease three times per TTL and yields each answer, until the lease is gone or `signal` aborts. A failed renewal
 * does not mean that the lease is lost, so it is repeated until the TTL has passed, and only then is its error thrown.
 */
export async function* renewals(
  api: EtcdApi,
  { id, ttlSeconds }: { readonly id: bigint; readonly ttlSeconds: number },
  signal: AbortSignal,
  repeats: (error: unknown) => boolean,
): AsyncGenerator<Awaited<ReturnType<EtcdApi['leaseKeepAlive']>>> {
  let everyMs = (ttlSeconds * 1000) / RENEWALS_PER_TTL;
  let validUntil = performance.now() + ttlSeconds * 1000;
  const inTime = (ms: number) => Math.max(0, Math.min(ms, validUntil - performance.now()));
  for (await pause(everyMs, signal); !signal.aborted;) {
    const sentMs = performance.now();
    try {
      // After this process was suspended, no time is left, but the lease may still be there.
      const timeoutMs = Math.ceil(inTime(everyMs) || everyMs);
      const kept = await api.leaseKeepAlive({ id }, { signal, timeoutMs });
      if (kept.ttlSeconds <= 0) return;
      // The server counts from some moment after the request was sent.
      validUntil = sentMs + kept.ttlSeconds * 1000;
      everyMs = (kept.ttlSeconds * 1000) / RENEWALS_PER_TTL;
      yield kept;
      await pause(Math.max(0, sentMs + everyMs - performance.now()), signal);
    } catch (error) {
      if (signal.aborted) return;
      if (!repeats(error)) throw error;
      const isLast = inTime(RETRY_MS) < RETRY_MS;
      await pause(inTime(RETRY_MS), signal);
      if (isLast && !signal.aborted) throw error;
    }
  }
}

/** Resolves when the lease is gone or `ended` aborts. */
async function renew(api: EtcdApi, lease: Parameters<typeof renewals>[1], ended: AbortSignal): Promise<void> {
  try {
    for await (const _ of renewals(api, lease, ended, () => true));
  } catch {
    // The TTL has passed without a renewal.
  }
}
