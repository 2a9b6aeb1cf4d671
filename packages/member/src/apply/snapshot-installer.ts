import { assert, mark, setRecent } from '@muster/base';
import { ERRORS } from '@muster/contract';
import type { Ready, SnapshotMeta } from '@muster/raft';
import type { Persister } from '../replication/persister.ts';
import { openMachine } from '../replication/recovery.ts';
import type { ApplyLoop } from './apply-loop.ts';
import type { Compactions } from './compactions.ts';
import type { Applying } from './effects.ts';
import { revokeWatches } from './watch-permissions.ts';

/** This many received snapshots are remembered. Raft normally picks the newest, but some may arrive late. */
const RECEIVED_MAX = 4;
/** The pause between attempts on a full disk. Each attempt writes as much of the snapshot as fits. */
const RETRY_MS = 1000;
/** A refusal for lack of room is forgotten after this time. A leader that still has a snapshot to send asks sooner. */
const REFUSAL_MS = 30_000;

type InstallingMember = Applying & {
  readonly persister: Persister;
  readonly applyLoop: ApplyLoop;
  readonly compactions: Compactions;
};

/**
 * Replaces the whole state with a snapshot from the leader. The order is safe against a crash at any point: pending log
 * writes finish, the engine is replaced, and the log starts over. After a crash between the last two steps,
 * `openRaftState` finds the engine ahead of the log.
 */
export class SnapshotInstaller {
  readonly #member: InstallingMember;
  /** Maps log indexes to snapshot names, oldest first. Another snapshot may arrive during an installation. */
  readonly #received = new Map<number, string>();
  #installing = false;
  /** Repeats an installation that failed on a full disk. */
  #again: (() => void) | undefined;
  #triedMs = 0;
  /** When a snapshot was last refused for lack of room, if `snapshotFailure` stands for that. */
  #refusedMs: number | undefined;
  readonly #onIdle: (() => void)[] = [];

  constructor(member: InstallingMember) {
    this.#member = member;
  }

  /** While this is true the engine and the log do not match, so the main loop must not take a Ready. */
  get busy(): boolean {
    return this.#installing;
  }

  /** Answers a leader that has a snapshot to send. Without room for it this member stays behind, so it reports that. */
  checkRoom(bytes: number, done: (hasRoom: boolean) => void): void {
    const member = this.#member;
    const { snapshots, log } = member.options;
    if (!snapshots.checkRoom) return done(true);
    snapshots.checkRoom(bytes, (error) => {
      if (!error) this.#forgetRefusal();
      else if (!this.#installing) {
        if (!member.snapshotFailure)
          log('error', 'a snapshot cannot be received yet', { error: error.message });
        member.snapshotFailure = error;
        this.#refusedMs = member.clock.nowMs();
      }
      done(!error);
    });
  }

  #forgetRefusal(): void {
    if (this.#refusedMs !== undefined) this.#member.snapshotFailure = undefined;
    this.#refusedMs = undefined;
  }

  /** Records a snapshot that the store holds under `name`, before raft decides whether to install it. */
  onReceived(index: number, name: string): void {
    this.#member.counters.snapshotsReceived++;
    if (this.#installing) mark('member: snapshot-comes-in-while-one-is-installed');
    setRecent(this.#received, index, name, RECEIVED_MAX);
  }

  /** Installs the snapshot that a Ready names, and acknowledges the Ready once the result is durable. */
  install(ready: Ready): void {
    const meta = ready.snapshot;
    assert(meta, 'only a Ready with a snapshot is installed');
    const name = this.#received.get(meta.index);
    assert(name !== undefined, () => `raft wants snapshot ${meta.index} installed, which was not received`);
    assert(!this.#installing, 'a Ready was taken while a snapshot was being installed');
    this.#installing = true;
    this.#forgetRefusal();
    this.#member.options.log('info', 'installing a snapshot', { index: meta.index, name });
    this.#member.persister.whenIdle(() => this.#replace(ready, meta, name));
  }

  #replace(ready: Ready, meta: SnapshotMeta, name: string): void {
    const member = this.#member;
    member.options.snapshots.install(name, (error) => {
      if (error?.retryable) {
        mark('member: snapshot-waits-for-room-on-the-disk');
        if (!member.snapshotFailure)
          member.options.log('error', 'a snapshot cannot be installed yet', { error: error.message });
        member.snapshotFailure = error;
        this.#again = () => this.#replace(ready, meta, name);
        return;
      }
      member.snapshotFailure = undefined;
      if (error) return member.options.onFatal(error);
      assert(meta.index > member.applied, () => `snapshot ${meta.index} would undo entry ${member.applied}`);
      const { epoch } = member.machine;
      const authRevision = member.machine.auth.revision;
      member.machine = openMachine(member.options, member.limits);
      member.applyLoop.restart(meta);
      // The history of another epoch need not continue the one that the watches have seen.
      const isOtherStore = epoch !== undefined && member.machine.epoch !== epoch;
      if (isOtherStore) member.hub.revoke(() => ERRORS.FOREIGN_EPOCH.text);
      // Clients can read the new state from now on, and the entries that it stands for may have ended tokens and
      // permissions.
      if (isOtherStore || member.machine.auth.revision !== authRevision) member.tokens.clear();
      revokeWatches(member);
      member.memoryLog.reset(meta.index, meta.term);
      member.proposer.pending.forbidRetry();
      member.persister.reset(ready, meta.index, meta.term, () => this.#finish(ready, meta));
    });
  }

  /** Retries an installation that failed on a full disk, and removes snapshots that raft has not needed. */
  onTick(nowMs: number): void {
    this.#dropApplied();
    if (nowMs - (this.#refusedMs ?? nowMs) >= REFUSAL_MS) this.#forgetRefusal();
    const again = this.#again;
    if (!again || nowMs - this.#triedMs < RETRY_MS) return;
    this.#triedMs = nowMs;
    this.#again = undefined;
    again();
  }

  #dropApplied(): void {
    for (const [index, name] of this.#received) {
      if (index > this.#member.applied) continue;
      this.#received.delete(index);
      this.#member.options.snapshots.prune(name);
    }
  }

  #finish(ready: Ready, meta: SnapshotMeta): void {
    const member = this.#member;
    assert(member.applied === meta.index, 'entries were applied while a snapshot was being installed');
    this.#installing = false;
    this.#dropApplied();
    for (const run of this.#onIdle.splice(0)) run();
    member.persister.acknowledge(ready);
    // The entries that the snapshot stands for may have changed the members.
    member.membership.refresh();
    member.hub.reset();
    member.reads.onApplied(member.applied);
    member.compactions.settle();
    member.wake();
  }

  /** Runs `done` when nothing is being installed. */
  whenIdle(done: () => void): void {
    // An installation that waits for disk space has changed nothing yet, so it is safe to stop.
    if (!this.#installing || this.#again) return done();
    mark('member: stop-waits-for-a-snapshot');
    this.#onIdle.push(done);
  }
}
