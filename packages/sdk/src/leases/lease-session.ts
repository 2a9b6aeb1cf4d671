import { RENEW_AFTER } from '../core/limits.ts';

/** Why a lease is gone, as far as its holder can know. */
export type LossReason =
  /** The server says that there is no such lease. */
  | 'expired'
  /** No renewal was confirmed in time: the server may have ended it already. */
  | 'unconfirmed'
  /** The process was stopped, suspended or blocked for longer than the ttl. */
  | 'stalled'
  /** The holder revoked the lease. */
  | 'revoked';

/**
 * Tracks a lease from its holder's side. It is pure: the time is passed in. The lease is valid for one ttl from when
 * the last *confirmed* renewal was *sent*, because the server's deadline cannot be earlier than that. A loss is final.
 */
export class LeaseSession {
  #ttlMs: number;
  #confirmedSentAt: number;
  #earlyMs = 0;
  #loss: LossReason | undefined;

  /** @param sentAtMs when the request that granted it was sent */
  constructor(ttlMs: number, sentAtMs: number) {
    this.#ttlMs = ttlMs;
    this.#confirmedSentAt = sentAtMs;
  }

  get ttlMs(): number {
    return this.#ttlMs;
  }

  get lost(): LossReason | undefined {
    return this.#loss;
  }

  /** From this time on, the lease must be treated as lost. */
  get deadlineMs(): number {
    return this.#confirmedSentAt + this.#ttlMs;
  }

  /** When the next renewal is due. */
  get renewAtMs(): number {
    return this.#confirmedSentAt + this.#ttlMs * RENEW_AFTER - this.#earlyMs;
  }

  /**
   * Records that the renewal sent at `sentAtMs` was confirmed, and brings the next one forward by `earlyMs`. A late
   * response never moves the deadline back.
   */
  confirmed(sentAtMs: number, ttlMs: number, earlyMs = 0): void {
    if (this.#loss || sentAtMs < this.#confirmedSentAt) return;
    this.#confirmedSentAt = sentAtMs;
    this.#ttlMs = ttlMs;
    this.#earlyMs = earlyMs;
  }

  /** Marks the lease as lost. Returns false if it was lost already. */
  lose(reason: LossReason): boolean {
    if (this.#loss) return false;
    this.#loss = reason;
    return true;
  }

  /** Marks the lease as lost if its deadline has passed. Returns whether this call did so. */
  check(nowMs: number, stalled: boolean): boolean {
    return nowMs >= this.deadlineMs && this.lose(stalled ? 'stalled' : 'unconfirmed');
  }
}
