import { type Clock, type Timer, waitAtMost } from '@muster/base';
import { MusterError, toMusterError } from '../core/errors.ts';
import type { Logger } from '../core/events.ts';
import { CALL_TIMEOUT_MS, LOCK_CALL_MS, LOCK_RELEASE_MS, LOCK_WATCH_AFTER_MS } from '../core/limits.ts';
import type { KeepAliveManager } from '../leases/keep-alive.ts';
import type { LossReason } from '../leases/lease-session.ts';
import { type GrantedLease, revokeLease } from '../leases/leases.ts';
import type { RestClient } from '../transport/rest-client.ts';
import { type LockAction, type LockEvent, LockSession } from './lock-session.ts';
import type { Contender, LockStore } from './lock-store.ts';

/** A lock that is held, until it is released or lost. */
export interface Lock extends AsyncDisposable {
  readonly name: string;
  /**
   * The fencing token, which increases with each new holder. The protected resource should remember the largest token
   * and reject smaller ones, so that a former holder cannot do harm.
   */
  readonly fence: number;
  /** For a semaphore, the index of the place, starting at 0. Compare fences only within one place. */
  readonly place: number;
  /**
   * Fires before the lock can expire or be released to another holder, with a `LOCK_LOST` error as its reason. After a
   * pause of the process, `signal.aborted` is correct even before any timer has run.
   */
  readonly signal: AbortSignal;
  /** Releases the lock. It never rejects: if the registry is unreachable, it warns, and the lock expires after its ttl. */
  release(): Promise<void>;
}

export type LockAttemptOptions = {
  readonly store: LockStore;
  readonly restClient: RestClient;
  readonly keepAlive: KeepAliveManager;
  readonly clock: Clock;
  readonly logger: Logger;
};

/** How a wait ended: the lock was acquired, the deadline passed, or the position in the queue was lost. */
type Outcome = 'held' | 'late' | 'lost';

/** Performs the actions of a `LockSession` and reports the results to it. The holder sees this object as the `Lock`. */
export class LockAttempt implements Lock {
  readonly #options: LockAttemptOptions;
  readonly #contender: Contender;
  readonly #deadlineMs: number;
  readonly #session: LockSession;
  readonly #outcome: PromiseWithResolvers<Outcome> = Promise.withResolvers();
  readonly #held = new AbortController();
  /** Aborts this attempt's requests and watches. */
  readonly #over = new AbortController();
  readonly #ended: PromiseWithResolvers<void> = Promise.withResolvers();
  /** Ends the wait, or starts the watch once the lock is held. */
  #timer: Timer | undefined;
  #isWatched = false;
  /** The reason that was passed to `stop`. */
  #why = '';
  readonly signal = this.#held.signal;
  /** Resolves when the release has finished or timed out. */
  readonly ended = this.#ended.promise;
  readonly name: string;
  readonly places: number | undefined;
  fence = 0;
  place = 0;

  /** @param deadlineMs when to give up waiting */
  constructor(options: LockAttemptOptions, contender: Contender, lease: GrantedLease, deadlineMs: number) {
    this.#options = options;
    this.#contender = contender;
    this.name = contender.name;
    this.places = contender.places;
    this.#deadlineMs = deadlineMs;
    this.#session = new LockSession({ ...lease, hasPlaces: contender.places !== undefined });
    checkOnRead(this.signal, () => this.check());
    options.keepAlive.add({ id: lease.id, session: this.#session.lease, onLost: () => this.check() });
  }

  /** Joins the queue and waits. Rejects if a request fails. Unless the outcome is `held`, the caller must call `release`. */
  async wait(onQueued?: () => void): Promise<Outcome> {
    this.#after(
      this.#options.store.enter(this.#contender, this.#callOptions()).then((entered) => {
        onQueued?.();
        return { type: 'entered', ...entered };
      }),
    );
    return this.#outcome.promise;
  }

  /** Checks the lease against the clock, because timers fire late after a pause. */
  check(): void {
    this.#handle({ type: 'time' });
  }

  /** Runs periodically. It checks the lease, and watches the key of a held lock unless it does so already. */
  tick(): void {
    this.check();
    const isHeld = this.fence > 0 && !this.#over.signal.aborted;
    if (!isHeld || this.#isWatched) return;
    this.#isWatched = true;
    const { fence, place } = this;
    const deleted = this.#options.store.untilDeleted(this.#contender, fence, place, this.#over.signal);
    this.#after(deleted.then(() => ({ type: 'deleted' })));
    deleted.catch(() => (this.#isWatched = false));
  }

  /** Fires the holder's signal. The lock stays taken until `release` or the end of its ttl. */
  stop(why = ''): void {
    this.#why = why;
    this.#session.lease.lose('revoked');
    this.check();
  }

  /** Throws the signal's reason if another holder may have had the lock before this one let go of it. */
  throwIfLost(): void {
    this.check();
    const { lost, deadlineMs } = this.#session.lease;
    const wasTaken = lost !== undefined && lost !== 'revoked';
    // `stop` ends the renewals, so the lock then lasts only as long as its lease.
    const hasOutlastedStop = this.#why !== '' && this.#options.clock.nowMs() >= deadlineMs;
    if (wasTaken || hasOutlastedStop) throw this.signal.reason;
  }

  release(): Promise<void> {
    // A loss that no timer has noticed yet must not pass for a release.
    this.check();
    this.#handle({ type: 'left' });
    return this.ended;
  }

  /** Warns that the lock stays taken, unless it was never held or is about to expire. */
  warnUnreleased(why: string): void {
    const { clock, logger } = this.#options;
    const { ttlMs, deadlineMs } = this.#session.lease;
    if (this.fence === 0 || clock.nowMs() >= deadlineMs) return;
    const result = `others may have to wait for its ttl of ${ttlMs / 1000} s`;
    logger.warn(`Muster: the lock ${this.name} was not released, so ${result}: ${why}`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  #handle(event: LockEvent): void {
    for (const action of this.#session.next(event, this.#options.clock.nowMs())) this.#perform(action);
  }

  #after(event: Promise<LockEvent>): void {
    event.then(
      (known) => this.#handle(known),
      (error) => {
        // The registry can report the end of the lease before a timer or a renewal notices it.
        if (toMusterError(error).code === 'LEASE_NOT_FOUND') this.#handle({ type: 'deleted' });
        else this.#outcome.reject(error);
      },
    );
  }

  #perform(action: LockAction): void {
    const { store, clock } = this.#options;
    const contender = this.#contender;
    const { signal } = this.#over;
    const moved: LockEvent = { type: 'moved' };
    switch (action.type) {
      case 'look': {
        const looked = store.look(contender, action.createRevision, this.#callOptions());
        return this.#after(looked.then((seen) => ({ type: 'looked', ...seen })));
      }
      case 'takePlace': {
        const taken = store.takePlace(contender, action.createRevision, this.#callOptions());
        return this.#after(taken.then((got) => (got ? { type: 'taken', ...got } : { type: 'full' })));
      }
      case 'awaitLeaving':
        this.#startWaitTimer();
        return this.#after(store.untilGone(action.of, signal).then(() => moved));
      case 'awaitPlace':
        this.#startWaitTimer();
        return this.#after(store.untilPlace(contender, signal).then(() => moved));
      case 'hold':
        this.fence = action.fence;
        this.place = action.place;
        this.#cancelTimer();
        this.#timer = clock.schedule(LOCK_WATCH_AFTER_MS, () => this.tick());
        return this.#outcome.resolve('held');
      case 'lose':
        this.#options.keepAlive.remove(contender.leaseId);
        this.#held.abort(
          createLossError(contender.name, action.reason, this.#session.lease.ttlMs, this.#why),
        );
        return this.#outcome.resolve('lost');
      case 'revoke':
        void this.#revoke();
    }
  }

  /** `wait` limits only the wait for other holders, so a free lock can be acquired even with `wait: 0`. */
  #startWaitTimer(): void {
    if (this.#timer || this.#deadlineMs === Number.POSITIVE_INFINITY) return;
    const { clock } = this.#options;
    const leftMs = Math.max(0, this.#deadlineMs - clock.nowMs());
    this.#timer = clock.schedule(leftMs, () => this.#outcome.resolve('late'));
  }

  #cancelTimer(): void {
    if (this.#timer) this.#options.clock.cancel(this.#timer);
  }

  #callOptions(): { readonly timeout: number; readonly signal: AbortSignal } {
    const leftMs = Math.max(LOCK_CALL_MS, this.#deadlineMs - this.#options.clock.nowMs());
    return { timeout: Math.min(CALL_TIMEOUT_MS, leftMs), signal: this.#over.signal };
  }

  /** Revokes the lease, retrying in the background until it would expire anyway. */
  async #revoke(): Promise<void> {
    const { restClient, clock } = this.#options;
    this.#cancelTimer();
    this.#over.abort(0);
    let failure: string | undefined = `no member answered within ${LOCK_RELEASE_MS / 1000} s`;
    const timeout = this.#session.lease.ttlMs;
    // The process may exit when the wait below ends, so other members must be asked well before that.
    const revoked = revokeLease(restClient, this.#contender.leaseId, { timeout }, LOCK_RELEASE_MS / 3).then(
      () => (failure = undefined),
      (error) => (failure = toMusterError(error).message),
    );
    await waitAtMost(clock, LOCK_RELEASE_MS, revoked);
    this.#ended.resolve();
    if (failure) this.warnUnreleased(failure);
  }
}

/** Makes `aborted` and `throwIfAborted` call `look` first, so that they do not depend on a timer. */
function checkOnRead(signal: AbortSignal, look: () => void): void {
  const { get } = Object.getOwnPropertyDescriptor(AbortSignal.prototype, 'aborted') as {
    get(): boolean;
  };
  const aborted = (): boolean => {
    look();
    return get.call(signal);
  };
  const throwIfAborted = (): void => {
    if (aborted()) throw signal.reason;
  };
  Object.defineProperties(signal, { aborted: { get: aborted }, throwIfAborted: { value: throwIfAborted } });
}

function createLossError(name: string, reason: LossReason, ttlMs: number, told: string): MusterError {
  const ttl = `its ttl of ${ttlMs / 1000} s`;
  const why = {
    revoked: told === '' ? 'was released' : `was released: ${told}`,
    expired: 'was lost: its lease expired or was revoked, or somebody took its key',
    unconfirmed: `was lost: the registry confirmed no renewal for ${ttl}`,
    stalled: `was lost: this process was paused for longer than ${ttl}. Raise \`ttl\` to survive such pauses`,
  }[reason];
  return new MusterError('LOCK_LOST', `the lock ${name} ${why}`, { retryable: true });
}
