/** The statistics by which two sets of calls are compared. The README gives the sources. */
import type { Sides } from './counters.ts';

/** The number of calls that show a symptom, and of all that could have. */
export type Count = { readonly bad: number; readonly all: number };
export type ContingencyTable = Sides<Count>;

/** A worse candidate is assumed to have one of these multiples of the control's odds of a bad call, each as likely as the others. */
const ODDS_RATIOS = [3, 10, 100, 1000];
/** Tables with more bad calls are scaled down, which bounds the work. */
const BAD_MAX = 200;
/** The width of a confidence interval, in standard deviations. It is wide, because a step is looked at every second. */
const Z = 3.5;

export const computeRate = ({ bad, all }: Count): number => bad / (all || 1);

/**
 * Returns how much likelier a table is if the candidate is worse than if it is equal. Given the number of bad calls on both sides,
 * those of the candidate follow Fisher's noncentral hypergeometric distribution.
 */
export function weighEvidence({ candidate, control }: ContingencyTable): number {
  const scale = (count: number): number =>
    Math.round(count * Math.min(1, BAD_MAX / (candidate.bad + control.bad)));
  const seen = scale(candidate.bad);
  const own = scale(candidate.all);
  const others = scale(control.all);
  const bad = seen + scale(control.bad);

  const least = Math.max(0, bad - others);
  const logWays = [0];
  for (let x = least; x < Math.min(bad, own); x++) {
    const growth = ((own - x) * (bad - x)) / ((x + 1) * (others - bad + x + 1));
    logWays.push((logWays.at(-1) as number) + Math.log(growth));
  }

  const logRatios = ODDS_RATIOS.map(
    (ratio) => -sumLogs(logWays.map((ways, at) => ways + (least + at - seen) * Math.log(ratio))),
  );
  return Math.exp(sumLogs(logWays) + sumLogs(logRatios)) / ODDS_RATIOS.length;
}

/** Returns the largest part of the control's good calls that the candidate may spoil, by Newcombe's interval for a difference. */
export function boundExcess({ candidate, control }: ContingencyTable): number {
  const own = computeRate(candidate);
  const others = computeRate(control);
  const spread = Math.hypot(boundRate(candidate, Z) - own, others - boundRate(control, -Z));
  return (own - others + spread) / (1 - others);
}

/** Returns one end of Wilson's score interval. */
function boundRate(count: Count, z: number): number {
  const spread = Math.sqrt(count.bad * (1 - computeRate(count)) + z ** 2 / 4);
  return (count.bad + z ** 2 / 2 + z * spread) / (count.all + z ** 2);
}

function sumLogs(logs: readonly number[]): number {
  const most = Math.max(...logs);
  return most + Math.log(logs.reduce((sum, log) => sum + Math.exp(log - most), 0));
}
