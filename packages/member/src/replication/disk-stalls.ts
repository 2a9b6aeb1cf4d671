import { mark } from '@muster/base';
import type { MemberState } from '../state/member-state.ts';
import type { LeadershipTransfer } from './leadership-transfer.ts';

type StallingMember = MemberState & {
  readonly backpressure: { readonly isPaused: boolean };
  readonly installer: { readonly busy: boolean };
  readonly leadership: LeadershipTransfer;
};

/** The log stalls if it lacks a committed entry for this long, or for two election timeouts if that is longer. */
const LOG_STALL_MS = 2000;
/** The engine gets this many times as long, because heavy writes make it pause on healthy members too. */
const ENGINE_PATIENCE = 5;

/**
 * Notices a disk that hangs without reporting an error. Heartbeats do not wait for the disk, so a leader with such a
 * disk would stay leader, although it applies nothing and renews no lease. It transfers leadership instead.
 *
 * The log is compared with the majority, so disks that are all equally slow cause no elections. Time is counted in
 * ticks, so a pause of the process is not blamed on the disk.
 */
export class DiskStalls {
  readonly #member: StallingMember;
  readonly #log = new Wait();
  readonly #engine = new Wait();
  #isReported = false;

  constructor(member: StallingMember) {
    this.#member = member;
  }

  tick(): void {
    const { raft, memoryLog, engine, backpressure, installer, options, isLeader, diskFull } = this.#member;
    if (installer.busy || diskFull !== undefined) return;
    const patience = Math.ceil(Math.max(LOG_STALL_MS, 2 * options.electionMs) / options.heartbeatMs);
    const { flushedIndex } = engine;
    const logIsLate = this.#log.tick(memoryLog.lastIndex, raft.status().commit, patience);
    const wanted = backpressure.isPaused ? flushedIndex + 1 : flushedIndex;
    const engineIsLate = this.#engine.tick(flushedIndex, wanted, ENGINE_PATIENCE * patience);
    if (logIsLate || engineIsLate) {
      mark('member: disk-stalls');
      const waitsFor = logIsLate ? 'the log' : 'the data file';
      if (!this.#isReported)
        options.log('warn', 'the disk is slow or hangs, so this member falls behind: check it', { waitsFor });
      this.#isReported = true;
      if (isLeader) this.#member.leadership.stepDown();
    } else if (this.#isReported && !this.#log.isWaiting && !this.#engine.isWaiting) {
      this.#isReported = false;
      options.log('info', 'the disk has caught up');
    }
  }
}

/** Counts the ticks that an index takes to be reached. */
class Wait {
  #index = 0;
  #ticks = 0;
  isWaiting = false;

  /** Takes `wanted` as the next index once the last one is reached. Returns true after every `patience` ticks in vain. */
  tick(reached: number, wanted: number, patience: number): boolean {
    this.isWaiting = reached < this.#index;
    if (this.isWaiting) return ++this.#ticks % patience === 0;
    this.#index = wanted;
    this.#ticks = 0;
    return false;
  }
}
