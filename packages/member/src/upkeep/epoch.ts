import { mark } from '@muster/base';
import type { Command, StateMachine } from '@muster/kv';

/** The first version of the peer protocol whose members know the command `storeEpoch`. */
const KNOWN_SINCE = 2;
/** Heartbeats with a leader for which answers wait: beyond them the log takes nothing, as on a full disk. */
const PATIENCE = 50;

type Options = {
  readonly machine: () => StateMachine;
  readonly leads: () => boolean;
  readonly hasLeader: () => boolean;
  /** Of the peer protocol, the oldest that a connected peer speaks. */
  readonly oldestPeer: () => number;
  readonly random: () => bigint;
  readonly propose: (command: Command, done: (error: unknown) => void) => void;
  /** What this member has may be older than what it had. */
  readonly isCopy: boolean;
  readonly onCopySettled: () => void;
};

/**
 * Gives the store a name of its own, without which a revision says nothing: after a wipe or a restore the same numbers
 * are given out again. The cluster's id will not do, for it follows from the flags.
 *
 * A copy that was put back has the name of what was there, and it may have forgotten acknowledged writes. If its member is
 * the first to lead, the store gets another name; if it follows, it hears the rest from those who have it.
 */
export class StoreEpoch {
  readonly #options: Options;
  #fresh = true;
  #proposed = false;
  #waited = 0;
  #isCopy: boolean;

  constructor(options: Options) {
    this.#options = options;
    this.#isCopy = options.isCopy;
  }

  /**
   * Until then nothing linearizable is answered, as answers name the store. While the program is replaced member by
   * member there is nothing to wait for: an older member would end at a command that it does not know.
   */
  get settled(): boolean {
    return this.#isNamed || this.#waited > PATIENCE || !this.#isKnownToAll;
  }

  get #isNamed(): boolean {
    return this.#options.machine().epoch !== undefined && !this.#isCopy;
  }

  get #isKnownToAll(): boolean {
    return this.#options.oldestPeer() >= KNOWN_SINCE;
  }

  /** Called in every turn: proposes at once where this member leads a store without a name. */
  run(): void {
    if (this.#isCopy && this.#options.hasLeader() && !this.#options.leads()) this.#settleCopy();
    if (this.#fresh) this.#propose();
  }

  /** Called now and then: an attempt that failed is made again. */
  tick(): void {
    this.#fresh = true;
    if (this.#waited <= PATIENCE && this.#options.hasLeader()) this.#waited++;
    this.#propose();
  }

  #propose(): void {
    const { leads, machine, random, propose } = this.#options;
    if (this.#proposed || !leads() || this.#isNamed || !this.#isKnownToAll) return;
    this.#proposed = true;
    this.#fresh = false;
    const epoch = random();
    const [before] = machine().epochs;
    const instead = machine().epoch === undefined ? undefined : before;
    propose({ type: 'storeEpoch', epoch, ...(instead !== undefined && { instead }) }, () => {
      this.#proposed = false;
      // Another one may have been in the log, not applied yet: then it is tried again.
      if (this.#isCopy && machine().epochs[0] === epoch) this.#settleCopy();
    });
  }

  #settleCopy(): void {
    mark('member: copy-of-a-store-settled');
    this.#isCopy = false;
    this.#options.onCopySettled();
  }
}
