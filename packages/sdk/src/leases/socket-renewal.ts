import type { Clock } from '@muster/base';
import type { KeptAlive } from '@muster/contract';
import { KEEPALIVE_BACKOFF, RENEW_AFTER, SOCKET_OPEN_TIMEOUT_MAX_MS } from '../core/limits.ts';
import type { Connection } from '../transport/connection.ts';
import type { Endpoints } from '../transport/endpoints.ts';

type RenewalTimes = {
  /** How long a member may leave the renewal unanswered before another one is asked too. */
  readonly hedgeDelayMs: number;
  readonly lingerMs: number;
  readonly ttlMs: number;
  /** A lease among them is lost at its deadline, as that of a lock is, and cannot spare a busy registry. */
  readonly isUrgent: boolean;
};

/**
 * Chooses how a renewal travels. It settles like `overHttp`, unless another way succeeds first. It resolves with
 * `undefined` if it has only waited for a socket, and is to be called again.
 */
export type RenewalRoute = (
  ids: readonly string[],
  times: RenewalTimes,
  overHttp: (avoid?: string, signal?: AbortSignal) => Promise<readonly KeptAlive[]>,
) => Promise<readonly KeptAlive[] | undefined>;

/**
 * Renews on the client's socket if that is an open and free WebSocket. After any problem, or `hedgeDelayMs`
 * of silence, the renewal also goes over HTTP, which logs in again and tries the other members. While the client
 * reconnects, the renewal waits for the next socket, so that a registry which comes back gets one connection from each client.
 */
export function renewOverSocket(connection: Connection, endpoints: Endpoints, clock: Clock): RenewalRoute {
  let changedAtMs = 0;
  /** The registry has been away or has answered late. It is probably busy, and early hedging would add to that. */
  let wasSlow = false;
  connection.onStatus((status) => {
    changedAtMs = clock.nowMs();
    wasSlow ||= 'attempt' in status && status.attempt > 1;
  });
  return (ids, { hedgeDelayMs, lingerMs, ttlMs, isUrgent }, overHttp) =>
    new Promise((resolve, reject) => {
      const { status } = connection;
      const { state } = status;
      const sinceMs = clock.nowMs();
      wasSlow ||= connection.isQueued;
      const isSlow = wasSlow && !isUrgent;
      const periodMs = Math.min(ttlMs * RENEW_AFTER, isUrgent ? KEEPALIVE_BACKOFF.maxMs : ttlMs);
      const leftMs = changedAtMs + (isSlow || state === 'backoff' ? periodMs : hedgeDelayMs) - sinceMs;
      // Such a lease survives an attempt at a member that hangs. An attempt that has not had its turn says nothing about its member.
      const isPatient = isSlow && (ttlMs >= SOCKET_OPEN_TIMEOUT_MAX_MS + periodMs || connection.isQueued);
      if (state === 'backoff' || (state === 'connecting' && (isPatient || leftMs > 0))) {
        const waitMs = leftMs > 0 || state === 'backoff' ? Math.max(0, leftMs) : periodMs;
        return awaitChange(connection, clock, waitMs, (isLate) => {
          // A backoff may end with a login, during which the state stays the same.
          if (state === 'backoff') changedAtMs = clock.nowMs();
          if (isLate) connection.nudge();
          resolve(undefined);
        });
      }
      const link = connection.link();
      if (!link || link.onRenewed || ids.length > (link.welcome?.limits.leases ?? 0))
        return resolve(overHttp(status.state === 'connecting' ? status.endpoint : undefined));
      let hedge: AbortController | undefined;
      const giveUp = (isMemberAtFault?: boolean): void => {
        stopWaiting();
        if (isMemberAtFault) endpoints.failed(link.endpoint);
        if (hedge) return;
        if (link !== connection.link()) return resolve(undefined);
        hedge = new AbortController();
        overHttp(isMemberAtFault ? link.endpoint : undefined, hedge.signal).then(resolve, reject);
      };
      const stopWaiting = awaitChange(connection, clock, isSlow ? ttlMs / 2 : hedgeDelayMs, giveUp);
      link.onRenewed = (frame) => {
        link.onRenewed = undefined;
        const problem = frame.problem ?? frame.results.find((result) => result.problem)?.problem;
        if (problem) return giveUp(problem.status >= 500);
        wasSlow = clock.nowMs() - sinceMs > hedgeDelayMs;
        stopWaiting();
        resolve(frame.results);
        hedge?.abort();
      };
      link.authorize().then(
        () => link.send({ t: 'renew', ids, lingerMs }),
        () => {
          link.onRenewed = undefined;
          giveUp();
        },
      );
    });
}

/** Calls `then` when the connection changes or loses its socket, or with `true` after `delayMs`. Returns what cancels that. */
function awaitChange(connection: Connection, clock: Clock, delayMs: number, then: (isLate?: true) => void) {
  const link = connection.link();
  let isWaiting = true;
  const cancel = (): void => {
    isWaiting = false;
    clock.cancel(timer);
    off();
  };
  const finish = (isLate?: true): void => {
    if (!isWaiting) return;
    cancel();
    then(isLate);
  };
  // If this process was busy, the answer may have arrived and is read first.
  const timer = clock.schedule(delayMs, () => clock.defer(() => finish(true)));
  const off = connection.onStatus(() => (link && link === connection.link()) || finish());
  return cancel;
}
