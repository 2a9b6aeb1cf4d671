/**
 * Whether a noisy series grows without end. Garbage, caches that fill and single steps move the memory of any process,
 * so a fitted line says little. Two things are asked instead: does the series rise more often than chance lets it
 * (Mann and Kendall's test, which assumes nothing about the noise), and did it gain in every part of its time?
 */
import { assert } from '@muster/base';

type Trend = {
  readonly median: number;
  /** Gained over the whole time at the pace of the part that gained least; below 0 where some part lost. */
  readonly growth: number;
  /** In standard deviations of what chance alone does to the order of values. */
  readonly rise: number;
};

/** Chance rises like this once in a thousand series. */
export const RISE_MAX = 3;
const PARTS = 3;
/**
 * How many values make a series. Noise of one moment is much like that of the next and would count again and again, so
 * each value is to stand for a stretch of time. An odd number for each part: a single step is then in one of them.
 */
export const VALUES: number = PARTS * 5;

export function trendOf(values: readonly number[]): Trend {
  assert(values.length === VALUES, () => `a trend of ${values.length} values`);
  const medians = inParts(values, PARTS).map(median);
  const gains = medians.slice(1).map((value, i) => value - (medians[i] as number));
  // The middles of two parts lie one part's time from each other.
  return { median: median(values), growth: Math.min(...gains) * PARTS, rise: riseOf(values) };
}

/** Pairs of values in rising order, less those in falling order, in standard deviations of a shuffled series. */
function riseOf(values: readonly number[]): number {
  let score = 0;
  for (const [i, value] of values.entries()) {
    for (const earlier of values.slice(0, i)) score += Math.sign(value - earlier);
  }
  const n = values.length;
  return score / Math.sqrt((n * (n - 1) * (2 * n + 5)) / 18);
}

/** Neighbours stay together; parts differ in size by one at most. */
export function inParts<T>(items: readonly T[], count: number): T[][] {
  const start = (part: number): number => Math.round((items.length * part) / count);
  return Array.from({ length: count }, (_, part) => items.slice(start(part), start(part + 1)));
}

/** Of an even number the lower one of the two in the middle: half-way up a step there is nothing. */
export function median(values: readonly number[]): number {
  assert(values.length > 0, 'the median of nothing');
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] as number;
}
