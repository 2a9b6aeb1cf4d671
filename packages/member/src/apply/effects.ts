import { mark } from '@muster/base';
import type { ApplyOutcome, Command, Event, StateMachine, WatchHub } from '@muster/kv';
import type { ConfChange, ConfState, RaftNode, SoftState } from '@muster/raft';
import type { Tallies } from '../counters.ts';
import type { Lessor } from '../leases/lessor.ts';
import { confChangeSteps, type Membership } from '../membership/membership.ts';
import type { HandOver } from '../replication/hand-over.ts';
import type { LeaderLink } from '../requests/member-calls.ts';
import type { Proposer } from '../requests/proposer.ts';
import type { ReadBarrier } from '../requests/read-barrier.ts';
import type { ApplyListener } from './apply-loop.ts';
import { followTokens, type SimpleTokens } from './simple-tokens.ts';
import { reasonAgainstWatch } from './watch-rights.ts';

type Parts = {
  readonly raft: RaftNode;
  readonly machine: () => StateMachine;
  readonly soft: () => SoftState;
  readonly hub: WatchHub;
  readonly tokens: SimpleTokens;
  readonly tallies: Tallies;
  readonly proposer: Proposer;
  readonly reads: ReadBarrier;
  readonly lessor: Lessor;
  readonly link: LeaderLink;
  readonly membership: Membership;
  readonly handOver: HandOver;
  readonly wake: () => void;
};

/** What applied entries lead to on this member besides the state: its callers, watches, tokens, leases and peers. */
export class ApplyEffects implements ApplyListener {
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  onConfig(change: ConfChange): ConfState {
    return this.#parts.raft.applyConfChange(change);
  }

  onNewTerm(term: number): void {
    const { proposer, lessor, link, soft, wake } = this.#parts;
    proposer.onNewTerm(term);
    const { role, term: current } = soft();
    if (role === 'leader' && current === term) {
      lessor.promote();
      link.onLeaderChange();
    }
    wake();
  }

  onRevision(revision: number, events: readonly Event[]): void {
    const { hub, machine } = this.#parts;
    if (machine().wantPrevValues || !hub.active) return hub.publish(revision, events);
    // Somebody began to watch after the change began, which nobody wanted to hear of then.
    mark('member: watch-begins-during-a-long-command');
    const whole = { maxRevisions: 1, maxBytes: Number.POSITIVE_INFINITY };
    hub.publish(revision, machine().eventsBetween(revision, revision, whole).events);
  }

  onCommand(command: Command, outcome: ApplyOutcome, sequence: number): void {
    const { tallies, tokens, lessor, machine, proposer } = this.#parts;
    tallies.onApplied(command, outcome, sequence !== 0);
    const result = 'result' in outcome ? outcome.result : outcome.applied;
    if (result) {
      followTokens(tokens, command, result);
      if (command.type === 'leaseGrant') {
        const granted = machine().leases.get(command.id);
        if (granted) lessor.onGranted(command.id, granted.ttlSeconds);
      } else if (command.type === 'leaseRevoke' || command.type === 'leaseRevokeUnused') {
        lessor.onRevoked(command.id);
      }
    }
    if (sequence !== 0) proposer.complete(sequence, outcome);
    // Reads wait for it.
    if (command.type === 'storeEpoch') this.#parts.wake();
    if (confChangeSteps(command) || command.type === 'memberUpdate') this.#onMembers();
    // Who wants to join is told by the others which of them have started.
    else if (command.type === 'memberAttributes') this.#parts.membership.refresh();
  }

  onAuthChange(): void {
    const { hub, machine } = this.#parts;
    hub.revoke((holder, range) => reasonAgainstWatch(machine().auth, holder, range));
  }

  onApplied(index: number): void {
    this.#parts.raft.onApplied(index);
    this.#parts.reads.onApplied(index);
  }

  /** An image took the place of entries, which may have changed the members, and ended tokens and rights. */
  onImage(): void {
    this.#parts.membership.refresh();
    this.#parts.tokens.clear();
    this.onAuthChange();
  }

  /** The members changed, or a change of them was over without effect: another one may follow. */
  #onMembers(): void {
    const { membership, proposer, handOver, wake } = this.#parts;
    membership.refresh();
    proposer.retryUnsent();
    handOver.onChange();
    wake();
  }
}
