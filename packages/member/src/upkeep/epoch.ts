import { mark } from '@muster/base';
import type { Command } from '@muster/kv';
import { NONE } from '@muster/raft';
import type { Requesting } from '../requests/requests.ts';

/** The first version of the peer protocol whose members know the command `storeEpoch`. */
const KNOWN_SINCE = 2;
/** Heartbeats with a leader for which answers wait: beyond them the log takes nothing, as on a full disk. */
const PATIENCE = 50;

/**
 * Gives the store a name of its own, without which a revision says nothing: after a wipe or a restore the same numbers
 * are given out again. The cluster's id will not do, for it follows from the flags.
 *
 * A copy that was put back has the name of what was there, and it may have forgotten acknowledged writes. If its member is
 * the first to lead, the store gets another name; if it follows, it hears the rest from those who have it.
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
   * Until then nothing linearizable is answered, as answers name the store. While the program is replaced member by
   * member there is nothing to wait for: an older member would end at a command that it does not know.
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

  /** Called in every turn: proposes at once where this member leads a store without a name. */
  run(): void {
    if (this.#isCopy && this.#member.soft.leader !== NONE && !this.#member.isLeader) this.#settleCopy();
    if (this.#fresh) this.#propose();
  }

  /** Called now and then: an attempt that failed is made again. */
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
      // Another one may have been in the log, not applied yet: then it is tried again.
      if (this.#isCopy && member.machine.epochs[0] === epoch) this.#settleCopy();
    });
  }

  #settleCopy(): void {
    mark('member: copy-of-a-store-settled');
    this.#isCopy = false;
    this.#member.options.onCopySettled?.();
  }
}
