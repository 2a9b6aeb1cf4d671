import { backoffDelayMs, mark } from '@muster/base';
import type { NodeId, SnapshotMeta } from '@muster/raft';
import type { SnapshotMessage } from '../host/ports.ts';
import type { MemberCalls } from '../requests/member-calls.ts';
import type { MemberState } from '../state/member-state.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';
import { decodeRaftMeta } from './raft-meta.ts';

type SendingMember = MemberState & {
  readonly leadership: LeadershipTransfer;
  readonly memberCalls: MemberCalls;
};
type Snapshot = { readonly name: string; readonly meta: SnapshotMeta };
type SnapshotDone = (outcome: Snapshot | Error) => void;

/** The backoff between attempts to send to one peer. */
const RETRY = { firstMs: 100, maxMs: 10_000 } as const;
/** A leader that fails this often to create a snapshot transfers leadership, but only once, since its peers may fail too. */
const NOT_CREATED_MAX = 3;

/**
 * Sends a snapshot to a peer whose next entries are no longer in the log. The snapshot may be newer than raft asked for, so
 * the message carries the snapshot's own index.
 */
export class SnapshotSender {
  readonly #member: SendingMember;
  /** The snapshot of each transfer, or `undefined` while it is being created. */
  readonly #sending = new Map<NodeId, Snapshot | undefined>();
  /** Counts consecutive failures per peer. */
  readonly #failures = new Map<NodeId, number>();
  readonly #waiters: SnapshotDone[] = [];
  /** The attempts to create a snapshot that have failed since the last success. */
  #notCreated = 0;

  constructor(member: SendingMember) {
    this.#member = member;
  }

  /** Returns the index of the snapshot being sent. Its receiver will need the log entries after it. */
  holdIndex(): number {
    return Math.min(...[...this.#sending.values()].map((snapshot) => snapshot?.meta.index ?? 0));
  }

  send(message: SnapshotMessage): void {
    const to = message.to;
    if (this.#sending.has(to)) return;
    this.#sending.set(to, undefined);
    if (!this.#failures.has(to)) return this.#transfer(message);
    // Creating a snapshot writes all the data, which is too much to repeat for a peer that will refuse it again.
    const bytes = this.#member.engine.size().inUse;
    this.#member.memberCalls.lacksRoom(to, bytes, (lacks) => {
      if (!this.#member.isServing) this.#sending.delete(to);
      else if (!lacks) this.#transfer(message);
      else
        this.#finish(
          to,
          new Error(`that member has no room for about ${bytes} bytes: make room on its disk`),
        );
    });
  }

  #transfer(message: SnapshotMessage): void {
    const to = message.to;
    this.#withSnapshot(message.snapshot.index, (snapshot) => {
      if (snapshot instanceof Error) return this.#finish(to, snapshot);
      this.#sending.set(to, snapshot);
      this.#member.options.log('info', 'sending a snapshot', {
        to: to.toString(16),
        index: snapshot.meta.index,
        name: snapshot.name,
      });
      const { transport } = this.#member.options;
      transport.sendSnapshot(to, { ...message, snapshot: snapshot.meta }, snapshot.name, (failure) =>
        this.#finish(to, failure),
      );
    });
  }

  /** Raft retries as soon as it learns of a failure, so the backoff works by delaying the report. */
  #finish(to: NodeId, error: Error | undefined): void {
    const { snapshots, log, clock, prng } = this.#member.options;
    const snapshot = this.#sending.get(to);
    this.#sending.delete(to);
    // A snapshot is as large as the data. Whether it arrived or not, the next transfer makes a new one.
    if (snapshot && ![...this.#sending.values()].includes(snapshot)) snapshots.prune(snapshot.name);
    if (!error) {
      this.#member.counters.snapshotsSent++;
      this.#failures.delete(to);
      return this.#report(to, true);
    }
    mark('member: snapshot-not-sent');
    this.#member.counters.snapshotsFailed++;
    const failures = this.#failures.get(to) ?? 0;
    this.#failures.set(to, failures + 1);
    log('warn', 'sending a snapshot failed', { to: to.toString(16), error: error.message });
    clock.schedule(backoffDelayMs(RETRY, failures, prng), () => this.#report(to, false));
  }

  #report(to: NodeId, ok: boolean): void {
    this.#member.raft.reportSnapshot(to, ok);
    this.#member.wake();
  }

  /** Provides a snapshot at `index` or later. Peers share one that is being created or sent. */
  #withSnapshot(index: number, done: SnapshotDone): void {
    for (const snapshot of this.#sending.values())
      if (snapshot && snapshot.meta.index >= index) return done(snapshot);
    this.#waiters.push(done);
    if (this.#waiters.length > 1) {
      mark('member: peers-share-a-snapshot');
      return;
    }
    this.#member.options.snapshots.create((error, snapshot) => {
      const outcome = error ?? { name: snapshot.name, meta: decodeRaftMeta(snapshot.raftMeta) };
      this.#notCreated = error ? this.#notCreated + 1 : 0;
      if (this.#notCreated === NOT_CREATED_MAX) this.#member.leadership.stepDown();
      for (const waiter of this.#waiters.splice(0)) waiter(outcome);
    });
  }
}
