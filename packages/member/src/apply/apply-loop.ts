import { assert, type Clock, mark, type Steps } from '@muster/base';
import type { KvError } from '@muster/contract';
import {
  type ApplyOutcome,
  type Command,
  decodeCommand,
  type Engine,
  type Event,
  type StateMachine,
} from '@muster/kv';
import {
  type ConfChange,
  type ConfState,
  decodeConfChange,
  type Entry,
  type SnapshotMeta,
} from '@muster/raft';
import { encodeRaftMeta, RAFT_META_KEY } from '../replication/raft-meta.ts';

type Decoded = ReturnType<typeof decodeCommand>;
type Applied = { readonly decoded: Decoded; readonly outcome: ApplyOutcome };

/** What the apply loop tells its member, after the unit is sealed and in the order of the log. */
export type ApplyListener = {
  /** A change that takes place: returns the configuration in force from now on. Called before the unit is sealed. */
  readonly onConfig: (change: ConfChange) => ConfState;
  /** The first entry of a term later than any applied before. */
  readonly onNewTerm: (term: number) => void;
  /** The events are complete if they were wanted as the change began (`StateMachine.wantPrevValues`). */
  readonly onRevision: (revision: number, events: readonly Event[]) => void;
  /** `sequence` is of this member's own requests; 0 for others'. */
  readonly onCommand: (command: Command, outcome: ApplyOutcome, sequence: number) => void;
  /** Users, roles or what they may do changed; after the events before the change and before any that follow. */
  readonly onAuthChange: () => void;
  readonly onApplied: (index: number) => void;
};

/** A command that takes more than one turn. */
type Long = { readonly entry: Entry; readonly decoded: Decoded; readonly steps: Steps<ApplyOutcome> };

/**
 * Applies committed entries in order, for a bounded time and count, each batch one unit of the engine together with the
 * index it reaches. The queue is bounded by what raft hands out and by refusing proposals while it is long.
 *
 * A command that takes long is a unit of its own and is left and taken up again, so that everything else goes on. Reads
 * see the state before it until it is whole, and a crash meanwhile leaves that state.
 */
export class ApplyLoop {
  readonly #engine: Engine;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #self: bigint;
  readonly #batchMax: number;
  readonly #sliceMs: number;
  readonly #listener: ApplyListener;
  #machine: StateMachine;
  #meta: SnapshotMeta;
  #queue: Entry[] = [];
  #head = 0;
  #long: Long | undefined;
  /** The newest that was told. */
  #revision: number;

  constructor(options: {
    readonly engine: Engine;
    readonly clock: Pick<Clock, 'nowMs'>;
    readonly machine: StateMachine;
    readonly self: bigint;
    readonly meta: SnapshotMeta;
    readonly batchMax: number;
    /** How long one `run` may take, in milliseconds, about. */
    readonly sliceMs: number;
    readonly listener: ApplyListener;
  }) {
    this.#engine = options.engine;
    this.#clock = options.clock;
    this.#machine = options.machine;
    this.#revision = options.machine.currentRevision;
    this.#self = options.self;
    this.#meta = options.meta;
    this.#batchMax = options.batchMax;
    this.#sliceMs = options.sliceMs;
    this.#listener = options.listener;
  }

  get applied(): number {
    return this.#meta.index;
  }

  get meta(): SnapshotMeta {
    return this.#meta;
  }

  get queued(): number {
    return this.#queue.length - this.#head;
  }

  /** True while a command is half done: nothing else may write to the engine. */
  get busy(): boolean {
    return this.#long !== undefined;
  }

  push(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.push(entry);
  }

  /** A snapshot took the place of everything. */
  restart(machine: StateMachine, meta: SnapshotMeta): void {
    if (this.#long) mark('member: image-ends-a-long-command');
    this.#long = undefined;
    this.#machine = machine;
    this.#revision = machine.currentRevision;
    this.#meta = meta;
    this.#queue = [];
    this.#head = 0;
  }

  /** Applies one batch, or goes on with a long command; true when there is more. */
  run(): boolean {
    const endMs = this.#clock.nowMs() + this.#sliceMs;
    if (this.#long) {
      this.#engine.takeUp();
      return this.#goOn(this.#long, endMs);
    }
    const end = Math.min(this.#queue.length, this.#head + this.#batchMax);
    if (this.#head === end) return false;
    const done: Applied[] = [];
    const authBefore = this.#machine.auth.revision;
    let { index, term, confState } = this.#meta;
    let long: Long | undefined;
    // A change of rights ends the batch: watches are judged by it before they get what follows.
    while (this.#head < end && this.#machine.auth.revision === authBefore) {
      const entry = this.#queue[this.#head] as Entry;
      assert(entry.index === index + 1, () => `applying entry ${entry.index} after ${index}`);
      if (entry.type === 'config') confState = this.#configure(entry, confState, done);
      else if (entry.data.length > 0) {
        long = this.#apply(entry, done);
        if (long) break;
      }
      this.#head++;
      index = entry.index;
      term = entry.term;
      if (this.#clock.nowMs() >= endMs) break;
    }
    if (this.#machine.auth.revision !== authBefore && this.#head < end)
      mark('member: change-of-rights-cuts-a-batch');
    if (index > this.#meta.index) this.#seal({ index, term, confState }, done, authBefore);
    return long ? this.#goOn(long, endMs) : this.#head < this.#queue.length;
  }

  /** Until the time is up. */
  #goOn(long: Long, endMs: number): boolean {
    const { entry, decoded, steps } = long;
    this.#long = long;
    for (;;) {
      const step = steps.next();
      if (step.done) {
        this.#long = undefined;
        this.#head++;
        const { index, term } = entry;
        const done = [{ decoded, outcome: step.value }];
        this.#seal({ ...this.#meta, index, term }, done, this.#machine.auth.revision);
        return this.#head < this.#queue.length;
      }
      if (this.#clock.nowMs() < endMs) continue;
      mark('member: long-command-left-for-other-work');
      this.#engine.setAside();
      return true;
    }
  }

  /** Ends the unit and tells what is in it. */
  #seal(meta: SnapshotMeta, done: readonly Applied[], authBefore: number): void {
    const termBefore = this.#meta.term;
    this.#trim();
    this.#meta = meta;
    this.#engine.put('meta', RAFT_META_KEY, encodeRaftMeta(meta));
    this.#machine.flushMeta();
    this.#engine.commit(meta.index);
    this.#report(done, termBefore);
    if (this.#machine.auth.revision !== authBefore) this.#listener.onAuthChange();
    this.#listener.onApplied(meta.index);
  }

  /**
   * The members' table decides whether a change takes place, on every member alike; raft's configuration follows it in
   * the same unit. Without a context there is nothing to decide (a joint configuration is left).
   */
  #configure(entry: Entry, before: ConfState, done: Applied[]): ConfState {
    const change = decodeConfChange(entry.data);
    if (change.context.length > 0) {
      const decoded = decodeCommand(change.context);
      const outcome = this.#machine.apply(decoded.command, decoded.origin, entry.index);
      done.push({ decoded, outcome });
      if (outcomeError(outcome)) {
        mark('member: committed-membership-change-does-not-take-place');
        return before;
      }
    }
    return this.#listener.onConfig(change);
  }

  /** Applies a command, or returns it after its first step, which changes nothing. */
  #apply(entry: Entry, done: Applied[]): Long | undefined {
    const decoded = decodeCommand(entry.data);
    const steps = this.#machine.applySteps(decoded.command, decoded.origin, entry.index);
    const first = steps.next();
    if (!first.done) return { entry, decoded, steps };
    done.push({ decoded, outcome: first.value });
    return undefined;
  }

  #report(done: readonly Applied[], termBefore: number): void {
    for (const { outcome } of done) {
      if (outcome.revision === this.#revision) continue;
      this.#revision = outcome.revision;
      this.#listener.onRevision(outcome.revision, outcome.events);
    }
    for (const { decoded, outcome } of done) {
      const { requestId, command } = decoded;
      const sequence = requestId.member === this.#self ? requestId.sequence : 0;
      this.#listener.onCommand(command, outcome, sequence);
    }
    if (this.#meta.term > termBefore) this.#listener.onNewTerm(this.#meta.term);
  }

  #trim(): void {
    if (this.#head < 4096 && this.#head < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#head);
    this.#head = 0;
  }
}

/** The error of an outcome, or `undefined`. */
export function outcomeError(outcome: ApplyOutcome): KvError | undefined {
  return 'error' in outcome ? outcome.error : undefined;
}
