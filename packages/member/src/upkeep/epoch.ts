import { mark } from '@muster/base';
import type { Command } from '@muster/kv';
import { NONE } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/** The first version of the peer protocol whose members know the command `storeEpoch`. */
const KNOWN_SINCE = 2;
/** Reads wait for the epoch for this many ticks with a leader. After that the log is assumed stuck, as on a full disk. */
const PATIENCE = 50;

/**
 * Gives the store a random epoch. A wiped or restored store hands out the same revisions again, and the epoch tells
 * them apart. The cluster id cannot, because it is derived from the flags.
 *
 * A data directory restored from a copy has the old epoch but may lack acknowledged writes. If its member is the first
 * to lead, the store gets a new epoch. If it follows, it catches up from the leader.
 */
export class StoreEpoch {
  readonly #member: Requesting;
  #fresh = true;
  #proposed = false;
  #waited = 0;
  #isCopy: boolean;

  constructor(member: Requesting) {
    this.#member = member;
    this.#isCopy = member.options.isCopy === true;
  }

  /**
   * Linearizable reads wait until this is true, because responses carry the epoch. They do not wait during a rolling
   * upgrade, when the command cannot be proposed because an older member would exit on it.
   */
  get settled(): boolean {
    return this.#isNamed || this.#waited > PATIENCE || !this.#isKnownToAll;
  }

  get #isNamed(): boolean {
    return this.#member.machine.epoch !== undefined && !this.#isCopy;
  }

  get #isKnownToAll(): boolean {
    return this.#member.options.transport.oldestProtocol() >= KNOWN_SINCE;
  }

  /** Proposes an epoch as soon as this member leads a store without one. The pump calls it in every turn. */
  run(): void {
    if (this.#isCopy && this.#member.soft.leader !== NONE && !this.#member.isLeader) this.#settleCopy();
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
    if (this.#proposed || !member.isLeader || this.#isNamed || !this.#isKnownToAll) return;
    this.#proposed = true;
    this.#fresh = false;
    const epoch = member.options.prng.uint64();
    const [before] = member.machine.epochs;
    const instead = member.machine.epoch === undefined ? undefined : before;
    const command: Command = { type: 'storeEpoch', epoch, ...(instead !== undefined && { instead }) };
    member.proposer.proposeAsLeader(command, () => {
      this.#proposed = false;
      // Another epoch may have come first in the log. The next tick then tries again.
      if (this.#isCopy && member.machine.epochs[0] === epoch) this.#settleCopy();
    });
  }

  #settleCopy(): void {
    mark('member: copy-of-a-store-settled');
    this.#isCopy = false;
    this.#member.options.onCopySettled?.();
  }
}
