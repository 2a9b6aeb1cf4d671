/** Pure sums and differences of counted answers, and the rows that report them. */

import type { AnswerRow } from '@muster/contract';
import { classifyStatus, findLatencyBin, isError } from '@muster/contract';
import type { AnswerCounts, CountsByLabel, ServedCalls } from '../core/host.ts';

/** The busiest operations get a row each, and the others share one. */
const OPERATIONS_MAX = 100;
/** The totals of an old process are scaled down to this many calls, because a report refuses very large numbers. */
const CALLS_MAX = 10_000_000;

const NO_ANSWERS: AnswerCounts = { statuses: {}, buckets: {} };
export const NOTHING_SERVED: ServedCalls = new Map();

const sum = (counts: CountsByLabel): number =>
  Object.values(counts).reduce((total, count) => total + count, 0);

function addCounts(counts: CountsByLabel, others: CountsByLabel, sign: number): CountsByLabel {
  const result = { ...counts };
  for (const [key, count] of Object.entries(others)) result[key] = (result[key] ?? 0) + sign * count;
  return result;
}

function addAnswers(answers: AnswerCounts, others: AnswerCounts, sign = 1): AnswerCounts {
  return {
    statuses: addCounts(answers.statuses, others.statuses, sign),
    buckets: addCounts(answers.buckets, others.buckets, sign),
  };
}

/** Operations that are left without a call are dropped. */
function combine(served: ServedCalls, other: ServedCalls, sign: number): ServedCalls {
  const result = new Map(served);
  for (const [operation, answers] of other)
    result.set(operation, addAnswers(result.get(operation) ?? NO_ANSWERS, answers, sign));
  return new Map([...result].filter(([, { statuses }]) => Object.values(statuses).some(Boolean)));
}

export const addServed = (served: ServedCalls, other: ServedCalls): ServedCalls => combine(served, other, 1);

export const subtractServed = (served: ServedCalls, other: ServedCalls): ServedCalls =>
  combine(served, other, -1);

export function countCalls(served: ServedCalls): number {
  return [...served.values()].reduce((total, { statuses }) => total + sum(statuses), 0);
}

export function hasNegativeCount(served: ServedCalls): boolean {
  return [...served.values()].some(({ statuses }) => Object.values(statuses).some((count) => count < 0));
}

export function toRows(served: ServedCalls, trial: number, isOnTrial: boolean): AnswerRow[] {
  const busiest = [...served].sort(([, a], [, b]) => sum(b.statuses) - sum(a.statuses));
  const others = busiest.splice(OPERATIONS_MAX).map(([, answers]) => answers);
  if (others.length > 0) busiest.push(['other', others.reduce((a, b) => addAnswers(a, b))]);

  const share = Math.min(1, CALLS_MAX / countCalls(served));
  const labels = { trial, overlaps: true, ...(isOnTrial && { onTrial: true }) };
  const rows = busiest.map(([operation, answers]) => {
    const statuses = scale(Object.entries(answers.statuses), share);
    const failed = statuses.filter(([status]) => isError(classifyStatus(status)));
    const calls = sum(Object.fromEntries(statuses));
    const errors = sum(Object.fromEntries(failed));
    const latency = toLatency(answers.buckets, calls, isOnTrial);
    return {
      ...labels,
      operation,
      calls,
      errors,
      statuses: Object.fromEntries(statuses),
      ...(latency.length > 0 && { latency }),
    };
  });
  return rows.filter(({ calls }) => calls > 0);
}

function scale<Key>(counts: readonly [Key, number][], share: number): [Key, number][] {
  const scaled = counts.map(([key, count]): [Key, number] => [key, Math.floor(count * share)]);
  return scaled.filter(([, count]) => count > 0);
}

/**
 * A bucket says only between which bounds a call has lasted. A call on trial gets the lower bound and any other the upper,
 * so that 99 ms against 101 ms does not look like 100 ms against 500 ms.
 */
function toLatency(buckets: CountsByLabel, calls: number, isOnTrial: boolean): number[] {
  const boundsMs = Object.keys(buckets).sort((a, b) => Number(a) - Number(b));
  const bins: Record<string, number> = {};
  for (const [index, upperMs] of boundsMs.entries()) {
    const lowerMs = boundsMs[index - 1];
    const below = lowerMs === undefined ? 0 : (buckets[lowerMs] ?? 0);
    const bin = findLatencyBin(Number(isOnTrial ? (lowerMs ?? 0) : upperMs));
    bins[bin] = (bins[bin] ?? 0) + Math.max(0, (buckets[upperMs] ?? 0) - below);
  }

  // A histogram may have more calls than the counter. That of django-prometheus has a call twice if it ends in an exception.
  const share = Math.min(1, calls / sum(bins));
  return scale(Object.entries(bins), share).flatMap(([bin, count]) => [Number(bin), count]);
}
