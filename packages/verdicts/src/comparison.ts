/** Compares like with like: one symptom in one group of calls. */
import { groupBy } from '@muster/base';
import { countAllCalls, countCalls, type Sample } from './collector.ts';
import { addSides, type CallCounters, type Side, type Sides, sum } from './counters.ts';
import type { Table } from './statistics.ts';
import { listAnswers, listFaults, type Symptom } from './symptoms.ts';
import type { Cohorts } from './visitors.ts';

/** Calls that are compared together. */
type Group = {
  readonly samples: readonly Sample[];
  /** The operation of the calls, or `undefined` for all calls of the service. */
  readonly operation: string | undefined;
  /** Whether the calls are those of all callers. */
  readonly hasAllCallers: boolean;
};

export type Comparison = Group & {
  readonly symptom: Symptom;
  /** The calls of both sides together, in all steps. */
  readonly calls: number;
  /** The counts, as far as the rules have let them stand. */
  readonly table: Table;
  /** The counts as they were reported, and by cohort of visitors. */
  readonly counted: Sides<Cohorts>;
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
  const byCaller = groupBy(samples, ({ user, caller }) => `${user}\n${caller}`);
  if (byCaller.size === 1) return [whole];

  return [...[...byCaller.values()].map((own) => ({ samples: own, operation, hasAllCallers: false })), whole];
}

function compare(group: Group): Comparison[] {
  const { samples, operation } = group;
  if (countCalls(samples, 'candidate') === 0 || countCalls(samples, 'control') === 0) return [];

  const total = addUp(samples);
  const visits = samples.filter(({ cohort }) => cohort !== undefined);
  const cohorts = [...groupBy(visits, ({ cohort }) => cohort).values()].map(addUp);
  const isOneOperation = operation !== undefined && operation !== 'other';
  const symptoms = [...listFaults(total), ...(isOneOperation ? listAnswers(total.candidate) : [])];
  const calls = sum(samples, countAllCalls);

  return symptoms.map((symptom) => {
    const count = (side: Side): Cohorts => {
      const { bad, all } = symptom.count(total[side], side);
      return { bad, all, cohorts: cohorts.map((cohort) => symptom.count(cohort[side], side)) };
    };
    const counted = { candidate: count('candidate'), control: count('control') };
    return {
      samples,
      operation,
      hasAllCallers: group.hasAllCallers,
      symptom,
      calls,
      table: counted,
      counted,
    };
  });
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
