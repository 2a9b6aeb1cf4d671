import { mark } from '@muster/base';
import type { MemberState } from '../state.ts';

/** The leader counts as lost after this many checks in a row without one (etcd: 3). */
const MISSED_MAX = 3;
/** One tick cancels at most this many watches. */
const ENDS_MAX = 500;

/**
 * Notices when the member is cut off from the cluster, and then cancels the watches that require a leader (etcd's
 * metadata `hasleader`). It checks once per election timeout. A follower with a full disk counts as cut off.
 */
export class LeaderWatchdog {
  readonly #member: MemberState;
  /** Each function cancels one watch that requires a leader. */
  readonly watches = new Set<() => void>();
  #missed = 0;
  #hasFollowed = false;
  #nextMs = 0;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** The member has been without a leader for longer than an election takes. */
  get lost(): boolean {
    return this.#missed >= MISSED_MAX;
  }

  /** The member has been in touch with a majority since it started, and has not lost it. */
  get hasMajority(): boolean {
    // A learner is no part of a majority, and never gives its leader up.
    if (this.#member.isLearner) return false;
    return this.#member.isFollowing || (this.#hasFollowed && !this.lost);
  }

  /** Spreads the cancellation of many watches over several ticks, so that it does not delay an election. */
  tick(nowMs: number): void {
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + this.#member.options.electionMs;
      this.#missed = this.#member.isFollowing ? 0 : this.#missed + 1;
      if (this.#missed === 0) this.#hasFollowed = true;
    }
    if (!this.lost || this.watches.size === 0 || this.#member.isFollowing) return;
    mark('member: watches-end-without-a-leader');
    for (const end of [...this.watches].slice(0, ENDS_MAX)) {
      this.watches.delete(end);
      end();
    }
  }
}
