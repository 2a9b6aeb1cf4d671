/** Gives the verdict on a candidate's calls. */
import type { Evidence, Sample } from './collector.ts';
import { type Comparison, compareAll } from './comparison.ts';
import { addSides, type CallCounters, computeFailureRate, countFailures } from './counters.ts';
import { pairWithPast } from './past.ts';
import { type Context, failsOutright, RULES, scaleBadCalls } from './rules.ts';
import { boundExcess, weighEvidence } from './statistics.ts';
import { FEW, FREQUENT, MARGIN, MUCH, type Standard } from './thresholds.ts';

export type Case = {
  /** The calls to the candidate and to its peers. */
  readonly evidence: Evidence;
  /** The calls to the candidate's instances before they changed, on the side `control`. A new version has none. */
  readonly past?: readonly Sample[];
  readonly standard: Standard;
  /** The calls of one of the candidate's instances, as a multiple of those of a peer. Default: 1. */
  readonly load?: number;
  /** No further calls can be awaited, so the comparisons no longer share the chance of a false verdict. */
  readonly isLate: boolean;
};

export type CallVerdict = {
  /** What the candidate was compared with. */
  readonly control: Context['control'];
  /** The comparisons that prove the candidate worse. */
  readonly proven: readonly Comparison[];
  /** Whether the candidate fails most calls of an operation, while hardly any are known to compare them with. */
  readonly failsOutright: boolean;
  /** A comparison that is suspicious at least. */
  readonly suspicious: Comparison | undefined;
  /** A comparison that needs more calls to rule out a defect in a tenth of them. */
  readonly uncleared: Comparison | undefined;
};

export function evaluate({ evidence, past = [], standard, load = 1, isLate }: Case): CallVerdict {
  const { candidate: now, control: peers } = addSides(evidence.samples);
  const { control: before } = addSides(past);
  const hasPeers = before.calls === 0 || peers.calls >= FEW;
  const hasOutage = before.calls > 0 && [before, peers].some(isOutage);
  const context: Context = {
    standard,
    intervals: evidence.intervals,
    control: hasPeers ? 'peers' : 'past',
    history: hasPeers && before.calls >= FEW ? { before, now, peers } : undefined,
    load,
    isLate,
    hasOutage,
    hadOutage: hasOutage || (before.calls > 0 && evidence.intervals.some(({ control }) => isOutage(control))),
  };

  const operations = listOperations(hasPeers ? evidence.samples : pairWithPast(evidence.samples, past));
  const comparisons = compareAll(operations).map((comparison) => discount(comparison, context));
  const differences = comparisons.filter((found) => !RULES.some((rule) => rule.excuses?.(found, context)));
  const suspicious = differences.filter(({ table }) => weighEvidence(table) >= standard.suspicious);

  const faults = comparisons.filter(({ symptom }) => symptom.aspect !== 'answer');
  const needed = (isLate ? 1 : faults.length) / standard.alpha;
  const frequent = faults.filter(({ hasAllCallers, calls }) => hasAllCallers && calls >= FREQUENT);
  return {
    control: context.control,
    proven: suspicious.filter((found) => weighProof(found, context) >= needed),
    failsOutright: failsOutright(evidence, past),
    suspicious: suspicious[0],
    uncleared: [...suspicious, ...frequent].find(({ table }) => boundExcess(table) >= MARGIN),
  };
}

const isOutage = (calls: CallCounters): boolean =>
  countFailures(calls) >= FEW && computeFailureRate(calls) >= MUCH;

function listOperations(samples: readonly Sample[]): Sample[][] {
  const operations = [...Map.groupBy(samples, ({ operation }) => operation).values()];
  return operations.filter((operation) => !RULES.some((rule) => rule.omits?.(operation)));
}

function discount(comparison: Comparison, context: Context): Comparison {
  return RULES.reduce((found, rule) => rule.discounts?.(found, context) ?? found, comparison);
}

function weighProof(comparison: Comparison, context: Context): number {
  const part = RULES.reduce((product, rule) => product * (rule.proves?.(comparison, context) ?? 1), 1);
  return weighEvidence(scaleBadCalls(comparison, part).table);
}
