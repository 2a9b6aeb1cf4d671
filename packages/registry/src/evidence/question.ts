/** What the server that evaluates a canary or a trial asks the others, and what they answer. */
import type { ServiceId } from '@muster/services';
import { type Evidence, mergeEvidence, type Sample, type Side, type Sides } from '@muster/verdicts';
import { type StoredCounts, TrafficCounters } from '../traffic/counters.ts';

/** A new version of a service's code. Its control is all other versions. */
export type NewVersion = {
  readonly version: string;
  /** The operations that are meant to change. Only their errors are compared. */
  readonly accept?: readonly string[] | undefined;
};

/** The instances that try a configuration. Their control is the other instances that run the same code. */
export type InstancesOnTrial = {
  /** Their ids. */
  readonly instances: readonly string[];
  /** The versions of the code that they run. */
  readonly versions: readonly string[];
  /** Whether they are all serving instances of the service. */
  readonly isAlone: boolean;
  /** Whether some may still have the old value. When that changes, a new phase of the step begins, with its own time and totals. */
  readonly isTaking: boolean;
};

/** Has a server observe a candidate, and asks what it has seen. */
export type EvidenceQuestion = ServiceId & {
  /** Identifies the rollout. */
  readonly id: string;
  /** Identifies its present step. Each step is evaluated by its own calls. */
  readonly step: string;
  readonly candidate: NewVersion | InstancesOnTrial;
  /** The trial's instances are yet to be told of the step, so all their calls so far are their past. */
  readonly isAnnouncement?: boolean;
  /** The trial has done no harm, so its calls may be the past of the next. */
  readonly hasPassed?: boolean;
  /** What the asking server wants its successor to know. */
  readonly notes?: unknown;
};

/**
 * `calls` has what callers have reported, and what instances have counted of their other calls. `overlapping` has what instances have
 * counted although callers may have too. `outgoing` has the calls that the service's instances have made.
 */
export type SourceName = 'calls' | 'overlapping' | 'outgoing';

/** What one source has seen. */
export type SourceFindings = {
  /** The calls that can be compared, in the present step. */
  readonly evidence: Evidence;
  /** The calls to the same instances before a trial. */
  readonly past: readonly Sample[];
  /** All calls in the present phase. Here the control is all other instances. */
  readonly totals: Sides<StoredCounts>;
};

type Called = readonly [instance: string, calls: number];

export type Findings = Readonly<Record<SourceName, SourceFindings>> & {
  /** The time for which the present phase has been observed. */
  readonly elapsedMs: number;
  /** The time since the last call was reported, or else since the rollout began. */
  readonly quietMs: number;
  /** Some of the instances that have had calls in the present phase, with the number of those. */
  readonly called: Sides<readonly Called[]>;
  /** An instance has reported that it is busy, and cannot count its answers. */
  readonly isUncounted?: boolean;
};

export const namePhase = ({ step, candidate }: EvidenceQuestion): string =>
  `${step} ${'isTaking' in candidate && candidate.isTaking}`;

/** Adds up the findings of several servers. */
export function mergeFindings(all: readonly Findings[]): Findings {
  const listCalled = (side: Side): Called[] => addUpCalled(all.flatMap(({ called }) => called[side]));
  return {
    calls: mergeSources(all.map(({ calls }) => calls)),
    overlapping: mergeSources(all.map(({ overlapping }) => overlapping)),
    outgoing: mergeSources(all.map(({ outgoing }) => outgoing)),
    elapsedMs: Math.max(...all.map(({ elapsedMs }) => elapsedMs)),
    quietMs: Math.min(...all.map(({ quietMs }) => quietMs)),
    called: { candidate: listCalled('candidate'), control: listCalled('control') },
    isUncounted: all.some(({ isUncounted }) => isUncounted),
  };
}

function addUpCalled(parts: readonly Called[]): Called[] {
  const sums = new Map<string, number>();
  for (const [instance, calls] of parts) sums.set(instance, (sums.get(instance) ?? 0) + calls);
  return [...sums];
}

function mergeSources(all: readonly SourceFindings[]): SourceFindings {
  const addTotals = (side: Side): StoredCounts =>
    all.reduce((total, { totals }) => total.add(totals[side]), new TrafficCounters());
  return {
    evidence: mergeEvidence(all.map(({ evidence }) => evidence)),
    past: all.flatMap(({ past }) => past),
    totals: { candidate: addTotals('candidate'), control: addTotals('control') },
  };
}
