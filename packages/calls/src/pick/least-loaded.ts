import type { Chance } from '@muster/base';
import type { Target } from './outlier-detection.ts';
import type { Accepts, WeightedSet } from './weighted-set.ts';

/** An instance counts as slower than another only when it takes more than this many times as long. */
const LATENCY_TOLERANCE = 2;

/** The power of two choices: draws two by weight, and takes the one expected to respond sooner. `remark` goes into the reason. */
export function pickLeastLoaded(
  candidates: WeightedSet,
  accepts: Accepts | undefined,
  chance: Chance,
  remark: string,
  nowMs: number,
) {
  const [first, second] = candidates.pickTwo(chance, accepts);
  if (!first) return undefined;
  if (!second) return { target: first, why: () => `the only one${remark}` };
  const weight = candidates.total / candidates.size;
  const isSecond = isSooner(second, first, weight, nowMs);
  const target = isSecond ? second : first;
  const other = isSecond ? first : second;
  const busy = target.inFlight;
  const otherBusy = other.inFlight;
  const why = () =>
    `the less loaded of two drawn by weight${remark}, with ${busy} calls in flight; ${other.instance.id} had ${otherBusy}`;
  return { target, why };
}

/** Returns whether `one` is expected to respond before `other`. `weight` is the average weight of all candidates. */
function isSooner(one: Target, other: Target, weight: number, nowMs: number): boolean {
  if (one.isEjected(nowMs) !== other.isEjected(nowMs)) return other.isEjected(nowMs);
  const work = ({ inFlight, instance }: Target) => (inFlight * weight) / instance.weight + 1;
  const latency = one.isMeasured ? one.latencyMs(nowMs) : undefined;
  const otherLatency = other.isMeasured ? other.latencyMs(nowMs) : undefined;
  // Adding 1 makes differences below a millisecond irrelevant.
  const ratio = latency === undefined || otherLatency === undefined ? 1 : (latency + 1) / (otherLatency + 1);
  const isAlike = ratio <= LATENCY_TOLERANCE && ratio >= 1 / LATENCY_TOLERANCE;
  return work(one) * (isAlike ? 1 : ratio) < work(other);
}
