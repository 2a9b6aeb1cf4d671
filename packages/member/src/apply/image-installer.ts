import { assert, mark } from '@muster/base';
import type { Ready, SnapshotMeta } from '@muster/raft';
import type { Persister } from '../replication/persister.ts';
import { openMachine } from '../replication/recovery.ts';
import type { ApplyLoop } from './apply-loop.ts';
import type { Compactions } from './compactions.ts';
import type { Applying } from './effects.ts';
import { revokeWatches } from './watch-rights.ts';

/** Images that wait for raft's word. It wants the newest that it was told of; a few more may be late ones. */
const RECEIVED_MAX = 4;
/** Between attempts to install one for which there was no room: each writes all of it that fits. */
const RETRY_MS = 1000;

type Parts = Applying & {
  readonly persister: Persister;
  readonly applyLoop: ApplyLoop;
  readonly compactions: Compactions;
};

/**
 * Puts received snapshots in place of the whole state, in an order that a crash may cut anywhere: first what is on
 * its way to the log, then the engine, then the log, which starts over. A restart between the last two finds the engine
 * ahead of the log (`openRaftState`).
 */
export class ImageInstaller {
  readonly #member: Parts;
  /** Names by index, oldest first. Another may come in while one is being installed. */
  readonly #received = new Map<number, string>();
  #installing = false;
  /** Installs what had no room. */
  #again: (() => void) | undefined;
  #triedMs = 0;
  #onIdle: (() => void)[] = [];

  constructor(member: Parts) {
    this.#member = member;
  }

  /** Until it is over no Ready may be taken: the engine and the log do not belong together. */
  get busy(): boolean {
    return this.#installing;
  }

  /** An image waits in the store under `name`; raft is told of it next and may want it installed. */
  onReceived(index: number, name: string): void {
    this.#member.counters.imagesReceived++;
    if (this.#installing) mark('member: image-comes-in-while-one-is-installed');
    this.#received.delete(index);
    this.#received.set(index, name);
    for (const oldest of this.#received.keys()) {
      if (this.#received.size <= RECEIVED_MAX) break;
      this.#received.delete(oldest);
    }
  }

  /** The persister reports the Ready when all is in place and durable; `finish` must follow. */
  install(ready: Ready): void {
    const meta = ready.snapshot;
    assert(meta, 'only a Ready with a snapshot is installed');
    const name = this.#received.get(meta.index);
    assert(name !== undefined, () => `raft wants snapshot ${meta.index} installed, which was not received`);
    this.#installing = true;
    this.#member.options.log('info', 'installing a snapshot', { index: meta.index, name });
    this.#member.persister.whenIdle(() => this.#replace(ready, meta, name));
  }

  #replace(ready: Ready, meta: SnapshotMeta, name: string): void {
    const member = this.#member;
    member.options.snapshots.install(name, (error) => {
      if (error?.retryable) {
        mark('member: image-waits-for-room-on-the-disk');
        if (!member.imageFailure)
          member.options.log('error', 'a snapshot cannot be installed yet', { error: error.message });
        member.imageFailure = error;
        this.#again = () => this.#replace(ready, meta, name);
        return;
      }
      member.imageFailure = undefined;
      if (error) return member.options.onFatal(error);
      member.machine = openMachine(member.options, member.limits);
      member.applyLoop.restart(meta);
      member.memoryLog.reset(meta.index, meta.term);
      member.proposer.pending.forbidRetry();
      member.persister.reset(ready, meta.index, meta.term, () => this.#finish(ready, meta));
    });
  }

  /** Tries again what had no room. */
  retry(nowMs: number): void {
    const again = this.#again;
    if (!again || nowMs - this.#triedMs < RETRY_MS) return;
    this.#triedMs = nowMs;
    this.#again = undefined;
    again();
  }

  #finish(ready: Ready, meta: SnapshotMeta): void {
    const member = this.#member;
    this.#installing = false;
    const name = this.#received.get(meta.index);
    for (const index of [...this.#received.keys()]) if (index <= meta.index) this.#received.delete(index);
    if (name !== undefined) member.options.snapshots.prune(member.limits.snapshotsKept, name);
    const waiting = this.#onIdle;
    this.#onIdle = [];
    for (const run of waiting) run();
    member.persister.acknowledge(ready);
    // The entries that the image stands for may have changed the members, and ended tokens and rights.
    member.membership.refresh();
    member.tokens.clear();
    revokeWatches(member);
    member.hub.reset();
    member.reads.onApplied(member.applied);
    member.compactions.settle();
    member.wake();
  }

  /** Runs `done` when nothing is being installed. */
  whenIdle(done: () => void): void {
    // One that waits for room has changed nothing yet: the next start installs it.
    if (!this.#installing || this.#again) return done();
    mark('member: stop-waits-for-an-image');
    this.#onIdle.push(done);
  }
}
