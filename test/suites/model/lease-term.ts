/**
 * What a client may count on of a lease (Gray, Cheriton, "Leases", SOSP 1989): its time runs from the moment at which
 * the newest renewal that was answered had been sent. Moments are milliseconds of the client's clock.
 */
export class LeaseTerm {
  readonly ttlMs: number;
  #validUntil: number;
  #releasedAt = Number.POSITIVE_INFINITY;

  constructor(ttlMs: number, sentAt: number) {
    this.ttlMs = ttlMs;
    this.#validUntil = sentAt + ttlMs;
  }

  /** No correct store lets it end before. */
  get validUntil(): number {
    return Math.min(this.#validUntil, this.#releasedAt);
  }

  renewed(sentAt: number): void {
    this.#validUntil = Math.max(this.#validUntil, sentAt + this.ttlMs);
  }

  /** The client asks for its end: from then on it may come at any moment. */
  release(at: number): void {
    this.#releasedAt = Math.min(this.#releasedAt, at);
  }
}
