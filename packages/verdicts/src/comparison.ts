/** Compares like with like: one symptom in one group of calls. */
import { countAllCalls, countCalls, type Sample } from './collector.ts';
import { addSides, type CallCounters, countFailures, type Side, type Sides, sum } from './counters.ts';
import type { ContingencyTable } from './statistics.ts';
import { listAnswers, listFaults, type Symptom } from './symptoms.ts';
import { type Cohorts, discountVisitors } from './visitors.ts';

/** Calls that are compared together. */
type Group = {
  readonly samples: readonly Sample[];
  /** The operation of the calls, or `undefined` for all calls of the service. */
  readonly operation: string | undefined;
  /** Whether the calls are those of all callers. */
  readonly hasAllCallers: boolean;
};

/** The calls of some samples, and those of each cohort of visitors among them. */
type Sums = { readonly total: Sides<CallCounters>; readonly cohorts: readonly Sides<CallCounters>[] };

export type Comparison = Group & {
  readonly symptom: Symptom;
  /** The calls of both sides together, in all steps. */
  readonly calls: number;
  /** The counts, as far as the rules have let them stand. */
  readonly table: ContingencyTable;
  /** The counts as they were reported, and by cohort of visitors. */
  readonly counted: Sides<Cohorts>;
  /** The failures of all kinds among the same calls. */
  readonly failures: ContingencyTable;
};

/** Compares the calls of each caller to each operation. To find what is spread thinly, it also compares each operation, and all calls. */
export function compareAll(operations: readonly (readonly Sample[])[]): Comparison[] {
  const groups = operations.flatMap(listGroups);
  if (operations.length > 1)
    groups.push({ samples: operations.flatMap(untimeIfNew), operation: undefined, hasAllCallers: true });
  return groups.flatMap(compare);
}

/** An operation that only the candidate gets may well take longer than the other operations. */
function untimeIfNew(samples: readonly Sample[]): readonly Sample[] {
  if (countCalls(samples, 'control') > 0) return samples;
  return samples.map((sample) => ({ ...sample, candidate: { ...sample.candidate, latency: [] } }));
}

function listGroups(samples: readonly Sample[]): Group[] {
  const operation = samples[0]?.operation;
  const whole = { samples, operation, hasAllCallers: true };
  const byCaller = Map.groupBy(samples, ({ user, caller }) => `${user}\n${caller}`);
  if (byCaller.size === 1) return [whole];

  return [...[...byCaller.values()].map((own) => ({ samples: own, operation, hasAllCallers: false })), whole];
}

function compare(group: Group): Comparison[] {
  const { samples, operation } = group;
  if (countCalls(samples, 'candidate') === 0 || countCalls(samples, 'control') === 0) return [];

  const sums = addUpCohorts(samples);
  const { total } = sums;
  const isOneOperation = operation !== undefined && operation !== 'other';
  const symptoms = [...listFaults(total), ...(isOneOperation ? listAnswers(total.candidate) : [])];
  const calls = sum(samples, countAllCalls);
  const failures = tabulateFailures(samples, sums);

  return symptoms.map((symptom) => {
    const counted = countByCohort(sums, symptom.count);
    const { hasAllCallers } = group;
    return { samples, operation, hasAllCallers, symptom, calls, table: counted, counted, failures };
  });
}

/** Counts the failures of all kinds. A crawler that gets only errors does not make its side look out of order. */
export function tabulateFailures(
  samples: readonly Sample[],
  sums: Sums = addUpCohorts(samples),
): ContingencyTable {
  return discountVisitors(countByCohort(sums, (calls) => ({ bad: countFailures(calls), all: calls.calls })));
}

function addUpCohorts(samples: readonly Sample[]): Sums {
  const visits = samples.filter(({ cohort }) => cohort !== undefined);
  return {
    total: addUp(samples),
    cohorts: [...Map.groupBy(visits, ({ cohort }) => cohort).values()].map(addUp),
  };
}

function countByCohort({ total, cohorts }: Sums, count: Symptom['count']): Sides<Cohorts> {
  const countSide = (side: Side): Cohorts => {
    const { bad, all } = count(total[side], side);
    return { bad, all, cohorts: cohorts.map((cohort) => count(cohort[side], side)) };
  };
  return { candidate: countSide('candidate'), control: countSide('control') };
}

const addUp = (samples: readonly Sample[]): Sides<CallCounters> =>
  samples.length === 1 ? (samples[0] as Sample) : addSides(samples);

/** Names the operation, the caller and the symptom, and gives the figures. */
export function describeComparison({ samples, symptom, counted }: Comparison): string {
  const countBad = (sample: Sample, side: Side): number => symptom.count(sample[side], side).bad;
  const weigh = (sample: Sample): number => countBad(sample, 'candidate') / (1 + countBad(sample, 'control'));
  const worst = samples.reduce((a, b) => (weigh(b) > weigh(a) ? b : a));
  const isOther = ({ caller, operation, candidate }: Sample): boolean =>
    candidate.calls > 0 && (caller !== worst.caller || operation !== worst.operation);

  const from = worst.caller ? ` from ${worst.caller}` : '';
  const calls = `${worst.operation}${from}${samples.some(isOther) ? ' and other calls' : ''}`;
  const { candidate, control } = counted;
  const figures = `${candidate.bad} of ${candidate.all} calls, against ${control.bad} of ${control.all}`;
  return `${calls} ${symptom.describe(worst.candidate)} in ${figures}`;
}
