import type { MemberState } from '../state/member-state.ts';

/** When a leader began a read-index round: before any of the round's heartbeats was sent. */
export type RoundStart = {
  /** The term that the member led. */
  readonly term: number;
  /** The time on its monotonic clock. */
  readonly atMs: number;
  /** The time on its wall clock, which also counts while the machine is suspended. */
  readonly wallMs: number;
};

/**
 * The last time at which a majority was known to follow this leader. It lets the leader renew leases without a round for each.
 *
 * No successor can have been elected before that time, however quick its election was. So one that exists has led for less
 * than `confirmationMs` when this member answers, and its `Lessor` adds more than that to every lease. This is no leader lease: it
 * does not show that there is no successor, so it must serve no read and no refusal.
 */
export class Confirmation {
  readonly #member: MemberState;
  #last: RoundStart | undefined;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Returns `undefined` unless this member leads. */
  noteStart(): RoundStart | undefined {
    const { raft, clock } = this.#member;
    return raft.role === 'leader'
      ? { term: raft.term, atMs: clock.nowMs(), wallMs: clock.wallMs() }
      : undefined;
  }

  /** Any member may be the successor, so a round counts only if each is known to add the time. The previous release does not. */
  onConfirmed(start: RoundStart): void {
    const { id, raft, options } = this.#member;
    const { voters, learners } = raft.confState;
    const addsTime = (member: bigint): boolean => member === id || options.transport.isCurrent(member);
    this.#last = voters.every(addsTime) && learners.every(addsTime) ? start : undefined;
  }

  get isRecent(): boolean {
    const { raft, clock, limits, isServing } = this.#member;
    const last = this.#last;
    if (last?.term !== raft.term || raft.role !== 'leader' || !isServing) return false;
    const ageMs = Math.max(clock.nowMs() - last.atMs, clock.wallMs() - last.wallMs);
    return ageMs < limits.confirmationMs;
  }
}
