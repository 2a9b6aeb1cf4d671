/**
 * Compares two versions by Wald's sequential test for two proportions (Sequential Analysis, 1947, chapter 6), with a mixture of
 * alternatives (Robbins, 1970). It may be looked at as often as one likes: if the new version is no worse, the evidence ever
 * reaches `x` with a probability of at most `1 / x`.
 *
 * The calls of one caller in a short time (`CallerSample`) form a stratum, in which the test asks only on which side the failures fell. So an
 * outage that hits both versions, a slow network at one caller and a changing share are no evidence.
 */
import { LATENCY_SKETCH } from '@muster/contract';
import type { Counts } from '../traffic/counters.ts';

/** How many times the odds of a bad call may be those of the old version. */
const ODDS_RATIOS = [3, 10, 100];
/** A call is slow if it lies above these quantiles of its stratum, after the new version was allowed `TOLERANCE`. */
const QUANTILES = [0.5, 0.9];
const TOLERANCE = { factor: 1.5, microseconds: 2000 };
/** Larger strata are scaled down, which bounds both the work and what one report can claim. */
const STRATUM_CALLS_MAX = 2000;
const LOG_GAMMA = Math.log((1 + LATENCY_SKETCH.relativeAccuracy) / (1 - LATENCY_SKETCH.relativeAccuracy));

/** The logarithms of the likelihood ratios, first for errors and then for each quantile. Those of several strata add up. */
export type LogRatios = readonly number[];

export const NO_LOG_RATIOS: LogRatios = Array((1 + QUANTILES.length) * ODDS_RATIOS.length).fill(0);

export const addLogRatios = (a: LogRatios, b: LogRatios, sign = 1): LogRatios =>
  a.map((logRatio, at) => logRatio + sign * (b[at] ?? 0));

/** Returns how much likelier the calls are if the new version is worse, and in what it most likely is. */
export function mixLogRatios(logRatios: LogRatios): {
  readonly ratio: number;
  readonly of: 'errors' | 'latency';
} {
  const ratio = logRatios.reduce((sum, logRatio) => sum + Math.exp(logRatio), 0) / logRatios.length;
  return { ratio, of: logRatios.indexOf(Math.max(...logRatios)) < ODDS_RATIOS.length ? 'errors' : 'latency' };
}

export function testStratum(canary: Counts, baseline: Counts): LogRatios {
  const [fresh, old] = [listLatencies(canary, true), listLatencies(baseline, false)];
  const countAbove = (latencies: Latencies, least: number) =>
    latencies.reduce((sum, [microseconds, count]) => sum + (microseconds > least ? count : 0), 0);
  const [freshCount, oldCount] = [
    countAbove(fresh, Number.NEGATIVE_INFINITY),
    countAbove(old, Number.NEGATIVE_INFINITY),
  ];
  const pooled = [...fresh, ...old].sort(([a], [b]) => a - b);
  const slowness = QUANTILES.flatMap((quantile) => {
    let left = quantile * (freshCount + oldCount);
    const [threshold = 0] = pooled.find(([, count]) => (left -= count) <= 0) ?? [];
    return testTable(countAbove(fresh, threshold), freshCount, countAbove(old, threshold), oldCount);
  });
  return [...testTable(canary.errors, canary.calls, baseline.errors, baseline.calls), ...slowness];
}

type Latencies = readonly (readonly [microseconds: number, count: number])[];

function listLatencies({ latency }: Counts, isTolerated: boolean): Latencies {
  return Array.from({ length: latency.length / 2 }, (_, at) => {
    const microseconds = Math.exp((latency[2 * at] as number) * LOG_GAMMA);
    const counted = isTolerated ? (microseconds - TOLERANCE.microseconds) / TOLERANCE.factor : microseconds;
    return [counted, latency[2 * at + 1] as number];
  });
}

/**
 * Given the number of bad calls on both sides, those of the new version follow Fisher's noncentral hypergeometric distribution.
 * Returns the log-likelihood of each odds ratio against 1.
 */
function testTable(freshBad: number, freshAll: number, oldBad: number, oldAll: number): number[] {
  const scale = (bad: number, all: number) => {
    const kept = Math.min(all, STRATUM_CALLS_MAX);
    return [all === 0 ? 0 : Math.round((Math.min(bad, all) * kept) / all), kept] as const;
  };
  const [[seen, fresh], [others, old]] = [scale(freshBad, freshAll), scale(oldBad, oldAll)];
  const bad = seen + others;
  const least = Math.max(0, bad - old);
  const logWays = [0];
  for (let x = least; x < Math.min(bad, fresh); x++)
    logWays.push(
      (logWays.at(-1) as number) + Math.log(((fresh - x) * (bad - x)) / ((x + 1) * (old - bad + x + 1))),
    );
  return ODDS_RATIOS.map((ratio) => {
    const tilted = logWays.map((ways, at) => ways + (least + at - seen) * Math.log(ratio));
    return sumLogs(logWays) - sumLogs(tilted);
  });
}

function sumLogs(logs: readonly number[]): number {
  const most = Math.max(...logs);
  return most + Math.log(logs.reduce((sum, log) => sum + Math.exp(log - most), 0));
}
