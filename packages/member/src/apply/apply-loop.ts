import { assert, IntegerMap, mark, type Steps } from '@muster/base';
import { type ApplyOutcome, changesPermissions, decodeCommand, revokedLease } from '@muster/kv';
import { type ConfState, decodeConfChange, type LogEntry, type SnapshotMeta } from '@muster/raft';
import { commitAt } from '../replication/raft-meta.ts';
import { type Applying, afterResponse, beforeResponse, onTermApplied } from './effects.ts';
import { revokeWatches } from './watch-permissions.ts';

type Decoded = ReturnType<typeof decodeCommand>;
type Applied = { readonly decoded: Decoded; readonly outcome: ApplyOutcome };

/** A command that takes more than one iteration of the main loop. */
type Long = { readonly entry: LogEntry; readonly decoded: Decoded; readonly steps: Steps<ApplyOutcome> };

/**
 * Applies committed entries in order, in batches bounded by time and count. Each batch is one engine unit, together
 * with the index that it reaches. The queue is bounded by raft's flow control and by `applyLagMax`.
 *
 * A long command gets an engine unit of its own and is suspended between iterations of the main loop, so that other
 * work goes on. Until it is complete, reads see the state before it, and so does a restart after a crash.
 */
export class ApplyLoop {
  readonly #member: Applying;
  #queue: LogEntry[] = [];
  #head = 0;
  #long: Long | undefined;
  /** The leases that queued entries revoke, each with the index of the last such entry. */
  readonly #revoked = new IntegerMap<bigint, number>();
  /** The index of the last queued entry that changes users, roles or authentication. */
  #authChangeIndex = 0;
  /** The newest revision that was published to the watch hub. */
  #revision: number;

  constructor(member: Applying) {
    this.#member = member;
    this.#revision = member.machine.currentRevision;
  }

  /** True while a command is half done: nothing else may write to the engine. */
  get busy(): boolean {
    return this.#long !== undefined;
  }

  /** Whether a committed entry that is not applied yet revokes the lease. */
  willRevoke(lease: bigint): boolean {
    return (this.#revoked.get(lease) ?? 0) > this.#member.meta.index;
  }

  /** Whether a committed entry that is not applied yet changes users, roles or authentication. */
  get willChangePermissions(): boolean {
    return this.#authChangeIndex > this.#member.meta.index;
  }

  push(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      this.#queue.push(entry);
      if (entry.type === 'config') continue;
      if (changesPermissions(entry.data)) this.#authChangeIndex = entry.index;
      const lease = revokedLease(entry.data);
      if (lease !== undefined) this.#revoked.set(lease, entry.index);
    }
    this.#member.committed += entries.length;
    this.#member.counters.proposalsCommitted += entries.length;
  }

  /** Drops the queue and continues from `meta`, after a snapshot has replaced the state. */
  restart(meta: SnapshotMeta): void {
    if (this.#long) mark('member: snapshot-ends-a-long-command');
    this.#long = undefined;
    this.#member.committed = meta.index;
    this.#revision = this.#member.machine.currentRevision;
    this.#member.meta = meta;
    this.#queue = [];
    this.#head = 0;
    this.#revoked.clear();
  }

  /** Applies one batch, or continues a long command. Returns whether more is left. */
  run(): boolean {
    const { machine, hub, counters } = this.#member;
    // Previous values cost a read each, and only watches need them. `#goOn` covers a watch that starts later.
    if (!this.busy) machine.wantPrevValues = hub.active;
    return counters.applying(() => this.#applyBatch());
  }

  #applyBatch(): boolean {
    const { machine, engine, clock, limits, meta, hub } = this.#member;
    const endMs = clock.nowMs() + limits.applySliceMs;
    if (this.#long) {
      engine.resumeUnit();
      return this.#goOn(this.#long, endMs);
    }
    const end = Math.min(this.#queue.length, this.#head + limits.applyBatchMax);
    if (this.#head === end) return false;
    const done: Applied[] = [];
    const authBefore = machine.auth.generation;
    let { index, term, confState } = meta;
    let long: Long | undefined;
    let watchCost = 0;
    // A change of permissions ends the batch, so that watches are checked before they get later events.
    while (this.#head < end && machine.auth.generation === authBefore) {
      const entry = this.#queue[this.#head] as LogEntry;
      assert(entry.index === index + 1, () => `applying entry ${entry.index} after ${index}`);
      if (entry.type === 'config') confState = this.#configure(entry, confState, done);
      else if (entry.data.length > 0) {
        long = this.#apply(entry, done);
        if (long) break;
        const { events, earlierEvents } = (done.at(-1) as Applied).outcome;
        watchCost += hub.costOf(events) + (earlierEvents ? hub.costOf(earlierEvents) : 0);
      }
      this.#head++;
      index = entry.index;
      term = entry.term;
      // Events are published after the batch, so its time limit does not cover them.
      if (watchCost >= 1 || clock.nowMs() >= endMs) break;
    }
    if (machine.auth.generation !== authBefore && this.#head < end)
      mark('member: change-of-permissions-cuts-a-batch');
    if (index > meta.index) this.#commit({ index, term, confState }, done, authBefore);
    return long ? this.#goOn(long, endMs) : this.#head < this.#queue.length;
  }

  /** Continues a long command until it is complete or `endMs` is reached. */
  #goOn(long: Long, endMs: number): boolean {
    const { entry, decoded, steps } = long;
    this.#long = long;
    const { machine, hub } = this.#member;
    machine.changeListener = hub;
    if (hub.active) machine.wantPrevValues = true;
    for (;;) {
      const step = steps.next();
      if (step.done) {
        this.#long = undefined;
        this.#head++;
        const { index, term } = entry;
        const done = [{ decoded, outcome: step.value }];
        this.#commit({ ...this.#member.meta, index, term }, done, this.#member.machine.auth.generation);
        return this.#head < this.#queue.length;
      }
      if (this.#member.clock.nowMs() < endMs) continue;
      mark('member: long-command-left-for-other-work');
      this.#member.engine.suspendUnit();
      return true;
    }
  }

  /** Commits the engine unit, and then reports what it holds in the order of the log. */
  #commit(meta: SnapshotMeta, done: readonly Applied[], authBefore: number): void {
    const member = this.#member;
    const before = member.meta;
    assert(meta.index <= member.committed, 'an entry was applied that raft has not committed');
    this.#trim();
    member.meta = meta;
    commitAt(member.engine, member.machine, meta);
    for (const { outcome } of done) if (outcome.revision !== this.#revision) this.#publish(outcome);
    for (const applied of done) this.#respond(applied);
    if (meta.term > before.term) onTermApplied(member, meta.term);
    if (member.machine.auth.generation !== authBefore) revokeWatches(member);
    member.raft.onApplied(meta.index);
    member.reads.onApplied(meta.index);
  }

  /**
   * Applies a membership change. The table of members accepts or rejects it, identically on every member, and raft's
   * configuration follows in the same engine unit.
   */
  #configure(entry: LogEntry, before: ConfState, done: Applied[]): ConfState {
    const change = decodeConfChange(entry.data);
    const decoded = decodeCommand(change.context);
    const outcome = this.#member.machine.apply(decoded.command, decoded.origin, entry.index);
    done.push({ decoded, outcome });
    if ('error' in outcome) {
      mark('member: committed-membership-change-does-not-take-place');
      return before;
    }
    return this.#member.raft.applyConfChange(change);
  }

  /** Applies a short command. A long one is returned after its first step, which changes nothing. */
  #apply(entry: LogEntry, done: Applied[]): Long | undefined {
    const decoded = decodeCommand(entry.data);
    const steps = this.#member.machine.applySteps(decoded.command, decoded.origin, entry.index);
    const first = steps.next();
    if (!first.done) return { entry, decoded, steps };
    done.push({ decoded, outcome: first.value });
    return undefined;
  }

  #publish({ revision, events, earlierEvents }: ApplyOutcome): void {
    this.#revision = revision;
    if (earlierEvents) this.#member.hub.publish(revision - 1, earlierEvents);
    this.#member.hub.publish(revision, events);
  }

  #respond({ decoded: { requestId, command, origin }, outcome }: Applied): void {
    const member = this.#member;
    const isOwn = requestId.member === member.id;
    member.counters.onApplied(command, outcome, isOwn);
    beforeResponse(member, command, origin, outcome);
    if (isOwn) member.proposer.pending.complete(requestId.sequence, outcome);
    afterResponse(member, command);
  }

  #trim(): void {
    if (this.#head < 4096 && this.#head < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#head);
    this.#head = 0;
    const first = this.#queue[0]?.index ?? Number.POSITIVE_INFINITY;
    for (const [lease, index] of this.#revoked) if (index < first) this.#revoked.delete(lease);
  }
}
