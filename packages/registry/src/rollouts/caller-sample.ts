/** Cuts one caller's reports into strata, which are short runs of consecutive calls, and adds up the evidence of the strata. */
import { Counters, type Counts } from '../traffic/counters.ts';
import { addLogRatios, type LogRatios, NO_LOG_RATIOS, testStratum } from './sequential-test.ts';

/**
 * A stratum ends with the report that brings it to this many calls, to whichever version. If a stratum waited for a call to the new
 * version, that call would always be among the last, and so be blamed for an outage that has just begun.
 */
const STRATUM_CALLS_MIN = 10;
/** A count is unusual if it lies this many standard deviations from the mean that the caller's earlier strata suggest. */
const UNUSUAL = { errors: 2, share: 2.5 };

export type Evidence = {
  user?: string;
  /** The number of calls to all versions. */
  reported: number;
  /** The number of calls to the new version that can be paired with a call to another version in the same stratum. */
  compared: number;
  logRatios: LogRatios;
};

export class CallerSample {
  readonly evidence: Evidence = { reported: 0, compared: 0, logRatios: NO_LOG_RATIOS };
  readonly #share: number;
  readonly #past = { canary: 0, baseline: 0, baselineErrors: 0 };
  #open = { canary: new Counters(), baseline: new Counters() };
  #wasSteady = true;

  /** `share` is the part of the calls that the new version is meant to get, from 0 to 1. */
  constructor(share: number) {
    this.#share = share;
  }

  add(side: 'canary' | 'baseline', counts: Counts): void {
    this.#open[side].add(counts);
    this.evidence.reported += counts.calls;
  }

  /** Call this after the last `add` of a report. */
  endReport(): void {
    const { canary, baseline } = this.#open;
    if (canary.calls + baseline.calls < STRATUM_CALLS_MIN) return;
    this.#open = { canary: new Counters(), baseline: new Counters() };
    const isSteady = this.#isSteady(canary, baseline);
    const isComparable = isSteady && this.#wasSteady;
    this.#wasSteady = isSteady;
    this.#past.canary += canary.calls;
    this.#past.baseline += baseline.calls;
    this.#past.baselineErrors += Math.min(baseline.errors, baseline.calls);
    if (canary.calls === 0 || baseline.calls === 0) return;
    const found = testStratum(canary.toCounts(), baseline.toCounts());
    const { evidence } = this;
    if (isComparable) evidence.compared += Math.min(canary.calls, baseline.calls);
    evidence.logRatios = addLogRatios(
      evidence.logRatios,
      isComparable ? found : found.map((logRatio) => Math.min(logRatio, 0)),
    );
  }

  /**
   * Whether the stratum has the usual errors of the old versions and the usual share of the new version. The test assumes that chance
   * alone divides the calls. But when old instances begin to fail or to hang, a caller turns to the new version, which then gets more
   * than its share of a common outage.
   */
  #isSteady(canary: Counts, baseline: Counts): boolean {
    const past = this.#past;
    const share = Math.max(this.#share, past.canary / (past.canary + past.baseline || 1));
    const errorRate = past.baselineErrors / (past.baseline || 1);
    return (
      isWithin(UNUSUAL.errors, baseline.errors, baseline.calls, errorRate) &&
      (canary.calls < share * (canary.calls + baseline.calls) ||
        isWithin(UNUSUAL.share, canary.calls, canary.calls + baseline.calls, share))
    );
  }
}

const isWithin = (deviations: number, count: number, trials: number, chance: number) =>
  Math.abs(count - trials * chance) <= deviations * Math.sqrt(trials * chance * (1 - chance));
