/** The statistics by which two versions are compared. Decision 0060 gives the reasons and the sources. */
import type { Sides } from './analysis.ts';

/** The numbers of bad calls and of all calls, on each side. */
export type Table = Sides<{ readonly bad: number; readonly all: number }>;

/** How many times the odds of a bad call may be those of the old version. */
const ODDS_RATIOS = [3, 10, 100, 1000];
/** Tables with more bad calls are scaled down, which bounds the work. */
const BAD_MAX = 200;
/** The width of a confidence interval, in standard deviations. */
const Z = 3.5;

export const computeRate = ({ bad, all }: Table['canary']): number => bad / (all || 1);

/**
 * Returns the logarithm of how much likelier a table is if the new version is worse than if it is equal. Given the number of bad calls
 * on both sides, those of the new version follow Fisher's noncentral hypergeometric distribution.
 */
export function weighEvidence({ canary, baseline }: Table): number {
  const scale = (count: number) => Math.round(count * Math.min(1, BAD_MAX / (canary.bad + baseline.bad)));
  const seen = scale(canary.bad);
  const fresh = scale(canary.all);
  const old = scale(baseline.all);
  const bad = seen + scale(baseline.bad);

  const least = Math.max(0, bad - old);
  const logWays = [0];
  for (let x = least; x < Math.min(bad, fresh); x++)
    logWays.push(
      (logWays.at(-1) as number) + Math.log(((fresh - x) * (bad - x)) / ((x + 1) * (old - bad + x + 1))),
    );

  const logRatios = ODDS_RATIOS.map(
    (ratio) => -sumLogs(logWays.map((ways, at) => ways + (least + at - seen) * Math.log(ratio))),
  );
  return sumLogs(logWays) + sumLogs(logRatios) - Math.log(ODDS_RATIOS.length);
}

/** Returns the largest part of the old version's good calls that the new version may fail, by Newcombe's interval for a difference. */
export function boundExcess({ canary, baseline }: Table): number {
  const fresh = computeRate(canary);
  const old = computeRate(baseline);
  return (fresh - old + Math.hypot(boundRate(canary, Z) - fresh, old - boundRate(baseline, -Z))) / (1 - old);
}

/** Returns one end of Wilson's score interval. */
function boundRate(side: Table['canary'], z: number): number {
  const spread = Math.sqrt(side.bad * (1 - computeRate(side)) + z ** 2 / 4);
  return (side.bad + z ** 2 / 2 + z * spread) / (side.all + z ** 2);
}

function sumLogs(logs: readonly number[]): number {
  const most = Math.max(...logs);
  return most + Math.log(logs.reduce((sum, log) => sum + Math.exp(log - most), 0));
}
