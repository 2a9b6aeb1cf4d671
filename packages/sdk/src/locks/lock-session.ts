import { LOCK_MARGIN } from '../core/limits.ts';
import { LeaseSession, type LossReason } from '../leases/lease-session.ts';
import type { GrantedLease } from '../leases/leases.ts';

/** The lease of a lock. Its holder treats it as lost shortly before the registry can expire it. */
class LockLease extends LeaseSession {
  override get deadlineMs(): number {
    return super.deadlineMs - this.ttlMs * LOCK_MARGIN;
  }
}

/** An entry in a lock's queue. */
export type LockEntry = { readonly key: string; readonly createRevision: number };

export type LockEvent =
  /** The contender's key was written. */
  | { readonly type: 'entered'; readonly createRevision: number; readonly isAlone: boolean }
  /** The queue was read. `before` is the predecessor, and `isThere` tells whether the contender's key still exists. */
  | { readonly type: 'looked'; readonly isThere: boolean; readonly before: LockEntry | undefined }
  /** The contender has taken a place of the semaphore. */
  | { readonly type: 'taken'; readonly fence: number; readonly place: number }
  /** The predecessor has left, or a place may be free. */
  | { readonly type: 'moved' }
  /** All places are taken. */
  | { readonly type: 'full' }
  /** The contender's key was deleted, or its lease has ended. */
  | { readonly type: 'deleted' }
  /** Time has passed. */
  | { readonly type: 'time' }
  /** The holder releases the lock, or the waiter gives up. */
  | { readonly type: 'left' };

export type LockAction =
  | { readonly type: 'look'; readonly createRevision: number }
  | { readonly type: 'awaitLeaving'; readonly of: LockEntry }
  | { readonly type: 'takePlace'; readonly createRevision: number }
  | { readonly type: 'awaitPlace' }
  | { readonly type: 'hold'; readonly fence: number; readonly place: number }
  /** This precedes any action that lets another client acquire the lock. */
  | { readonly type: 'lose'; readonly reason: LossReason }
  | { readonly type: 'revoke' };

type State = 'entering' | 'looking' | 'waiting' | 'taking' | 'held' | 'lost' | 'left';

const NONE: readonly LockAction[] = [];

/**
 * One attempt to acquire a lock, from writing the key to revoking the lease. It is pure: events and the time go in, and
 * actions come out.
 *
 * The queue works as in etcd. Each contender writes a key, the oldest key holds the lock, and each waiter watches only
 * its predecessor. In a semaphore only the head of the queue waits for a place, and it leaves the queue when it has
 * one.
 *
 * `hold` is emitted only while the lease is certainly valid. `lose` is emitted before the holder can act on an expired
 * lease, provided that it calls `next` before each protected step.
 */
export class LockSession {
  readonly lease: LeaseSession;
  readonly #hasPlaces: boolean;
  #state: State = 'entering';
  #createRevision = 0;

  constructor({ ttlMs, sentAtMs, hasPlaces }: Omit<GrantedLease, 'id'> & { readonly hasPlaces: boolean }) {
    this.lease = new LockLease(ttlMs, sentAtMs);
    this.#hasPlaces = hasPlaces;
  }

  next(event: LockEvent, nowMs: number): readonly LockAction[] {
    if (event.type === 'left') return this.#leave();
    if (this.#state === 'lost' || this.#state === 'left') return NONE;
    const { deadlineMs, ttlMs } = this.lease;
    // A timer would have fired by now unless the process was paused.
    const isLate = nowMs >= deadlineMs + ttlMs * LOCK_MARGIN;
    this.lease.check(nowMs, isLate);
    if (this.lease.lost) return this.#lose(this.lease.lost);
    switch (event.type) {
      case 'entered':
        this.#createRevision = event.createRevision;
        return event.isAlone ? this.#first() : this.#findPredecessor();
      case 'looked':
        if (!event.isThere) return this.#lose('expired');
        if (!event.before) return this.#first();
        this.#state = 'waiting';
        return [{ type: 'awaitLeaving', of: event.before }];
      case 'taken':
        return this.#hold(event.fence, event.place);
      case 'full':
        this.#state = 'waiting';
        return [{ type: 'awaitPlace' }];
      case 'moved':
        return this.#state === 'waiting' ? this.#findPredecessor() : NONE;
      case 'deleted':
        return this.#lose('expired');
      case 'time':
        return NONE;
    }
  }

  #findPredecessor(): readonly LockAction[] {
    this.#state = 'looking';
    return [{ type: 'look', createRevision: this.#createRevision }];
  }

  #first(): readonly LockAction[] {
    if (!this.#hasPlaces) return this.#hold(this.#createRevision, 0);
    this.#state = 'taking';
    return [{ type: 'takePlace', createRevision: this.#createRevision }];
  }

  #hold(fence: number, place: number): readonly LockAction[] {
    this.#state = 'held';
    return [{ type: 'hold', fence, place }];
  }

  #lose(reason: LossReason): readonly LockAction[] {
    this.#state = 'lost';
    this.lease.lose(reason);
    return [{ type: 'lose', reason }];
  }

  #leave(): readonly LockAction[] {
    if (this.#state === 'left') return NONE;
    const told = this.#state === 'lost' ? NONE : this.#lose('revoked');
    this.#state = 'left';
    return [...told, { type: 'revoke' }];
  }
}
