import { mark } from '@muster/base';
import { type ConfChangeStep, NONE, type NodeId, type PeerStatus } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';

/** Transfers leadership to another voter. */
export class LeadershipTransfer {
  readonly #member: MemberState;
  #steppingDown = false;
  readonly #waiting = new Set<() => void>();

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** `done` gets true once `target` leads, and false on timeout, if it disconnects, or if another member takes over. */
  transfer(target: NodeId, timeoutMs: number, done: (leads: boolean) => void): void {
    const self = this.#member.id;
    if (this.#member.raft.leader === target) return done(true);
    const finish = (leads: boolean) => {
      this.#waiting.delete(check);
      this.#member.clock.cancel(timer);
      done(leads);
    };
    const check = () => {
      const leader = this.#member.raft.leader;
      if (leader !== NONE && leader !== self) finish(leader === target);
      else if (!this.#member.isConnected(target)) {
        mark('member: successor-went-away');
        finish(false);
      }
    };
    const timer = this.#member.clock.schedule(timeoutMs, () => finish(false));
    this.#waiting.add(check);
    this.#member.raft.transferLeadership(target);
  }

  /** Transfers to the best successor if this member leads. Calls `done` after an election timeout at the latest. */
  toSuccessor(done: () => void): void {
    const target = this.#member.raft.role === 'leader' ? this.#successor() : undefined;
    if (target === undefined) return done();
    const to = target.toString(16);
    this.#member.options.log('info', 'transferring leadership', { to });
    this.transfer(target, this.#member.options.electionMs, (leads) => {
      if (!leads) this.#member.options.log('warn', 'leadership was not transferred', { to });
      done();
    });
  }

  /**
   * A leader transfers leadership before its own removal, and its successor proposes the change. Otherwise it could
   * leave before the others know that the change is committed, and they could not elect a leader without it.
   */
  beforeChange(step: ConfChangeStep): void {
    const { id, role } = this.#member.raft;
    if (role !== 'leader' || step.type !== 'remove' || step.node !== id) return;
    const target = this.#successor();
    if (target === undefined) return;
    mark('member: leadership-transferred-before-its-own-removal');
    this.#member.raft.transferLeadership(target);
  }

  /** Transfers leadership because the disk hangs, or has no room for the log or for a snapshot that a peer needs. */
  stepDown(): void {
    if (this.#steppingDown) return;
    mark('member: leader-with-a-full-disk-gives-up');
    this.#steppingDown = true;
    this.toSuccessor(() => {
      this.#steppingDown = false;
    });
  }

  /** Checks the running transfers after the leader or the connected peers have changed. */
  onChange(): void {
    for (const check of [...this.#waiting]) check();
  }

  /** Picks a connected voter, preferring one that responded recently and then the one with the longest log. */
  #successor(): NodeId | undefined {
    const { peers, confState } = this.#member.raft.status();
    let best: PeerStatus | undefined;
    for (const peer of peers) {
      const { id, recentActive, match } = peer;
      if (id === this.#member.id || !confState.voters.includes(id) || !this.#member.isConnected(id)) continue;
      const isBetter = best?.recentActive === recentActive ? match > best.match : recentActive;
      if (!best || isBetter) best = peer;
    }
    return best?.id;
  }
}
