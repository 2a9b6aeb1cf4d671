import { assert } from '@muster/base';
import { campaign, countOwnVote } from './candidate.ts';
import { type RaftConfig, validateConfig } from './config.ts';
import { maybeStand } from './follower.ts';
import { maybeCommit, type ProposedEntry, peerUnreachable, propose, snapshotSent } from './leader.ts';
import { encodeConfChange } from './protocol/conf-change-codec.ts';
import { type ConfChange, isMember, nextConfState } from './protocol/membership.ts';
import { type ConfState, type LogEntry, type Message, NONE, type NodeId } from './protocol/messages.ts';
import type { Ready, Role } from './ready.ts';
import { ReadyBuilder } from './ready-builder.ts';
import { afterConfChange } from './reconfigure.ts';
import { RaftState } from './state.ts';
import { type RaftStatus, statusOf } from './status.ts';
import { leaderGone, step, tick } from './step.ts';
import { startTransfer } from './transfer.ts';

/** An accepted proposal may still be lost. A refused one has had no effect. */
type ProposeResult =
  | { readonly accepted: true }
  | { readonly accepted: false; readonly reason: 'noLeader' | 'transferring' | 'overloaded' | 'notMember' };

/** A membership change can also be refused because another one is under way, or because it is invalid. */
export type ConfChangeResult =
  ProposeResult | { readonly accepted: false; readonly reason: 'confChangePending' | 'invalidConfChange' };

const ACCEPTED = { accepted: true } as const;

/**
 * One member of a raft group, pure and synchronous. Feed it `tick`, `step` and proposals; while `hasReady`, take a
 * Ready, do what it says, and report back with `onPersisted` and `onApplied`. No call does I/O or calls back.
 *  The driver makes Readys durable in order of number. Once a Ready is durable, append its entries to the log behind
 * `RaftConfig.log` (or, for a snapshot, reset that log to it), send `messagesAfterPersist`, call `onPersisted`. Apply
 * `committedEntries` in order; for a `config` entry call `applyConfChange` before `onApplied` passes it. Compact the
 * log only up to what is applied. On `softState` with another leader or term, ask pending reads again: they may be
 * lost, as any message may.
 */
export class RaftNode {
  readonly id: NodeId;
  readonly #s: RaftState;
  readonly #readys: ReadyBuilder;

  /** Throws `ConfigError`. */
  constructor(config: RaftConfig) {
    this.#s = new RaftState(validateConfig(config));
    this.id = this.#s.id;
    this.#readys = new ReadyBuilder(this.#s);
  }

  get term(): number {
    return this.#s.term;
  }

  get role(): Role {
    return this.#s.role;
  }

  /** NONE (0n) when unknown. */
  get leader(): NodeId {
    return this.#s.leader;
  }

  /** The highest index that this node knows to be committed. No Ready may have handed it out yet. */
  get commitIndex(): number {
    return this.#s.log.committed;
  }

  get confState(): ConfState {
    return this.#s.conf;
  }

  /** Advances time. A leader sends heartbeats at every tick. */
  tick(): void {
    tick(this.#s);
  }

  /**
   * Handles a message from another node. Votes and appends are accepted from unknown nodes, which may be members that
   * this node has not learnt of yet. Acknowledgements from unknown nodes are dropped.
   */
  step(message: Message): void {
    step(this.#s, message);
  }

  /**
   * Proposes entries in order, all or none. A follower forwards them to the leader in one message that is valid only in
   * the current term: once an entry of a later term is applied, they can no longer appear. If the leader refuses them,
   * a later Ready reports `context` in `refusedProposals`, unless it is 0.
   */
  propose(datas: readonly Uint8Array[], context = 0): ProposeResult {
    return this.#propose(
      datas.map((data) => ({ type: 'normal', data })),
      context,
    ) as ProposeResult;
  }

  /** Proposes a membership change. Only the leader validates it; a follower forwards it as in `propose`. */
  proposeConfChange(change: ConfChange, context = 0): ConfChangeResult {
    return this.#propose([{ type: 'config', data: encodeConfChange(change) }], context);
  }

  #propose(entries: readonly ProposedEntry[], context: number): ConfChangeResult {
    const s = this.#s;
    if (!isMember(s.conf, s.id)) return { accepted: false, reason: 'notMember' };
    if (s.role === 'leader') {
      const reason = propose(s, entries);
      return reason === undefined ? ACCEPTED : { accepted: false, reason };
    }
    if (s.leader === NONE) return { accepted: false, reason: 'noLeader' };
    s.send({ type: 'propose', from: s.id, to: s.leader, term: s.term, context, entries });
    return ACCEPTED;
  }

  /**
   * Asks for an index from which a local read is linearizable. The answer is a ReadState with the same `context` (a
   * whole number, the caller's choice) in a later Ready. It may never come, and it may come twice.
   */
  readIndex(context: number): ProposeResult {
    const s = this.#s;
    if (!isMember(s.conf, s.id)) return { accepted: false, reason: 'notMember' };
    if (s.role === 'leader') {
      return s.reads.add({ from: s.id, context }) ? ACCEPTED : { accepted: false, reason: 'overloaded' };
    }
    if (s.leader === NONE) return { accepted: false, reason: 'noLeader' };
    s.send({ type: 'readIndex', from: s.id, to: s.leader, term: s.term, context });
    return ACCEPTED;
  }

  /** Stands for election now, by a pre-vote first, if this node is a voter that could lead. */
  campaign(): void {
    campaign(this.#s, 'preElection');
  }

  /**
   * Reports that the process of `peer` has died, as a connection reset suggests. If it was the leader, the survivors
   * elect another without waiting for the timeout. A false alarm is harmless, because this starts pre-votes only.
   */
  leaderGone(peer: NodeId): void {
    leaderGone(this.#s, peer);
  }

  /** Hands leadership to a voter; a follower forwards the request. Aborts after an election timeout. */
  transferLeadership(target: NodeId): void {
    const s = this.#s;
    if (s.role === 'leader') return startTransfer(s, target);
    if (s.leader === NONE) return;
    s.send({ type: 'transferLeader', from: s.id, to: s.leader, term: s.term, target });
  }

  /** A message to `peer` could not be sent. */
  reportUnreachable(peer: NodeId): void {
    if (this.#s.role === 'leader') peerUnreachable(this.#s, peer);
  }

  /** Reports whether `peer` has received all data of the snapshot that a 'snapshot' message announced. */
  reportSnapshot(peer: NodeId, ok: boolean): void {
    if (this.#s.role === 'leader') snapshotSent(this.#s, peer, ok);
  }

  get hasReady(): boolean {
    return this.#readys.hasReady;
  }

  /** Returns the driver's next work. More Readys may be taken before the first is acknowledged. */
  takeReady(): Ready {
    return this.#readys.take();
  }

  /** Ready `number` and all before it are durable, and the log behind `RaftConfig.log` shows it. */
  onPersisted(number: number): void {
    if (!this.#readys.persisted(number)) return;
    const s = this.#s;
    assert(s.durable.term <= s.term, 'the durable term is ahead of the current one');
    countOwnVote(s);
    const self = s.self;
    if (s.role === 'leader' && self?.maybeAdvance(s.log.stableIndex)) maybeCommit(s);
  }

  /** All committed entries up to `index` have been applied. */
  onApplied(index: number): void {
    this.#s.log.appliedTo(index);
    maybeStand(this.#s);
  }

  /**
   * Applies a committed membership change and returns the new configuration. An invalid change, which a leader would
   * not have appended, is ignored by every member alike.
   */
  applyConfChange(change: ConfChange): ConfState {
    const s = this.#s;
    const next = nextConfState(s.conf, change);
    if (typeof next === 'string') return s.conf;
    assert(next.voters.length > 0, 'a configuration has a voter');
    s.setConf(next);
    afterConfChange(s);
    return next;
  }

  status(): RaftStatus {
    return statusOf(this.#s);
  }

  /** The term at an index, `undefined` when it is compacted or not there. */
  termAt(index: number): number | undefined {
    return this.#s.log.term(index);
  }

  /** An entry of the log, durable or not, `undefined` when it is compacted or not there. For checks, not for bulk. */
  entryAt(index: number): LogEntry | undefined {
    const { log } = this.#s;
    return index >= log.firstIndex && index <= log.lastIndex
      ? log.entries(index, 0, index + 1)[0]
      : undefined;
  }
}
