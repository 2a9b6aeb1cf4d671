import { backoffDelayMs, type Chance, type Clock, type Timer } from '@muster/base';
import type { KeepAliveResult, KeptAlive } from '@muster/contract';
import type { Logger } from '../core/events.ts';
import { HEDGE_DELAY_MS, KEEPALIVE_BACKOFF, KEEPALIVE_IDS_MAX, RENEW_AFTER } from '../core/limits.ts';
import { JSON_HEADERS, parseJsonBody, type RestClient } from '../transport/rest-client.ts';
import type { LeaseSession, LossReason } from './lease-session.ts';
import type { RenewalRoute } from './socket-renewal.ts';

export type KeptLease = {
  /** The lease id, as 16 hex digits. */
  readonly id: string;
  readonly session: LeaseSession;
  /** Called once when the lease is lost, but not after `remove`. */
  onLost(reason: LossReason): void;
  /**
   * With this, only the server's word loses the lease, because a registry that was away still has it. It is called with a
   * reason when the deadline has passed, and without one when a renewal has succeeded after all.
   */
  onDoubt?(reason?: LossReason): void;
};

type KeepAliveOptions = {
  readonly restClient: RestClient;
  /** Default: HTTP. */
  readonly route?: RenewalRoute;
  readonly clock: Clock;
  readonly prng: Chance;
  readonly logger: Logger;
};

/** Leases due within this fraction of their ttl are renewed early, so that they share one request. */
const BATCH_RATIO = 1 / 6;
/** After this fraction of the shortest ttl without a response, the renewal also goes to another member. */
const HEDGE_RATIO = 1 / 10;
/** A member may hold a renewal for this fraction of the hedge delay, to pass it on with those of other clients. */
const LINGER_RATIO = 1 / 6;

/**
 * Renews a client's leases in batches. It also detects pauses of the process, from a late timer or from a wall clock
 * that advanced while the monotonic clock was suspended.
 */
export class KeepAliveManager {
  readonly #options: KeepAliveOptions;
  readonly #leases = new Map<string, KeptLease>();
  #timer: Timer | undefined;
  #dueAtMs = Number.POSITIVE_INFINITY;
  /** The send time of each lease's renewal in flight. The next renewal does not wait for the response. */
  readonly #sentAtMs = new Map<KeptLease, number>();
  /** The leases that are still renewed although their deadline has passed. */
  readonly #doubted = new WeakSet<KeptLease>();
  #failures = 0;
  #notBeforeMs = 0;
  /** The wall time minus the monotonic time at the last check. */
  #wallOffsetMs: number;
  #closed = false;

  constructor(options: KeepAliveOptions) {
    this.#options = options;
    this.#wallOffsetMs = this.#offset();
  }

  add(lease: KeptLease): void {
    this.#noticeSuspension();
    this.#leases.set(lease.id, lease);
    this.#schedule([lease], this.#dueAtMs);
  }

  /** Records that the server has renewed the lease. The other arguments are those of `LeaseSession.confirmed`. */
  confirm(lease: KeptLease, sentAtMs: number, ttlMs: number, earlyMs?: number): void {
    lease.session.confirmed(sentAtMs, ttlMs, earlyMs);
    if (this.#doubted.delete(lease)) lease.onDoubt?.();
  }

  /** Stops renewing the lease without revoking it. */
  remove(id: string): void {
    this.#leases.delete(id);
    // A timer that fires too early only sets the next one.
    if (this.#leases.size === 0) this.#schedule();
  }

  close(): void {
    this.#closed = true;
    this.#leases.clear();
    this.#schedule();
  }

  /** Sets the timer for the first of `leases` that needs attention, or for `latestMs`. */
  #schedule(leases: Iterable<KeptLease> = this.#leases.values(), latestMs = Number.POSITIVE_INFINITY): void {
    const { clock } = this.#options;
    let due = latestMs;
    for (const lease of leases) {
      due = Math.min(due, Math.max(this.#renewAtMs(lease), this.#notBeforeMs));
      if (!this.#doubted.has(lease)) due = Math.min(due, lease.session.deadlineMs);
    }
    if (due === this.#dueAtMs) return;
    if (this.#timer) clock.cancel(this.#timer);
    this.#dueAtMs = due;
    this.#timer =
      this.#closed || due === Number.POSITIVE_INFINITY
        ? undefined
        : clock.schedule(Math.max(0, due - clock.nowMs()), () => this.#onTimer());
  }

  #onTimer(): void {
    const { clock, logger } = this.#options;
    const now = clock.nowMs();
    const lateMs = now - this.#dueAtMs;
    this.#dueAtMs = Number.POSITIVE_INFINITY;
    this.#timer = undefined;
    const suspendedMs = this.#noticeSuspension();
    const stalledMs = Math.max(lateMs, suspendedMs);
    const lost: KeptLease[] = [];
    for (const lease of [...this.#leases.values()]) {
      const stalled = stalledMs >= lease.session.ttlMs / 2;
      if (!lease.onDoubt) {
        if (lease.session.check(now + suspendedMs, stalled)) lost.push(lease);
      } else if (now + suspendedMs >= lease.session.deadlineMs && !this.#doubted.has(lease)) {
        this.#doubted.add(lease);
        lease.onDoubt(stalled ? 'stalled' : 'unconfirmed');
      }
    }
    if (lost.length > 0) logger.warn('leases lost', { count: lost.length, stalledMs: Math.round(stalledMs) });
    for (const lease of lost) this.#lose(lease, lease.session.lost ?? 'unconfirmed');
    this.#maybeRenew();
    this.#schedule();
  }

  #maybeRenew(): void {
    const now = this.#options.clock.nowMs();
    if (this.#closed || now < this.#notBeforeMs) return;
    const due = [...this.#leases.values()]
      .filter((lease) => this.#renewAtMs(lease) - lease.session.ttlMs * BATCH_RATIO <= now)
      .slice(0, KEEPALIVE_IDS_MAX);
    if (due.some((lease) => this.#renewAtMs(lease) <= now)) void this.#renew(due);
  }

  #renewAtMs(lease: KeptLease): number {
    const { session } = lease;
    const sentAtMs = this.#sentAtMs.get(lease);
    return sentAtMs === undefined ? session.renewAtMs : sentAtMs + session.ttlMs * RENEW_AFTER;
  }

  async #renew(leases: readonly KeptLease[]): Promise<void> {
    const { restClient, route, clock, prng, logger } = this.#options;
    const sentAtMs = clock.nowMs();
    const shortestMs = Math.min(...leases.map(({ session }) => session.ttlMs));
    const isDoubted = leases.every((lease) => this.#doubted.has(lease));
    // Further attempts would only add connections to a registry that is away or overloaded.
    const isSingleAttempt = isDoubted || leases.every((lease) => this.#sentAtMs.has(lease));
    for (const lease of leases) this.#sentAtMs.set(lease, sentAtMs);
    const ids = leases.map((lease) => lease.id);
    const hedgeDelayMs = Math.min(HEDGE_DELAY_MS, shortestMs * HEDGE_RATIO);
    const lingerMs = route ? Math.floor(hedgeDelayMs * LINGER_RATIO) : 0;
    const overHttp = async (avoid?: string, signal?: AbortSignal) => {
      const response = await restClient.call(
        {
          method: 'POST',
          path: '/v1/leases/keepalive',
          lacksRevision: true,
          headers: JSON_HEADERS,
          body: JSON.stringify({ ids }),
          repeat: 'safe',
          hedgeDelayMs,
          isSingleAttempt,
          avoid,
        },
        // A later response would not prove that the lease is still alive.
        { timeout: shortestMs, ...(signal && { signal }) },
      );
      return parseJsonBody<Partial<KeepAliveResult>>(response).results ?? [];
    };
    const times = {
      hedgeDelayMs,
      lingerMs,
      ttlMs: shortestMs,
      isUrgent: leases.some(({ onDoubt }) => !onDoubt),
    };
    try {
      const results = await (route?.(ids, times, overHttp) ?? overHttp());
      if (!results) return;
      this.#failures = 0;
      this.#notBeforeMs = 0;
      // Clients that were answered together renew together, so that they wake their member only once.
      this.#onRenewed(leases, results, sentAtMs, Math.max(0, sentAtMs + lingerMs - clock.nowMs()));
    } catch (error) {
      if (this.#closed) return;
      if (this.#failures === 0) logger.warn('renewing leases failed; retrying', { error: String(error) });
      const backoff = isDoubted
        ? { ...KEEPALIVE_BACKOFF, maxMs: shortestMs * RENEW_AFTER }
        : KEEPALIVE_BACKOFF;
      this.#notBeforeMs = clock.nowMs() + backoffDelayMs(backoff, this.#failures++, prng);
    } finally {
      for (const lease of leases) if (this.#sentAtMs.get(lease) === sentAtMs) this.#sentAtMs.delete(lease);
      // A renewal that has waited for a socket leaves together with its first frames.
      this.#maybeRenew();
      this.#schedule();
    }
  }

  #onRenewed(
    leases: readonly KeptLease[],
    results: readonly KeptAlive[],
    sentAtMs: number,
    earlyMs: number,
  ): void {
    const byId = new Map(results.map((result) => [result.id, result]));
    for (const lease of leases) {
      const result = byId.get(lease.id);
      if (!result || result.problem?.retryable || this.#leases.get(lease.id) !== lease) continue;
      // A registration may have granted its lease again since this renewal was sent.
      if (lease.onDoubt && lease.session.deadlineMs > sentAtMs + lease.session.ttlMs) continue;
      if (result.ttl > 0) this.confirm(lease, sentAtMs, result.ttl * 1000, earlyMs);
      else if (lease.session.lose('expired')) this.#lose(lease, 'expired');
    }
    // Without a delay, a response that omits a lease would cause a busy loop of renewals.
    if (leases.some((lease) => this.#leases.has(lease.id) && lease.session.renewAtMs <= sentAtMs)) {
      this.#notBeforeMs = this.#options.clock.nowMs() + KEEPALIVE_BACKOFF.maxMs;
    }
  }

  #lose(lease: KeptLease, reason: LossReason): void {
    if (this.#leases.get(lease.id) === lease) this.#leases.delete(lease.id);
    lease.onLost(reason);
  }

  /** Returns how many milliseconds the machine has slept since the last check. Monotonic clocks omit that time. */
  #noticeSuspension(): number {
    const before = this.#wallOffsetMs;
    this.#wallOffsetMs = this.#offset();
    return Math.max(0, this.#wallOffsetMs - before);
  }

  #offset(): number {
    return this.#options.clock.wallMs() - this.#options.clock.nowMs();
  }
}
