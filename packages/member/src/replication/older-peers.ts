/**
 * Keeps acts from members of an earlier release, which would stop at one. Acts change only the log and not the state, so a snapshot
 * takes such a member past them. docs/internals/decisions/0075-one-entry-for-one-act.md has the reasons.
 */
import { mark } from '@muster/base';
import { isAct } from '@muster/kv';
import type { Entry, Message, NodeId } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';
import { entriesAfter } from './recovery.ts';

/** The first version of the peer protocol whose members read acts. */
const ACTS_PROTOCOL = 2;
/** A member that stops looks this often whether it has applied its acts. */
const POLL_MS = 10;

const UNAPPLIED_TEXT =
  'this member stops with entries in its log that 1.0.0-rc.2 cannot read: before you go back to that release, start ' +
  'this one again, and stop it while the cluster has a leader';

const holdsAct = ({ type, data }: Pick<Entry, 'type' | 'data'>): boolean => type !== 'config' && isAct(data);

export class OlderPeers {
  readonly #member: MemberState;
  #isLeaving = false;
  #unreadableIndex = 0;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /**
   * Whether acts may be proposed now. A member that is down may return with an earlier release. If it is one of two voters, it may
   * also have left an act that nobody could commit without it.
   */
  get allowActs(): boolean {
    const { id, options, raft } = this.#member;
    const { voters, learners } = raft.confState;
    const readsActs = (peer: NodeId) =>
      peer === id || (options.transport.getProtocol(peer) ?? 0) >= ACTS_PROTOCOL;
    if (this.#isLeaving || voters.length === 0 || voters.length === 2) return false;
    return voters.every(readsActs) && learners.every(readsActs);
  }

  /** An older peer needs the act at this index, so the log should drop it, which makes raft send a snapshot. */
  get unreadableIndex(): number {
    return this.#unreadableIndex;
  }

  /** Whether a message must not be sent, because it has an act that its receiver cannot read. */
  withholds(message: Message): boolean {
    const { options, engine } = this.#member;
    if (message.type !== 'append' && message.type !== 'propose') return false;
    if ((options.transport.getProtocol(message.to) ?? ACTS_PROTOCOL) >= ACTS_PROTOCOL) return false;
    const at = message.entries.findIndex(holdsAct);
    if (at < 0) return false;

    mark('member: act-withheld-from-an-older-peer');
    if (message.type === 'append') {
      this.#unreadableIndex = Math.max(this.#unreadableIndex, message.prevIndex + 1 + at);
      engine.flush(() => this.#member.wake());
    }
    return true;
  }

  /** Whether a message must be ignored, because it brings an act to a member that is about to stop. */
  ignores(message: Message): boolean {
    if (!this.#isLeaving || (message.type !== 'append' && message.type !== 'propose')) return false;
    return message.entries.some(holdsAct);
  }

  /**
   * Takes no more acts, and calls `done` once those in the log are applied, so that an earlier release can start from this data
   * directory. It waits for an election timeout at most.
   */
  leave(done: () => void): void {
    const { clock, options } = this.#member;
    const endMs = clock.nowMs() + options.electionMs;
    const poll = (): void => {
      const { raft, memoryLog, applied } = this.#member;
      const isWriting = raft.status().stableIndex < raft.status().lastIndex;
      const hasActs = entriesAfter(memoryLog, applied).some(holdsAct);
      if ((isWriting || hasActs) && clock.nowMs() < endMs) {
        mark('member: stop-waits-for-the-log');
        return void clock.schedule(POLL_MS, poll);
      }
      if (hasActs) options.log('warn', UNAPPLIED_TEXT);
      done();
    };
    this.#isLeaving = true;
    poll();
  }
}
