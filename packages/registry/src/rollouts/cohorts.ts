/**
 * Allows for the calls of one visitor not being independent. Callers put each visitor into one of a few random cohorts, and the
 * differences between the cohorts show how much the calls are worth. Decision 0060 gives the sources.
 */
import type { Sides } from './analysis.ts';
import { computeRate, type Table } from './sequential-test.ts';

/** A cohort counts with at most this many times the calls of the median cohort. */
const SIZE_MAX = 3;
/** A cohort with at most this part of the bad calls adds a third to the rate, which is less than a comparison tolerates. */
const BAD_PART_MAX = 0.25;

type Count = Table['canary'];
/** The calls that count, and their cohorts, beginning with the one that has the most bad calls. */
type Trimmed = Count & { readonly cohorts: readonly Count[] };

/** The calls of one side, and the part of them that each cohort has made. Calls without a visitor are in no cohort. */
export class CohortCounters {
  bad = 0;
  all = 0;
  readonly #cohorts: { bad: number; all: number }[] = [];

  /** Assigns calls that `bad` and `all` include to their cohort. */
  assign(cohort: number, bad: number, all: number): void {
    this.#cohorts[cohort] ??= { bad: 0, all: 0 };
    this.#cohorts[cohort].bad += bad;
    this.#cohorts[cohort].all += all;
  }

  /** Scales down the busiest cohorts, and leaves out the worst one if it stands out. One visitor can then neither feign nor hide a defect. */
  trim(): Trimmed {
    if (this.#cohorts.length === 0) return { bad: this.bad, all: this.all, cohorts: [] };

    const bySize = this.#cohorts.filter(({ all }) => all > 0).sort((a, b) => b.all - a.all);
    const most = SIZE_MAX * (bySize[bySize.length >> 1]?.all ?? 0);
    const limit = (cohort: Count) =>
      cohort.all > most ? { bad: Math.ceil(most * computeRate(cohort)), all: most } : cohort;
    const cohorts = bySize.map(limit).sort((a, b) => b.bad - a.bad);

    const independent = bySize.reduce<Count>(subtract, this);
    const { bad, all } = cohorts.reduce(add, independent);
    const trimmed = omitOutlier({ bad, all, cohorts });
    // A very busy visitor stays for long, and must not use up the allowance for an ordinary one.
    const isWorstBusy = cohorts[0]?.all === most;
    return isWorstBusy ? omitOutlier(trimmed) : trimmed;
  }
}

function omitOutlier(side: Trimmed): Trimmed {
  const [worst, ...others] = side.cohorts;
  if (!worst || worst.bad <= BAD_PART_MAX * side.bad) return side;
  return { ...subtract(side, worst), cohorts: others };
}

const add = (a: Count, b: Count): Count => ({ bad: a.bad + b.bad, all: a.all + b.all });
const subtract = (total: Count, part: Count): Count => ({
  bad: total.bad - part.bad,
  all: total.all - part.all,
});

/** Returns the table of independent calls that would tell as much as these calls do. */
export function computeEffectiveTable(sides: Sides<CohortCounters>): Table {
  const canary = sides.canary.trim();
  const baseline = sides.baseline.trim();
  const effect = Math.max(estimateDesignEffect(canary), estimateDesignEffect(baseline));

  const shrink = ({ bad, all }: Count) => ({ bad: bad / effect, all: all / effect });
  return { canary: shrink(canary), baseline: shrink(baseline) };
}

/** Returns how many calls are worth one independent call. The jackknife measures how far the rate moves without each cohort. */
function estimateDesignEffect(side: Trimmed): number {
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
