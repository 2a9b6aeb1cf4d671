import type { Clock } from '@muster/base';

/** The retry budget is this fraction of recent requests, plus a reserve. */
const RETRY_RATIO = 0.2;
const RETRY_DECAY_MS = 10_000;
const RETRY_RESERVE = { most: 100, perSecond: 10 } as const;

/**
 * Limits retries to a fraction of recent requests, plus a small reserve. Without a limit, an overloaded service would
 * get twice the load.
 */
export class RetryBudget {
  readonly #clock: Pick<Clock, 'nowMs'>;
  #reserve: number = RETRY_RESERVE.most;
  /** The retries earned by requests up to `#atMs`. The value decays over time. */
  #earned = 0;
  #atMs: number;
  /** The number of requests since `#atMs`. */
  #calls = 0;

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
    this.#atMs = clock.nowMs();
  }

  /** Counts a request. */
  earn(): void {
    this.#calls++;
  }

  /** Takes one retry from the budget. Returns false if none is left. */
  spend(): boolean {
    this.#pass();
    if (this.#reserve >= 1) this.#reserve--;
    else if (this.#earned >= 1) this.#earned--;
    else return false;
    return true;
  }

  #pass(): void {
    const nowMs = this.#clock.nowMs();
    const passedMs = nowMs - this.#atMs;
    const kept = Math.exp(-passedMs / RETRY_DECAY_MS);
    // The requests are assumed to be evenly spaced, so the earlier ones have decayed too.
    const keptOfCalls = passedMs > 0 ? ((1 - kept) * RETRY_DECAY_MS) / passedMs : 1;
    this.#earned = this.#earned * kept + this.#calls * RETRY_RATIO * keptOfCalls;
    this.#reserve = Math.min(RETRY_RESERVE.most, this.#reserve + (passedMs / 1000) * RETRY_RESERVE.perSecond);
    this.#atMs = nowMs;
    this.#calls = 0;
  }
}
