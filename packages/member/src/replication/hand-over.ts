import { mark } from '@muster/base';
import { type ConfChangeStep, NONE, type NodeId, type PeerStatus } from '@muster/raft';
import type { MemberState } from '../state.ts';

/** Moves leadership to another voter and says when it leads. */
export class HandOver {
  readonly #member: MemberState;
  #givingUp = false;
  readonly #waiting = new Set<() => void>();

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** `done` says whether `target` leads now; false after `timeoutMs`, when it went away, or another took over. */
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

  /** Makes another voter lead, if this member does and there is one; `done` comes when it does, or after a time. */
  toAnother(done: () => void): void {
    const target = this.#member.raft.role === 'leader' ? this.#successor() : undefined;
    if (target === undefined) return done();
    const to = target.toString(16);
    this.#member.options.log('info', 'handing leadership over', { to });
    this.transfer(target, this.#member.options.electionMs, (leads) => {
      if (!leads) this.#member.options.log('warn', 'leadership was not handed over', { to });
      done();
    });
  }

  /**
   * Before a leader lets a change into its log that removes itself, it makes another one lead, which then takes the
   * change: else it could be gone before the others know that the change is committed, and could not elect without it.
   */
  beforeChange(steps: readonly ConfChangeStep[]): void {
    const { id, role } = this.#member.raft;
    if (role !== 'leader' || !steps.some(({ type, node }) => type === 'remove' && node === id)) return;
    const target = this.#successor();
    if (target === undefined) return;
    mark('member: leader-hands-over-before-its-own-removal');
    this.#member.raft.transferLeadership(target);
  }

  /** A leader that cannot write its own log applies nothing and answers no renewal: somebody else should lead. */
  giveUp(): void {
    if (this.#givingUp) return;
    mark('member: leader-with-a-full-disk-gives-up');
    this.#givingUp = true;
    this.toAnother(() => {
      this.#givingUp = false;
    });
  }

  /** The leader changed, or a peer went away. */
  onChange(): void {
    for (const check of [...this.#waiting]) check();
  }

  /** Of the voters connected, one that answers rather than one that stands still, and then the furthest along. */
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
