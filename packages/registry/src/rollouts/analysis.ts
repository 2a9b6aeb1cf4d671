/** Collects what one server's callers report during a rollout, by step, caller and operation. */
import type { Clock } from '@muster/base';
import { classifyStatus, type Outcome, type ReportRow, type Rollout } from '@muster/contract';
import { Counters, type Counts } from '../traffic/counters.ts';
import { acceptChanges, addAnswers } from './answers.ts';
import { FailureRates, type Interval } from './failure-rates.ts';

/** A step has at most this many samples, and each login at most half of them. A login's further calls share one sample. */
const SAMPLES_MAX = 1000;
/** The samples of a step have at most this many cohorts in all. Further calls count as independent. */
const COHORTS_MAX = 2000;
const STEPS_KEPT = 4;
/** Samples join this many bins of a report, so that each bin is 22 % longer than the one before. */
export const BINS_JOINED = 10;
/** A latency is no single pause if it has been reached in this many seconds. */
export const RECURRING_SECONDS = 5;
/** A caller names the instances that it has ejected in each report, and reports are at most this far apart. */
const EJECTION_KEPT_MS = 11_000;

export type Sides<T> = Record<'canary' | 'baseline', T>;
export type Results = {
  calls: number;
  /** The number of calls with each outcome, and the status of the latest of them. */
  outcomes: Partial<Record<Outcome, { count: number; status: string }>>;
  /** The number of successes with each status, and with each kind of body. */
  answers: Record<string, number>;
  /** For each bin of latency, the number of calls in it or above it. */
  latency: number[];
  /** The highest bins of the slowest seconds, and last that of the latest `second`. */
  peaks: number[];
  second: number;
  /** The part of these results that each cohort of visitors has had. JSON turns the gaps into `null`. */
  cohorts?: (Results | null)[];
};
export type Sample = Sides<Results> &
  Pick<Rollout, 'changedAt' | 'share'> &
  Record<'user' | 'caller' | 'operation', string>;

/** The findings of one server. It has followed the present step for `elapsedMs`, and the counts are those of that step. */
export type Findings = Sides<Counts> & {
  readonly samples: readonly Sample[];
  readonly ejections: Partial<Sides<string>>;
  readonly elapsedMs: number;
  /** The latest failure rates, also of earlier steps. */
  readonly intervals: readonly Interval[];
};

const createResults = (): Results => ({
  calls: 0,
  outcomes: {},
  answers: {},
  latency: [],
  peaks: [],
  second: 0,
});

const createStep = (sinceMs: number) => ({
  sinceMs,
  canary: new Counters(),
  baseline: new Counters(),
  samples: new Map<string, Sample>(),
  cohortCount: 0,
  perUser: new Map<string, number>(),
  others: new Map<string, Findings>(),
});

/** What an analysis needs to know of a rollout. */
export type Step = Pick<Rollout, 'version' | 'share' | 'changedAt' | 'accept'>;

export class Analysis<Own extends Step = Rollout> {
  step: Own;
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #ejections = new Map<string, { readonly text: string; readonly atMs: number }>();
  readonly #failureRates = new FailureRates();
  #earlier: Sample[][] = [];
  #present;

  constructor(step: Own, clock: Pick<Clock, 'nowMs'>) {
    this.step = step;
    this.#clock = clock;
    this.#present = createStep(clock.nowMs());
  }

  /** Begins a step, unless it has begun. Of the earlier steps, only the statuses stay. */
  enter(step: Own): this {
    if (step.changedAt === this.step.changedAt) return this;

    const samples = [...this.#present.samples.values()];
    for (const side of samples.flatMap(({ canary, baseline }) => [canary, baseline]))
      for (const results of [side, ...(side.cohorts ?? [])]) if (results) results.latency = [];
    this.#earlier = [...this.#earlier, samples].slice(-STEPS_KEPT);

    this.#present = createStep(this.#clock.nowMs());
    this.step = step;
    return this;
  }

  /** Adds the rows of one service from one report. */
  add(caller: string, rows: readonly ReportRow[], user = ''): void {
    const atMs = this.#clock.nowMs();
    for (const reported of rows) {
      // An instance that is trying a new configuration is no example of its version.
      if (reported.remote || reported.onTrial || reported.served) continue;

      const isAccepted = this.step.accept?.includes(reported.operation ?? '');
      const row = isAccepted ? acceptChanges(reported) : reported;
      const side = row.version === this.step.version ? 'canary' : 'baseline';
      this.#addToTotals(side, caller, row, atMs);
      // Only calls whose version chance has chosen are compared.
      if (!row.random) continue;

      const sample = this.#findSample(user, caller, row.operation ?? 'other');
      this.#addToResults(sample[side], row, atMs);
      for (const [status, count] of Object.entries(row.statuses ?? {}))
        this.#failureRates.add(side, count, classifyStatus(status) !== 'success', row.cohort);
    }
    this.#failureRates.closeInterval(atMs);
  }

  #addToTotals(side: keyof Sides<unknown>, caller: string, row: ReportRow, atMs: number): void {
    const { instance, calls, errors, latency = [], ejected, avoided } = row;
    if (ejected) this.#ejections.set(side, { text: `${caller} reports ${instance} as ${avoided}`, atMs });
    if (instance !== undefined) this.#present[side].add({ calls, errors, noInstance: 0, latency });
  }

  #addToResults(total: Results, row: ReportRow, atMs: number): void {
    const cohort = this.#findCohort(total, row);
    for (const results of cohort ? [total, cohort] : [total]) {
      addStatuses(results, row);
      addAnswers(results, row);
      addLatencies(results, row.latency ?? [], Math.floor(atMs / 1000));
    }
  }

  report(): Findings {
    const { canary, baseline, samples, sinceMs } = this.#present;
    const nowMs = this.#clock.nowMs();
    const recent = [...this.#ejections].filter(([, { atMs }]) => nowMs - atMs < EJECTION_KEPT_MS);
    return {
      canary: canary.toCounts(),
      baseline: baseline.toCounts(),
      samples: [...this.#earlier.flat(), ...samples.values()],
      ejections: Object.fromEntries(recent.map(([side, { text }]) => [side, text])),
      elapsedMs: nowMs - sinceMs,
      intervals: this.#failureRates.list(nowMs),
    };
  }

  /** Returns the findings of all servers. One that does not answer keeps its last figures, so that its silence promotes nothing. */
  gather(answers: readonly { server: string; report?: Findings | undefined }[]): Findings[] {
    const { others } = this.#present;
    for (const [server, last] of others) others.set(server, { ...last, ejections: {} });
    for (const { server, report } of answers) if (report?.samples) others.set(server, report);
    return [this.report(), ...others.values()];
  }

  #findCohort(total: Results, { cohort }: ReportRow): Results | undefined {
    if (cohort === undefined) return undefined;

    total.cohorts ??= [];
    if (!total.cohorts[cohort] && this.#present.cohortCount < COHORTS_MAX) {
      total.cohorts[cohort] = createResults();
      this.#present.cohortCount++;
    }
    return total.cohorts[cohort] ?? undefined;
  }

  #findSample(user: string, caller: string, operation: string): Sample {
    const { samples, perUser } = this.#present;
    const { changedAt, share } = this.step;
    const key = [user, caller, operation].join('\n');
    const own = perUser.get(user) ?? 0;
    const known = samples.get(key);
    if (known) return known;
    if (samples.size + own >= SAMPLES_MAX && caller) return this.#findSample(user, '', 'other');

    const sample = {
      changedAt,
      share,
      user,
      caller,
      operation,
      canary: createResults(),
      baseline: createResults(),
    };
    perUser.set(user, own + 1);
    samples.set(key, sample);
    return sample;
  }
}

function addStatuses(results: Results, row: ReportRow): void {
  for (const [status, count] of Object.entries(row.statuses ?? {})) {
    const outcome = classifyStatus(status);
    results.outcomes[outcome] = { count: count + (results.outcomes[outcome]?.count ?? 0), status };
    results.calls += count;
  }
}

function addLatencies(results: Results, pairs: readonly number[], second: number): void {
  if (second !== results.second)
    results.peaks = [...results.peaks.sort((a, b) => b - a).slice(0, RECURRING_SECONDS), 0];
  results.second = second;

  for (let at = 0; at < pairs.length; at += 2) {
    const bin = Math.floor((pairs[at] as number) / BINS_JOINED);
    for (let i = 0; i <= bin; i++) results.latency[i] = (results.latency[i] ?? 0) + (pairs[at + 1] as number);
    results.peaks.push(Math.max(results.peaks.pop() ?? 0, bin));
  }
}
