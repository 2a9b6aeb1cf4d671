import { mark } from '@muster/base';
import { NONE } from '@muster/raft';
import type { ReadBarrier } from '../requests/read-barrier.ts';
import type { MemberState } from '../state/member-state.ts';

type WatchedMember = MemberState & {
  readonly reads: ReadBarrier;
  readonly applyLoop: { readonly busy: boolean };
};

/** The leader counts as lost after this many checks in a row without one (etcd: 3). */
const MISSED_MAX = 3;
/** The member counts as behind after this many linearizable reads in a row that took a share of the request timeout each. */
const LATE_READS_MAX = 2;
/** One tick cancels at most this many watches. */
const ENDS_MAX = 500;

/**
 * Notices when the member is cut off from the cluster, and then ends the watches and reads that require a leader (etcd's
 * metadata `hasleader`). It checks once per election timeout. A follower with a full disk counts as cut off.
 *
 * So does a member that hears its leader but cannot keep up, because of a slow disk or link. Only a linearizable read
 * reveals that, so the member makes one at each check while it has such watches.
 *
 * A new epoch cancels them too. The gateway's watches are among them, and learn the epoch only when they begin.
 */
export class LeaderWatchdog {
  readonly #member: WatchedMember;
  /** Each function cancels one watch that requires a leader. */
  readonly watches = new Set<() => void>();
  #epoch: string | undefined;
  /** The watches that began in a former epoch, and are still to be cancelled. */
  #outdated: (() => void)[] = [];
  #missed = 0;
  #hasFollowed = false;
  #nextMs = 0;
  #lateReads = 0;
  #isReading = false;
  /** The leader was lost, and no read has succeeded since. Hearing it again says nothing about how late that is. */
  #isUnproven = false;

  constructor(member: WatchedMember) {
    this.#member = member;
  }

  /** The member has been without a leader for longer than an election takes. */
  get lost(): boolean {
    return this.#missed >= MISSED_MAX;
  }

  /** The member has not caught up with the cluster for as long as a request may take, or since it lost its leader. */
  get isBehind(): boolean {
    return this.#isUnproven || this.#lateReads >= LATE_READS_MAX;
  }

  /** The member has been in touch with a majority since it started, and has not lost it. */
  get hasMajority(): boolean {
    // A learner is no part of a majority, and never gives its leader up.
    if (this.#member.isLearner) return false;
    return this.#member.isFollowing || (this.#hasFollowed && !this.lost);
  }

  /** Spreads the cancellation of many watches over several ticks, so that it does not delay an election. */
  tick(nowMs: number): void {
    // A leader may come and go between two checks.
    if (this.#member.isFollowing) this.#missed = 0;
    if (nowMs >= this.#nextMs) {
      this.#nextMs = nowMs + this.#member.options.electionMs;
      if (this.#member.isFollowing) this.#hasFollowed = true;
      else this.#missed++;
      if (this.lost && this.#member.soft.leader === NONE) {
        this.#isUnproven = true;
        this.#member.reads.onLeaderLost();
      }
      if (this.watches.size > 0 || this.#lateReads > 0) this.#read();
    }
    // An unproven member always has a read waiting, so that it takes watches again as soon as it can serve a client's read.
    if (this.#isUnproven && this.#member.diskFull === undefined) this.#read();
    this.#endOutdated();
    const isCutOff = this.isBehind || (this.lost && !this.#member.isFollowing);
    if (!isCutOff || this.watches.size === 0) return;
    mark('member: watches-end-without-a-leader');
    this.#end([...this.watches].slice(0, ENDS_MAX));
  }

  #endOutdated(): void {
    const { epoch } = this.#member.machine;
    if (this.#epoch !== undefined && epoch !== this.#epoch) this.#outdated = [...this.watches];
    this.#epoch = epoch;
    this.#end(this.#outdated.splice(-ENDS_MAX));
  }

  #end(watches: readonly (() => void)[]): void {
    for (const end of watches) if (this.watches.delete(end)) end();
  }

  #read(): void {
    const member = this.#member;
    if (this.#isReading) return;
    this.#isReading = true;
    member.reads.wait(member.timeoutMs() / LATE_READS_MAX, (error) => {
      this.#isReading = false;
      if (error === undefined) this.#onTime();
      // A long command holds up every member alike, and a missing leader is counted by `#missed`.
      else if (error.code === 'TIMEOUT' && !member.applyLoop.busy && member.isFollowing) this.#onLate();
    });
  }

  #onTime(): void {
    if (this.#member.isFollowing) this.#missed = 0;
    this.#lateReads = 0;
    this.#isUnproven = false;
  }

  #onLate(): void {
    // Nobody is ahead of the only voter, so no other member could serve its watches better.
    if (this.#member.isLeader && this.#member.raft.confState.voters.length === 1) return;
    if (++this.#lateReads !== LATE_READS_MAX) return;
    mark('member: falls-behind-its-leader');
    const text = 'this member cannot keep up, so it sends watches that require a leader elsewhere';
    this.#member.options.log('warn', `${text}: check its disk and its link to the leader`);
  }
}
