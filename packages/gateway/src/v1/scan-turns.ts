import { binaryString, type Clock } from '@muster/base';
import { KvError } from '@muster/contract';
import type { CallOptions } from '@muster/kv';
import { networkIn, turnsByName } from '../upstream-turns.ts';
import type { KeySpan } from './keys.ts';

/** One address runs this many scans of the same keys at a time, which leaves turns for its scans of other keys. */
const SCANS_OF_SPAN = 8;
const SCANS_OF_ADDRESS = 64;

/**
 * Limits the scans that one address has under way. Hundreds that advance together would all miss their deadlines, and
 * each short request of that address would wait for one step of every one of them.
 */
export class ScanTurns {
  readonly #ofSpan: ReturnType<typeof turnsByName>;
  readonly #ofAddress: ReturnType<typeof turnsByName>;
  readonly #deadlineMs: number;

  constructor(clock: Clock, deadlineMs: number) {
    this.#ofSpan = turnsByName(SCANS_OF_SPAN, clock);
    this.#ofAddress = turnsByName(SCANS_OF_ADDRESS, clock);
    this.#deadlineMs = deadlineMs;
  }

  /** Throws TOO_MANY_REQUESTS after half the deadline, because a scan that begins later is likely to be wasted. */
  async run<T>({ key }: KeySpan, call: CallOptions, scan: () => Promise<T>): Promise<T> {
    const network = networkIn(call);
    const timeoutMs = Math.min(call.timeoutMs ?? this.#deadlineMs, this.#deadlineMs) / 2;
    let hasBegun = false;
    const begin = () => {
      hasBegun = true;
      return scan();
    };
    try {
      return await this.#ofSpan(
        `${network} ${binaryString(key)}`,
        { caller: call.caller, timeoutMs },
        (left) => this.#ofAddress(network, left, begin),
      );
    } catch (error) {
      if (hasBegun || KvError.from(error).code !== 'DEADLINE') throw error;
      const detail = `this request waited ${timeoutMs} ms behind other listings and picks from its address: send fewer at a time, or watch the service`;
      throw new KvError('TOO_MANY_REQUESTS', { detail });
    }
  }
}
