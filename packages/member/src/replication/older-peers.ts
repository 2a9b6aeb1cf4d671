/**
 * Keeps acts from members of an earlier release, which would stop at one. Acts change only the log and not the state, so a snapshot
 * takes such a member past them. docs/internals/decisions/0075-one-entry-for-one-act.md has the reasons.
 */
import { mark } from '@muster/base';
import { isAct } from '@muster/kv';
import type { Entry, Message, NodeId } from '@muster/raft';
import type { MemberState } from '../state/member-state.ts';

/** The first version of the peer protocol whose members read acts. */
const ACTS_PROTOCOL = 2;

const holdsAct = ({ type, data }: Pick<Entry, 'type' | 'data'>): boolean => type !== 'config' && isAct(data);

export class OlderPeers {
  readonly #member: MemberState;
  /** The number of members that are being added through this one. */
  #additions = 0;
  #unreadableIndex = 0;

  constructor(member: MemberState) {
    this.#member = member;
  }

  /** Whether acts may be proposed now. Nothing is known of a member that is down. */
  get allowActs(): boolean {
    const { id, options, raft } = this.#member;
    const { voters, learners } = raft.confState;
    const readsActs = (peer: NodeId) =>
      peer === id || (options.transport.getProtocol(peer) ?? 0) >= ACTS_PROTOCOL;
    if (this.#additions > 0 || voters.length === 0) return false;
    return voters.every(readsActs) && learners.every(readsActs);
  }

  /** Allows no acts while a member is added. A sole voter needs the new one to commit what follows the addition. */
  async duringAddition<T>(add: () => Promise<T>): Promise<T> {
    this.#additions++;
    try {
      return await add();
    } finally {
      this.#additions--;
    }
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
}
