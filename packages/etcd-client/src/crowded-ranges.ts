import { binaryString, type Clock, TextMap } from '@muster/base';
import { CLIENT_LIMITS } from './limits.ts';
import type { RemoteWatch } from './remote-watch.ts';

/**
 * If too many watched ranges contain one key, a member cancels the newest of the address that has most. Behind a gateway
 * those may be anybody's. The returned function says whether a watch that was canceled for that reason should be
 * created again, because its own client has few.
 */
export function sparesCrowdedRange(clock: Clock): (watch: RemoteWatch) => boolean {
  const spared = new Map<string, TextMap<true>>();
  return ({ request: { key, rangeEnd }, options }) => {
    if (options?.caller === undefined || !rangeEnd?.length) return false;
    if (spared.size === 0) clock.schedule(CLIENT_LIMITS.crowdedRangesMs, () => spared.clear());
    const address = options.caller.address ?? '';
    const ranges = spared.getOrInsertComputed(address, () => new TextMap<true>());
    const range = `${key.length} ${binaryString(key)}${binaryString(rangeEnd)}`;
    if (ranges.size < CLIENT_LIMITS.crowdedRangesSpared) ranges.set(range, true);
    return ranges.has(range);
  };
}
