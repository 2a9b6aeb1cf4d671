import { type Clock, TextMap } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ClientId } from './client-id.ts';
import { isWithinQuota } from './client-quota.ts';
import { type PermitWaiter, type Release, Semaphore } from './semaphore.ts';

/** What a `Limiter` enforces. A number that is left out sets no limit. */
export type Limit = {
  /** The label of the limiter's metrics. */
  readonly name?: string;
  /** The most that is admitted, whether it runs or waits. A client beyond its quota of this is refused. */
  readonly capacity?: number;
  /** The most that is admitted for one client. */
  readonly clientCapacity?: number;
  /** The most that runs at a time. The rest waits in a fair queue. */
  readonly concurrency?: number;
  /** The most that runs at a time for one client. */
  readonly clientConcurrency?: number;
  /** While others wait, a permit stops counting after this long, so that slow calls cannot hold them all. */
  readonly holdMs?: number;
};

/** With these options a job stops waiting when its client is aborted or its time is up. */
type WaitOptions = {
  readonly timeoutMs?: number | undefined;
  /** Makes the error for a job whose time is up. The default is `TIMEOUT`. */
  readonly timeoutError?: () => Error;
  /** Stands for the client in `capacity` and `clientConcurrency`. The default is its address. */
  readonly key?: string;
};

/** What the limiters of one name hold now, in their own unit, and how often they have refused. */
type LimiterStats = { admitted: number; refused: number };

const statsByClock = new WeakMap<Clock, Map<string, LimiterStats>>();

/** Returns the figures of all named limiters that use this clock. */
export function limiterStats(clock: Clock): Map<string, LimiterStats> {
  const stats = statsByClock.get(clock) ?? new Map();
  statsByClock.set(clock, stats);
  return stats;
}

/**
 * A weighted semaphore with a capacity, a quota for each client and a fair queue. What is only counted, such as watches,
 * uses `admits`, `take` and `release`, or `tryAcquire`. Work that may wait uses `run`. A limiter without a capacity
 * relies on another one to bound its queue.
 */
export class Limiter {
  readonly #limit: Limit;
  readonly #clock: Clock | undefined;
  readonly #stats: LimiterStats = { admitted: 0, refused: 0 };
  readonly #shared: Semaphore;
  #ofClients: TextMap<Semaphore> | undefined;
  #usedBy: Map<unknown, number> | undefined;
  #used = 0;

  /** Timeouts, `holdMs` and metrics need the clock. */
  constructor(limit: Limit, clock?: Clock) {
    this.#limit = limit;
    this.#clock = clock;
    this.#shared = new Semaphore(limit.concurrency ?? Number.POSITIVE_INFINITY, clock, limit.holdMs);
    if (clock === undefined || limit.name === undefined) return;
    this.#stats = limiterStats(clock).get(limit.name) ?? this.#stats;
    limiterStats(clock).set(limit.name, this.#stats);
  }

  /** How much is admitted now. */
  get used(): number {
    return this.#used;
  }

  /** Returns whether the client is within its quota, and counts a refusal if not. `key` is usually its address. */
  admits(key: unknown = ''): boolean {
    const { capacity, clientCapacity = Number.POSITIVE_INFINITY } = this.#limit;
    const own = this.#usedBy?.get(key) ?? 0;
    if (own < clientCapacity && (capacity === undefined || isWithinQuota(own, this.#used, capacity)))
      return true;
    this.#stats.refused++;
    return false;
  }

  /** Counts `weight` against the client, whatever its quota. */
  take(key: unknown = '', weight = 1): void {
    this.#used += weight;
    this.#stats.admitted += weight;
    if ((this.#limit.capacity ?? this.#limit.clientCapacity) === undefined) return;
    this.#usedBy ??= new Map();
    const own = (this.#usedBy.get(key) ?? 0) + weight;
    if (own > 0) this.#usedBy.set(key, own);
    else this.#usedBy.delete(key);
  }

  release(key: unknown = '', weight = 1): void {
    this.take(key, -weight);
  }

  /** Takes one unit if the client is within its quota. The function that releases it may be called repeatedly. */
  tryAcquire(key: unknown = ''): Release | undefined {
    if (!this.admits(key)) return undefined;
    this.take(key);
    let isHeld = true;
    return () => {
      if (isHeld) this.release(key);
      isHeld = false;
    };
  }

  /** Calls `grant` with a permit of `concurrency`, synchronously if one is free. The caller bounds how many wait. */
  acquire(client: ClientId | undefined, grant: (release: Release) => void): void {
    this.take(client?.address);
    const counted = (release: Release) =>
      grant(() => {
        this.release(client?.address);
        release();
      });
    this.#shared.acquire({ client, deadlineMs: Number.POSITIVE_INFINITY, grant: counted, giveUp: undefined });
  }

  /**
   * Runs `job` with a permit, synchronously if one is free. It gets what is left of the timeout, in whole milliseconds,
   * or `Infinity`. Rejects with `TOO_MANY_REQUESTS` beyond the client's quota, and with `wait` also with `CANCELED` or
   * the timeout's error.
   */
  async run<T>(
    client: ClientId | undefined,
    job: (leftMs: number) => T | Promise<T>,
    wait?: WaitOptions,
  ): Promise<T> {
    const key = wait?.key ?? client?.address ?? '';
    if (!this.admits(key)) throw new KvError('TOO_MANY_REQUESTS');
    let leftMs = Math.ceil(wait?.timeoutMs ?? Number.POSITIVE_INFINITY);
    const deadlineMs = this.#nowMs() + leftMs;
    const own = client && this.#ownSemaphore(key);
    const releases: Release[] = [];
    this.take(key);
    try {
      for (const semaphore of own ? [own, this.#shared] : [this.#shared]) {
        const waiting = enter(semaphore, client, deadlineMs, wait !== undefined, releases);
        if (waiting === undefined) continue;
        leftMs = (await waiting) ? Math.ceil(deadlineMs - this.#nowMs()) : 0;
        if (wait !== undefined && client?.aborted) throw new KvError('CANCELED');
        if (leftMs <= 0) break;
      }
      if (leftMs <= 0) throw wait?.timeoutError?.() ?? new KvError('TIMEOUT');
      return await job(leftMs);
    } finally {
      this.release(key);
      for (const release of releases) release();
      if (own?.isIdle && this.#ofClients?.get(key) === own) this.#ofClients.delete(key);
    }
  }

  #nowMs(): number {
    return this.#clock?.nowMs() ?? 0;
  }

  #ownSemaphore(key: string): Semaphore | undefined {
    const { clientConcurrency } = this.#limit;
    if (clientConcurrency === undefined) return undefined;
    this.#ofClients ??= new TextMap();
    const own = this.#ofClients.get(key) ?? new Semaphore(clientConcurrency, this.#clock);
    this.#ofClients.set(key, own);
    return own;
  }
}

/** Adds a permit to `releases`. Returns a promise only if that takes a wait; it resolves with whether it succeeded. */
function enter(
  semaphore: Semaphore,
  client: ClientId | undefined,
  deadlineMs: number,
  mayGiveUp: boolean,
  releases: Release[],
): Promise<boolean> | undefined {
  const free = semaphore.tryAcquire();
  if (free !== undefined) return void releases.push(free);
  return new Promise((resolve) => {
    const grant: PermitWaiter['grant'] = (release) => resolve(releases.push(release) > 0);
    semaphore.acquire({ client, deadlineMs, grant, giveUp: mayGiveUp ? () => resolve(false) : undefined });
  });
}
