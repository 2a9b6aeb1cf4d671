import { binaryString, type Clock, TextMap } from '@muster/base';
import { CLIENT_LIMITS } from './limits.ts';
import type { RemoteWatch } from './remote-watch.ts';

/**
 * If too many watched ranges contain one key, a member cancels the newest of the address that has most. Behind a gateway
 * those may be anybody's, so this class decides which of the gateway's clients really have many.
 */
export class CrowdedRanges {
  readonly #clock: Clock;
  readonly #spared = new Map<string, TextMap<true>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a watch that the member has canceled for that reason should be created again. */
  spares({ request: { key, rangeEnd }, options }: RemoteWatch): boolean {
    if (options?.caller === undefined || !rangeEnd?.length) return false;
    if (this.#spared.size === 0)
      this.#clock.schedule(CLIENT_LIMITS.crowdedRangesMs, () => this.#spared.clear());
    const address = options.caller.address ?? '';
    const ranges = this.#spared.get(address) ?? new TextMap<true>();
    this.#spared.set(address, ranges);
    const range = `${key.length} ${binaryString(key)}${binaryString(rangeEnd)}`;
    if (ranges.size < CLIENT_LIMITS.crowdedRangesSpared) ranges.set(range, true);
    return ranges.get(range) === true;
  }
}
