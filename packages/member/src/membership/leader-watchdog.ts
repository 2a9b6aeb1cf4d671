import { mark } from '@muster/base';
import type { MemberState } from '../state.ts';

/** Checks in a row without a leader after which a watch that wants one is canceled (etcd: 3). */
const MISSED_MAX = 3;
/** Watches ended at a time. */
const ENDS_MAX = 500;

/**
 * Watches whose callers want them to end when the member is cut off from the cluster (etcd's metadata `hasleader`):
 * once an election timeout it is looked whether it follows a leader. One that hears it and has no room on its disk for
 * what it says does not.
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

  /** There has been no leader for so long that this is no election. */
  get lost(): boolean {
    return this.#missed >= MISSED_MAX;
  }

  /** It has been with a majority in this life, and is still. */
  get hasMajority(): boolean {
    // A learner is no part of a majority, and never gives its leader up.
    if (this.#member.isLearner) return false;
    return this.#member.isFollowing || (this.#hasFollowed && !this.lost);
  }

  /** Called with each heartbeat. Thousands of watches end over several: members that look for a leader need the time. */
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
