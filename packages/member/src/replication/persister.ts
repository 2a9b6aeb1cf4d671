import { assert, mark } from '@muster/base';
import type { Message, Ready } from '@muster/raft';
import type { WalBatch, WalError } from '../host/ports.ts';
import type { Requesting } from '../requests/requests.ts';
import type { SnapshotSender } from './snapshot-sender.ts';

/** This many messages are kept while the disk is full. Older ones are dropped, which raft tolerates. */
const STALLED_MESSAGES_MAX = 256;

type Job = {
  readonly ready: Ready;
  readonly batch: WalBatch;
  readonly sync: boolean;
  readonly done?: () => void;
};
type PersistingMember = Requesting & {
  readonly snapshotSender: SnapshotSender;
};

/**
 * Writes each Ready to the log and sends its messages: some at once, the others when it is durable. Readys are
 * acknowledged in order. A new commit index alone causes no write; it goes with the next one, and a restart can derive
 * it from the applied index.
 *
 * While the disk is full, unwritten Readys wait here in order until `retry` succeeds.
 */
export class Persister {
  readonly #member: PersistingMember;
  #outstanding = 0;
  #stalled: Job[] = [];
  #stalledBy: WalError | undefined;
  /** A reset of the log that waits for disk space. No other Ready arrives meanwhile. */
  #stalledReset: (() => void) | undefined;
  #onIdle: (() => void) | undefined;

  constructor(member: PersistingMember) {
    this.#member = member;
  }

  persist(ready: Ready): void {
    assert(!ready.snapshot, 'a Ready with a snapshot is installed, not appended');
    this.#send(ready.messages);
    assert(!this.#stalledReset, 'a Ready was appended before the log had started over');
    if (ready.hardState) this.#member.hardState = ready.hardState;
    const sync = ready.mustPersist || ready.entries.length > 0;
    if (!sync && this.#outstanding === 0 && !this.#stalledBy) return this.acknowledge(ready);
    const batch = sync ? { hardState: this.#member.hardState, entries: ready.entries } : { entries: [] };
    const job: Job = { ready, batch, sync };
    if (this.#stalledBy) this.#keep(job);
    else this.#append(job);
  }

  /** Tells raft that a Ready is durable, and sends the messages that had to wait for that. */
  acknowledge(ready: Ready): void {
    const { memoryLog, raft } = this.#member;
    if (ready.entries.length > 0) memoryLog.append(ready.entries);
    raft.onPersisted(ready.number);
    // A Ready with a snapshot has not passed `persist`, so none of its messages has left yet.
    if (ready.snapshot) this.#send(ready.messages);
    this.#send(ready.messagesAfterPersist);
    if (!ready.snapshot && raft.hasReady) this.#member.wake();
  }

  #send(messages: readonly Message[]): void {
    const { snapshotSender, options, raft, proposer } = this.#member;
    for (const message of messages) {
      if (message.type === 'snapshot') snapshotSender.send(message);
      else if (!options.transport.send(message.to, { type: 'raft', message })) {
        if (message.type === 'append') raft.reportUnreachable(message.to);
        if (message.type === 'propose') proposer.onUnsent(message.context);
      }
    }
  }

  /**
   * Queues a job while the disk is full. Jobs with nothing to write keep coming, so they are merged to bound the queue.
   */
  #keep(job: Job): void {
    const last = this.#stalled.at(-1);
    if (job.sync || !last || last.sync) {
      mark('member: write-waits-for-room-on-the-disk');
      this.#stalled.push(job);
      return;
    }
    const messages = [...last.ready.messagesAfterPersist, ...job.ready.messagesAfterPersist];
    const messagesAfterPersist = messages.slice(-STALLED_MESSAGES_MAX);
    this.#stalled[this.#stalled.length - 1] = { ...job, ready: { ...job.ready, messagesAfterPersist } };
  }

  /** The number of Readys that wait for disk space. */
  get stalled(): number {
    return this.#stalled.length;
  }

  /** Retries the writes that failed on a full disk. */
  retry(): void {
    if (!this.#stalledBy || this.#outstanding > 0) return;
    mark('member: full-disk-tried-again');
    const jobs = this.#stalled;
    const reset = this.#stalledReset;
    this.#stalled = [];
    this.#stalledReset = undefined;
    this.#stalledBy = undefined;
    reset?.();
    for (const job of jobs) this.#append(job);
  }

  /** Calls `done` once no write to the log is pending. */
  whenIdle(done: () => void): void {
    if (this.#outstanding === 0 && !this.#stalledBy) return done();
    mark('member: snapshot-waits-for-the-log');
    assert(!this.#onIdle, 'two snapshots wait for the log');
    this.#onIdle = done;
  }

  /** Starts the log over after an installed snapshot, appends the Ready's entries, and calls `done` when all is durable. */
  reset(ready: Ready, index: number, term: number, done: () => void): void {
    assert(
      this.#outstanding === 0 && this.#stalled.length === 0,
      'the log is reset while writes are pending',
    );
    const hardState = ready.hardState ?? this.#member.hardState;
    this.#member.hardState = { ...hardState, commit: Math.max(hardState.commit, index) };
    const { entries } = ready;
    const batch = { hardState: this.#member.hardState, entries };
    this.#outstanding++;
    this.#member.options.wal.reset(index, term, this.#member.hardState, (error) => {
      this.#outstanding--;
      this.#member.logFailure = error?.retryable ? error : undefined;
      if (error?.retryable) {
        this.#stalledBy = error;
        mark('member: installed-snapshot-waits-for-room-in-the-log');
        this.#stalledReset = () => this.reset(ready, index, term, done);
      } else if (error) this.#member.options.onFatal(error);
      else if (entries.length > 0) {
        mark('member: entries-come-with-a-snapshot');
        this.#append({ ready, batch, sync: true, done });
      } else done();
    });
  }

  #append(job: Job): void {
    this.#outstanding++;
    this.#member.options.wal.append(job.batch, job.sync, (error) => {
      this.#outstanding--;
      this.#member.logFailure = error?.retryable ? error : undefined;
      if (!error) {
        assert(!this.#stalledBy, 'the log wrote a batch although one before it failed');
        if (job.done) job.done();
        else this.acknowledge(job.ready);
        this.#settleIdle();
      } else if (error.retryable) {
        this.#stalledBy = error;
        this.#stalled.push(job);
      } else {
        this.#member.options.onFatal(error);
      }
    });
  }

  #settleIdle(): void {
    if (this.#outstanding > 0 || this.#stalledBy) return;
    const done = this.#onIdle;
    this.#onIdle = undefined;
    done?.();
  }
}
