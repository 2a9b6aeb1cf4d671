import { mark } from '@muster/base';
import type { Command } from '@muster/kv';
import { COPY_TERM_STEP, NONE } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/** Reads wait for the epoch for this many ticks with a leader. After that the log is assumed stuck, as on a full disk. */
const PATIENCE = 50;

/** Revisions follow the clock from 2020 on, faster than any store writes. They keep within 14 digits, which Lua prints exactly, until 2051. */
const CLOCK_START_MS = 1_577_836_800_000;
const REVISIONS_PER_MS = 100;
/** A clock beyond this revision is wrong, and would leave too few safe integers. */
const CLOCK_REVISION_MAX = 2 ** 50;
/** Without a usable clock, this is taken to be more than the lost store has written since the backup. */
const REVISIONS_WITHOUT_CLOCK = 1_000_000_000;

/**
 * Returns a revision that no former store can have reached. Only the clock knows of earlier restores of the same backup,
 * since neither the file nor the flags do.
 */
export function findUnusedRevision(restored: number, unixMs: number): number {
  const byClock = Math.floor(unixMs - CLOCK_START_MS) * REVISIONS_PER_MS;
  const isUsable = byClock > restored && byClock < CLOCK_REVISION_MAX;
  return isUsable ? byClock : restored + REVISIONS_WITHOUT_CLOCK;
}

/**
 * Gives the store a random epoch. A wiped or restored store may hand out the same revisions again, and the epoch tells
 * them apart. The cluster id cannot, because it is derived from the flags.
 *
 * With its first epoch a restored or recovered store also skips to an unused revision, so that fences keep growing. The leader
 * chooses it, because members that were restored one by one would not agree on the time.
 *
 * A data directory restored from a copy has the old epoch but may lack acknowledged writes. If its member is the first
 * to lead, or takes part in an election, the store gets a new epoch. If it finds a leader, it catches up from that.
 */
export class StoreEpoch {
  readonly #member: Requesting;
  #fresh = true;
  #proposed = false;
  #waited = 0;
  #mayLackWrites: boolean;

  constructor(member: Requesting) {
    this.#member = member;
    this.#mayLackWrites = member.options.isCopy === true;
  }

  /** Linearizable reads wait until this is true, because responses carry the epoch. */
  get settled(): boolean {
    return this.#isNamed || this.#waited > PATIENCE;
  }

  get #isNamed(): boolean {
    return this.#member.machine.epoch !== undefined && !this.#mayLackWrites;
  }

  /** Only a copy makes the term leap. This holds until an entry of the new term is applied. */
  get #wasElectedWithCopy(): boolean {
    const { soft, meta } = this.#member;
    return Math.floor(soft.term / COPY_TERM_STEP) > Math.floor(meta.term / COPY_TERM_STEP);
  }

  /** Proposes an epoch as soon as this member leads a store without one. The main loop calls it in every iteration. */
  run(): void {
    if (this.#member.isLeader && this.#wasElectedWithCopy) this.#mayLackWrites = true;
    if (this.#mayLackWrites && this.#member.soft.leader !== NONE && !this.#member.isLeader)
      this.#settleCopy();
    if (this.#fresh) this.#propose();
  }

  /** Retries a proposal that failed. */
  tick(): void {
    this.#fresh = true;
    if (this.#waited <= PATIENCE && this.#member.soft.leader !== NONE) this.#waited++;
    this.#propose();
  }

  #propose(): void {
    const member = this.#member;
    if (this.#proposed || !member.isLeader || this.#isNamed) return;
    this.#proposed = true;
    this.#fresh = false;
    const epoch = member.options.prng.uint64();
    const [before] = member.machine.epochs;
    const instead = member.machine.epoch === undefined ? undefined : before;
    const command: Command = {
      type: 'storeEpoch',
      epoch,
      ...(instead !== undefined && { instead }),
      ...(member.machine.mustSkipRevisions && { instead: 0n, revision: BigInt(this.#unusedRevision) }),
    };
    member.proposer.proposeAsLeader(command, () => {
      this.#proposed = false;
      // Another epoch may have come first in the log. The next tick then tries again.
      if (this.#mayLackWrites && member.machine.epochs[0] === epoch) this.#settleCopy();
    });
  }

  get #unusedRevision(): number {
    const { machine, options } = this.#member;
    return findUnusedRevision(machine.currentRevision, options.unixMs?.() ?? 0);
  }

  #settleCopy(): void {
    mark('member: copy-of-a-store-settled');
    this.#mayLackWrites = false;
    if (this.#member.options.isCopy) this.#member.options.onCopySettled?.();
  }
}
