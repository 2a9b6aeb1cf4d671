/**
 * Allows for the calls of one visitor not being independent. Callers put each visitor into one of a few random cohorts, and the
 * differences between the cohorts show how much the calls are worth.
 */

import type { Sides } from './counters.ts';
import { type ContingencyTable, type Count, computeRate } from './statistics.ts';

/** A cohort counts with at most this many times the calls of the median cohort. */
const SIZE_MAX = 3;
/** A cohort with at most this part of the bad calls adds a third to the rate, which is less than a comparison tolerates. */
const BAD_PART_MAX = 0.25;

/** The calls of one side, and the part of them that each cohort has made. Calls without a visitor are in no cohort. */
export type Cohorts = Count & { readonly cohorts: readonly Count[] };

function findSizeMax(sizes: number[]): number {
  sizes.sort((a, b) => b - a);
  return SIZE_MAX * (sizes[sizes.length >> 1] ?? 0);
}

export const isBusyCohort = (size: number, sizes: number[]): boolean => size > findSizeMax(sizes);

/** Returns the table of independent calls that would tell as much as these calls do. */
export function discountVisitors(sides: Sides<Cohorts>): ContingencyTable {
  const candidate = trim(sides.candidate);
  const control = trim(sides.control);
  const effect = Math.max(estimateDesignEffect(candidate), estimateDesignEffect(control));

  const shrink = ({ bad, all }: Count): Count => ({ bad: bad / effect, all: all / effect });
  return { candidate: shrink(candidate), control: shrink(control) };
}

/** Scales down the busiest cohorts, and leaves out the worst one if it stands out. One visitor can then neither feign nor hide a defect. */
function trim(side: Cohorts): Cohorts {
  const present = side.cohorts.filter(({ all }) => all > 0);
  if (present.length === 0) return { ...side, cohorts: present };

  const most = findSizeMax(present.map(({ all }) => all));
  const limit = (cohort: Count): Count =>
    cohort.all > most ? { bad: Math.ceil(most * computeRate(cohort)), all: most } : cohort;
  const cohorts = present.map(limit).sort((a, b) => b.bad - a.bad);

  const independent = present.reduce(subtract, side);
  const trimmed = omitOutlier({ ...cohorts.reduce(add, independent), cohorts });
  // A very busy visitor stays for long, and must not use up the allowance for an ordinary one.
  const isWorstBusy = cohorts[0]?.all === most;
  return isWorstBusy ? omitOutlier(trimmed) : trimmed;
}

function omitOutlier(side: Cohorts): Cohorts {
  const [worst, ...others] = side.cohorts;
  if (!worst || worst.bad <= BAD_PART_MAX * side.bad) return side;
  return { ...subtract(side, worst), cohorts: others };
}

const add = (a: Count, b: Count): Count => ({ bad: a.bad + b.bad, all: a.all + b.all });
const subtract = (total: Count, part: Count): Count => ({
  bad: total.bad - part.bad,
  all: total.all - part.all,
});

/** Returns how many calls are worth one independent call. The jackknife measures how far the rate moves without each cohort. */
function estimateDesignEffect(side: Cohorts): number {
  const { bad, all, cohorts } = side;
  if (cohorts.length === 0 || bad === 0) return 1;
  if (cohorts[0]?.all === all) return all;
  if (bad === all) return 1;

  const rate = computeRate(side);
  let variance = 0;
  let independent = all;
  for (const cohort of cohorts) {
    variance += (computeRate(subtract(side, cohort)) - rate) ** 2;
    independent -= cohort.all;
  }

  const binomialVariance = (rate * (1 - rate)) / all;
  return Math.max(1, variance / binomialVariance + independent / all);
}
