/** A lease's times, all in milliseconds on one clock. */
export type LeaseTimes = {
  readonly ttlMs: number;
  /** When this leader last granted or renewed the lease, or `-Infinity` if it has only inherited it. */
  readonly heardMs: number;
  readonly expiresMs: number;
};

/** A lease waits for the next late holder for half its TTL, but no longer than this. */
const QUIET_MS_MAX = 10_000;
/** A lease is held for at most this many TTLs beyond its deadline, so that nobody can keep it alive with their own. */
const HELD_TTLS_MAX = 10;

/**
 * Holds leases back from expiry while their holders are still returning from an outage of the leader. A holder normally
 * renews after a third of the TTL. One whose first renewal comes with less than half of the TTL left was held up, so others
 * probably are too. Each lease gives that evidence once, and after a quick failover none does.
 */
export class GracePeriod {
  #sinceMs = Number.NEGATIVE_INFINITY;
  #owedUntilMs = Number.NEGATIVE_INFINITY;
  /** When a holder last returned late. */
  #lateMs = Number.NEGATIVE_INFINITY;

  /** An outage ends now. Holders get at least `owedMs` to return, or their TTL if that is shorter. */
  begin(nowMs: number, owedMs = 0): void {
    this.#sinceMs = nowMs;
    this.#owedUntilMs = Math.max(this.#owedUntilMs, nowMs + owedMs);
  }

  /** Takes the times that a lease had before its renewal. */
  noteRenewal({ ttlMs, heardMs, expiresMs }: LeaseTimes, nowMs: number): void {
    if (heardMs < this.#sinceMs && expiresMs - nowMs < ttlMs / 2) this.#lateMs = nowMs;
  }

  /** Returns the time before which the lease must not expire, whatever its deadline. Later calls may return a later time. */
  getHeldUntilMs({ ttlMs, heardMs, expiresMs }: LeaseTimes): number {
    if (heardMs >= this.#sinceMs) return Number.NEGATIVE_INFINITY;
    const owedMs = Math.min(this.#owedUntilMs, this.#sinceMs + ttlMs);
    const quietMs = this.#lateMs + Math.min(ttlMs / 2, QUIET_MS_MAX);
    return Math.min(Math.max(owedMs, quietMs), expiresMs + HELD_TTLS_MAX * ttlMs);
  }
}
