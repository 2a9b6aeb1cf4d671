import { mark } from '@muster/base';
import type { Command } from '@muster/kv';
import { COPY_TERM_STEP, NONE } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/** Reads wait for the epoch for this many ticks with a leader. After that the log is assumed stuck, as on a full disk. */
const PATIENCE = 50;

/**
 * Gives the store a random epoch. A wiped or restored store hands out the same revisions again, and the epoch tells
 * them apart. The cluster id cannot, because it is derived from the flags.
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
    const command: Command = { type: 'storeEpoch', epoch, ...(instead !== undefined && { instead }) };
    member.proposer.proposeAsLeader(command, () => {
      this.#proposed = false;
      // Another epoch may have come first in the log. The next tick then tries again.
      if (this.#mayLackWrites && member.machine.epochs[0] === epoch) this.#settleCopy();
    });
  }

  #settleCopy(): void {
    mark('member: copy-of-a-store-settled');
    this.#mayLackWrites = false;
    if (this.#member.options.isCopy) this.#member.options.onCopySettled?.();
  }
}
