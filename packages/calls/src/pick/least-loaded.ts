import type { Chance } from '@muster/base';
import type { Target } from './target.ts';
import type { Accepts, WeightedSet } from './weighted-set.ts';

/** An instance counts as slower than another instance only if it takes more than this many times as long. */
const LATENCY_TOLERANCE = 2;
/**
 * An instance with a small weight is drawn as the second of two much more often than its weight deserves. So between very unequal
 * weights, the tolerance for latency and the tolerance for requests beyond an instance's share grow by up to this much.
 */
const UNEQUAL_TOLERANCE = { latency: 2, requests: 1.5 } as const;

/**
 * The power of two choices: draws two instances by weight, and keeps the first unless the second is expected to respond sooner.
 * `latencyMs` is the usual latency of the service's calls, and `remark` becomes part of the reason for the choice.
 */
export function pickLeastLoaded(
  candidates: WeightedSet,
  accepts: Accepts | undefined,
  chance: Chance,
  latencyMs: number,
  remark: string,
  nowMs: number,
) {
  const [first, second] = candidates.pickTwo(chance, accepts);
  if (!first) return undefined;
  if (!second) return { target: first, why: () => `the only one${remark}` };

  const firstLoad = first.load.estimate(latencyMs, nowMs);
  const secondLoad = second.load.estimate(latencyMs, nowMs);
  const isSecond = isSooner(second, secondLoad, first, firstLoad, LATENCY_TOLERANCE, nowMs);
  const why = () => {
    const loads = `${first.instance.id} had ${firstLoad} calls in flight, and ${second.instance.id} ${secondLoad}`;
    return `the ${isSecond ? 'less loaded' : 'first'} of two drawn by weight${remark}: ${loads}`;
  };
  return { target: isSecond ? second : first, why, candidates };
}

/** Returns whether `rival` should take a call from the instance that was `drawn`, given their numbers of requests. */
export function isSooner(
  rival: Target,
  rivalLoad: number,
  drawn: Target,
  load: number,
  latencyTolerance: number,
  nowMs: number,
): boolean {
  if (rival.isEjected(nowMs) !== drawn.isEjected(nowMs)) return drawn.isEjected(nowMs);

  const weight = drawn.weight + rival.weight;
  const skew = Math.abs(drawn.weight - rival.weight) / weight;
  const ratio = compareLatencies(drawn, rival, latencyTolerance + skew * UNEQUAL_TOLERANCE.latency, nowMs);
  if (ratio !== 1) {
    const work = (requests: number, target: Target) => (requests * weight) / 2 / target.weight + 1;
    return work(rivalLoad, rival) < work(load, drawn) * ratio;
  }

  const beyondShare = load - ((load + rivalLoad) * drawn.weight) / weight;
  return beyondShare > 0.25 + skew * UNEQUAL_TOLERANCE.requests;
}

/** Returns the latency of `target` divided by the latency of `other`, or 1 if the ratio is within the tolerance. */
function compareLatencies(target: Target, other: Target, tolerance: number, nowMs: number): number {
  if (!target.latency.isMeasured || !other.latency.isMeasured) return 1;
  if (target.isOnTrial || other.isOnTrial) return 1;
  // Adding 1 makes differences below a millisecond irrelevant.
  const own = (target.latency.averageMs as number) + 1;
  const others = (other.latency.averageMs as number) + 1;
  if (own <= others * tolerance && others <= own * tolerance) return 1;
  // A slow instance gets no calls, so its latency has to fade for it to be tried again.
  const ratio =
    own > others ? (own * target.latency.fade(nowMs)) / others : (others * other.latency.fade(nowMs)) / own;
  if (ratio <= tolerance) return 1;
  return own > others ? ratio : 1 / ratio;
}
