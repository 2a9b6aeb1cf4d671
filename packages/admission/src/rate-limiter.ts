import { type Clock, setRecent } from '@muster/base';

/** What a key has used in its window, and the time until that ends. */
type Usage = { readonly consumedPoints: number; readonly msBeforeNext: number };

/**
 * Counts requests, locally or for several servers. As a limiter of rate-limiter-flexible does, it rejects with the
 * `Usage` when a budget is spent.
 */
export type Ledger = { consume(key: string, points: number): Promise<Usage> };

/** `resetMs` is the time until the budget is refilled. */
export type RateVerdict = { readonly ok: boolean; readonly left: number; readonly resetMs: number };

/** A budget is reserved from the ledger in this many parts. */
const PARTS = 100;
/** Beyond this many keys, the one with the oldest window is evicted. */
const KEYS_MAX = 20_000;

type Budget = {
  endMs: number;
  used: number;
  paid: number;
  elsewhere: number;
  asking: boolean;
  spent: boolean;
};

/**
 * Tracks a request budget per key and time window. Parts of it are reserved from the ledger in the background, so no request
 * waits for it and light users never reach it. Servers that share a ledger can therefore each exceed a budget by one
 * part, plus the requests of one round trip to the ledger.
 */
export class RateLimiter {
  readonly max: number;
  readonly #clock: Clock;
  readonly #ledger: Ledger;
  readonly #windowMs: number;
  readonly #part: number;
  readonly #budgets = new Map<string, Budget>();

  constructor(clock: Clock, ledger: Ledger, max: number, windowMs: number) {
    this.max = max;
    this.#clock = clock;
    this.#ledger = ledger;
    this.#windowMs = windowMs;
    this.#part = Math.ceil(max / PARTS);
  }

  get size(): number {
    return this.#budgets.size;
  }

  /** Charges one request to the key's budget. An `exempt` request is counted but never refused. */
  take(key: string, exempt = false): RateVerdict {
    const now = this.#clock.nowMs();
    let budget = this.#budgets.get(key);
    if (budget === undefined || now >= budget.endMs) budget = this.#begin(key, now);
    // The local count matters too, because a burst can arrive before the ledger responds.
    const ok = exempt || (!budget.spent && budget.used + budget.elsewhere < this.max);
    if (ok) budget.used++;
    if (!budget.spent && !budget.asking && budget.used - budget.paid >= this.#part / 2)
      this.#ask(key, budget);
    const left = budget.spent ? 0 : Math.max(0, this.max - budget.elsewhere - budget.used);
    return { ok, left, resetMs: Math.min(budget.endMs - now, this.#windowMs) };
  }

  #begin(key: string, now: number): Budget {
    const budget = {
      endMs: now + this.#windowMs,
      used: 0,
      paid: 0,
      elsewhere: 0,
      asking: false,
      spent: false,
    };
    setRecent(this.#budgets, key, budget, KEYS_MAX);
    return budget;
  }

  /** Reports the requests made so far and reserves half a part more. */
  #ask(key: string, budget: Budget): void {
    budget.asking = true;
    const points = budget.used - budget.paid + Math.floor(this.#part / 2);
    const settled = (answer: Usage | Error): void => {
      budget.asking = false;
      // The ledger itself failed, which is no reason to refuse requests.
      if (!('consumedPoints' in answer)) return;
      budget.paid += points;
      budget.elsewhere = Math.max(0, answer.consumedPoints - budget.paid);
      budget.spent = answer.consumedPoints >= this.max;
      budget.endMs = this.#clock.nowMs() + answer.msBeforeNext;
    };
    this.#ledger.consume(key, points).then(settled, settled);
  }
}
