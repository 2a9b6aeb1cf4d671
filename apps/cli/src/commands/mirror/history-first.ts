import { binaryString } from '@muster/base';
import { CONFIG_PREFIX } from '@muster/contract';

export type Copy = { readonly key: Uint8Array; readonly value: Uint8Array };

/** The character after `@`. All keys `config/NAME@N` sort below `config/NAME` with this suffix. */
const AFTER_HISTORY = 'A';

/**
 * Reorders ascending keys so that `config/NAME` follows its history in `config/NAME@N`. The destination's servers import the history that
 * they find at the first write of a name.
 */
export class HistoryFirst {
  /** Each waiting key is a prefix of the next, so the length of a key bounds their number. */
  readonly #waiting: { readonly copy: Copy; readonly until: string }[] = [];

  /** Takes the next key, and returns those that may be written now. */
  add(copy: Copy): Copy[] {
    const key = binaryString(copy.key);
    const stillWaiting = this.#waiting.findLastIndex(({ until }) => key < until) + 1;
    const released = this.#release(stillWaiting);

    const mayHaveHistory = key.startsWith(CONFIG_PREFIX) && !key.includes('@');
    if (!mayHaveHistory) return [...released, copy];

    this.#waiting.push({ copy, until: key + AFTER_HISTORY });
    return released;
  }

  /** Returns the keys that still wait. */
  end(): Copy[] {
    return this.#release(0);
  }

  #release(from: number): Copy[] {
    return this.#waiting.splice(from).map(({ copy }) => copy);
  }
}
