import {
  backoffDelayMs,
  type Chance,
  type Clock,
  onAbort,
  sleep,
  type Timer,
  waitAtMost,
} from '@muster/base';
import type { Client } from '../client.ts';
import { type Duration, durationMs } from '../core/duration.ts';
import { abortedError, closedError, MusterError } from '../core/errors.ts';
import { type Logger, type Off, SILENT_LOGGER } from '../core/events.ts';
import {
  LOCK_CALL_MS,
  LOCK_RELEASE_MS,
  LOCK_TICK_MS,
  LOCK_TTL,
  QUEUE_BACKOFF,
  WAIT_REPEAT_MS,
  WAIT_WARN_MS,
} from '../core/limits.ts';
import { KeepAliveManager } from '../leases/keep-alive.ts';
import { requestLease } from '../leases/leases.ts';
import type { RestClient } from '../transport/rest-client.ts';
import { LocalQueue } from './local-queue.ts';
import { type Lock, LockAttempt, type LockAttemptOptions } from './lock-attempt.ts';
import { type LockName, LockStore, toText } from './lock-store.ts';
import { suspendAwareClock } from './suspend-aware-clock.ts';

export type LockManagerOptions = {
  readonly kv: Client['kv'];
  readonly watch: Client['watch'];
  readonly restClient: RestClient;
  readonly clock: Clock;
  readonly prng: Chance;
  readonly randomId: () => bigint;
  readonly logger: Logger;
  /** Names this process. */
  readonly self: string;
  /** Called when the client starts to hold or wait for locks. The returned function is called when none are left. */
  readonly whileBusy: () => Off;
};

/** A contender logs a warning after losing its position in the queue this many times. */
const WARN_AFTER_LOSSES = 3;

type LockRequest = LockName & {
  readonly ttl?: Duration;
  readonly value?: string;
  readonly wait?: Duration;
  readonly signal?: AbortSignal;
  /** Called whenever the registry has accepted the contender into its queue. */
  readonly onQueued?: () => void;
};

/** Manages all locks that one client holds or waits for. */
export class LockManager {
  readonly options: LockManagerOptions & LockAttemptOptions;
  readonly #localQueue: LocalQueue;
  /** The waiting calls, oldest first. */
  readonly #waiting = new Map<AbortController, { readonly queue: string; readonly sinceMs: number }>();
  /** An attempt stays here until it has been released. */
  readonly #attempts = new Set<LockAttempt>();
  /** The locks whose functions are running. */
  readonly #running = new Set<Lock>();
  #tick: Timer | undefined;
  #idle: Off | undefined;
  /** The deadlock warning is suppressed until this time. */
  #silentUntilMs = 0;
  #isClosed = false;
  #closing: Promise<void> | undefined;

  constructor(options: LockManagerOptions) {
    const { kv, watch, restClient, prng } = options;
    const clock = suspendAwareClock(options.clock);
    const keepAlive = new KeepAliveManager({ restClient, clock, prng, logger: SILENT_LOGGER });
    this.options = { ...options, clock, keepAlive, store: new LockStore(kv, restClient, watch) };
    this.#localQueue = new LocalQueue(clock);
  }

  /** Whether the function of any lock is running. */
  get isRunning(): boolean {
    return this.#running.size > 0;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * Acquires the lock and runs `run` under it, or returns the lock if there is no `run`. Other code or a pause of the
   * process can come between the two steps. If the lock is lost there, the call queues again for the rest of its `wait`.
   * If it is lost while `run` runs, the call rejects with `LOCK_LOST`.
   */
  async hold<T>(request: LockRequest, run?: (lock: Lock) => T | Promise<T>): Promise<T | Lock> {
    const sinceMs = this.options.clock.nowMs();
    for (;;) {
      const lock = await this.acquire(request, sinceMs);
      if (!lock.signal.aborted) return run ? this.during(lock, () => runWhileHeld(lock, run)) : lock;
      await lock.release();
    }
  }

  /** @param sinceMs the time from which `wait` counts */
  async acquire(request: LockRequest, sinceMs: number = this.options.clock.nowMs()): Promise<LockAttempt> {
    const { name, wait, signal } = request;
    if (typeof name !== 'string' || name === '' || !name.isWellFormed()) {
      throw new MusterError(
        'BAD_REQUEST',
        `expected a non-empty string as the name of a lock, got ${JSON.stringify(name)}`,
      );
    }
    const waitMs = wait === undefined ? Number.POSITIVE_INFINITY : durationMs(wait, 'wait');
    const deadlineMs = sinceMs + waitMs;
    const queue = getQueueName(request);
    const over = new AbortController();
    this.#waiting.set(over, { queue, sinceMs });
    const off = onAbort(signal, () => over.abort(abortedError(signal as AbortSignal)));
    if (this.#isClosed) over.abort(closedError('the client'));
    let leave: (() => void) | undefined;
    try {
      over.signal.throwIfAborted();
      leave = await this.#localQueue.waitUntilFirst(
        queue,
        deadlineMs - this.options.clock.nowMs(),
        over.signal,
      );
      over.signal.throwIfAborted();
      if (!leave) throw await this.#lockedError(request);
      return await this.#waitInQueue(request, deadlineMs, over.signal);
    } finally {
      leave?.();
      this.#waiting.delete(over);
      off();
    }
  }

  async during<T>(lock: Lock, run: (lock: Lock) => T | Promise<T>): Promise<T> {
    this.#running.add(lock);
    try {
      return await run(lock);
    } finally {
      this.#running.delete(lock);
      await lock.release();
    }
  }

  /**
   * Fires all signals and gives running functions a moment to return. Locks that are still held then expire after their
   * ttl.
   */
  close(why = 'the client was closed'): Promise<void> {
    this.#closing ??= this.#close(why);
    return this.#closing;
  }

  async #close(why: string): Promise<void> {
    this.#isClosed = true;
    const { clock, keepAlive } = this.options;
    for (const over of this.#waiting.keys()) over.abort(closedError('the client'));
    for (const attempt of this.#attempts) {
      attempt.stop(why);
      if (!this.#running.has(attempt)) void attempt.release();
    }
    await waitAtMost(clock, LOCK_RELEASE_MS, Promise.all([...this.#attempts].map(({ ended }) => ended)));
    const releases: Promise<void>[] = [];
    for (const attempt of this.#attempts) {
      if (this.#running.has(attempt)) {
        attempt.warnUnreleased(
          `its function did not return within ${LOCK_RELEASE_MS / 1000} s of its \`signal\``,
        );
      } else releases.push(attempt.ended);
    }
    // A function that has returned late still gets the whole time for its release.
    await Promise.all(releases);
    keepAlive.close();
    if (this.#tick) clock.cancel(this.#tick);
  }

  /** Waits for the lock, and rejoins at the end of the queue if its position is lost. */
  async #waitInQueue(request: LockRequest, deadlineMs: number, over: AbortSignal): Promise<LockAttempt> {
    const { clock, prng, logger } = this.options;
    for (let losses = 0; ; losses++) {
      // The registry may be too busy to renew leases, and an immediate retry would add to its load.
      if (losses > 0) await sleep(clock, backoffDelayMs(QUEUE_BACKOFF, losses - 1, prng), over);
      if (losses === WARN_AFTER_LOSSES) {
        const text = `Muster: lock ${request.name}: its place in the queue was lost ${losses} times. A longer \`ttl\` may help`;
        logger.warn(text);
      }
      const attempt = await this.#begin(request, deadlineMs, over);
      const off = onAbort(over, () => attempt.stop());
      let isHeld = false;
      try {
        // The abort may have come just after the lease was granted.
        over.throwIfAborted();
        const outcome = await attempt.wait(request.onQueued);
        over.throwIfAborted();
        isHeld = outcome === 'held';
        if (isHeld) return attempt;
        const isLate = clock.nowMs() >= deadlineMs;
        if (outcome === 'late' || isLate) throw await this.#lockedError(request);
      } finally {
        off();
        if (!isHeld) void attempt.release();
      }
    }
  }

  async #begin(request: LockRequest, deadlineMs: number, over: AbortSignal): Promise<LockAttempt> {
    const { name, places, ttl = LOCK_TTL } = request;
    const { clock, self } = this.options;
    const value = request.value ?? `${self}, since ${new Date(clock.wallMs()).toISOString()}`;
    const lease = await requestLease(this.options, ttl, { signal: over }).catch((error) => {
      over.throwIfAborted();
      throw error;
    });
    const contender = { name, places, leaseId: lease.id, value };
    const attempt = new LockAttempt(this.options, contender, lease, deadlineMs);
    this.#attempts.add(attempt);
    this.#idle ??= this.options.whileBusy();
    void attempt.ended.then(() => {
      this.#attempts.delete(attempt);
      if (this.#attempts.size > 0) return;
      this.#idle?.();
      this.#idle = undefined;
    });
    this.#watchClock();
    return attempt;
  }

  /** Polls the clock, because timers do not count the time that a machine sleeps. */
  #watchClock(): void {
    const { clock } = this.options;
    this.#tick ??= clock.schedule(LOCK_TICK_MS, () => {
      this.#tick = undefined;
      for (const attempt of this.#attempts) attempt.tick();
      this.#warnOfDeadlock();
      if (this.#attempts.size > 0 && !this.#isClosed) this.#watchClock();
    });
  }

  /** Warns of a possible deadlock. Locks are not reentrant, so a function that asks for its own lock waits forever. */
  #warnOfDeadlock(): void {
    const nowMs = this.options.clock.nowMs();
    if (nowMs < this.#silentUntilMs) return;
    const full = new Map<string, string>();
    const taken = new Map<string, number>();
    for (const { name, places, fence } of this.#attempts) {
      if (fence === 0) continue;
      const queue = getQueueName({ name, places });
      const count = (taken.get(queue) ?? 0) + 1;
      taken.set(queue, count);
      if (count === (places ?? 1))
        full.set(queue, places === undefined ? `the lock ${name}` : `a place of ${name}`);
    }
    for (const { queue, sinceMs } of this.#waiting.values()) {
      if (nowMs - sinceMs < WAIT_WARN_MS) return;
      const what = full.get(queue);
      if (!what) continue;
      this.#silentUntilMs = nowMs + WAIT_REPEAT_MS;
      const waiting = `a call has been waiting for ${what} for ${Math.round((nowMs - sinceMs) / 1000)} s`;
      const remedy = 'Take the lock only once, or limit the wait with `wait` or `signal`';
      this.options.logger.warn(
        `Muster: ${waiting}, and this same client holds it. Locks are not reentrant, so a nested call waits forever. ${remedy}`,
      );
      return;
    }
  }

  async #lockedError({ name, places, wait = 0 }: LockRequest): Promise<MusterError> {
    const calls = { timeout: LOCK_CALL_MS };
    const holder = await this.options.store.holder({ name, places }, calls).catch(() => undefined);
    const who = holder && (toText(holder.value) || `the holder of lease ${holder.leaseId}`);
    const what =
      places === undefined ? `the lock ${name} is taken` : `all ${places} places of ${name} are taken`;
    const by = who ? `, by ${who}` : '';
    const text = `${what}${by}: it was not released within ${durationMs(wait, 'wait')} ms. Raise \`wait\` to wait longer`;
    return new MusterError('LOCKED', text, { retryable: true });
  }
}

/** Resolves with the result of `run` only if the lock has protected all of it. */
async function runWhileHeld<T>(lock: LockAttempt, run: (lock: Lock) => T | Promise<T>): Promise<T> {
  const result = await run(lock);
  lock.throwIfLost();
  return result;
}

/** Returns the key of the local queue that a call waits in. */
const getQueueName = ({ name, places }: LockName) => JSON.stringify([name, places]);
