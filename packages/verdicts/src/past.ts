/** Finds out how a candidate's instances answered before they changed. */
import type { Sample } from './collector.ts';
import { addCounters, type CallCounters, createCounters } from './counters.ts';
import { weighEvidence } from './statistics.ts';
import { listFaults } from './symptoms.ts';
import { SUSPICIOUS } from './thresholds.ts';

/** The calls during some seconds, by operation. Calls whose operation is not known are under `other`. */
export type Period = readonly (readonly [operation: string, calls: CallCounters])[];

/** Adds up periods, which are newest first, back to the last turn, such as the beginning or the end of an outage. */
export function summarizePast(periods: readonly Period[]): Sample[] {
  const byOperation = new Map<string, CallCounters>();
  const later = createCounters();
  for (const period of periods) {
    const total = period.map(([, calls]) => calls).reduce(addCounters, createCounters());
    if (isWorse(total, later) || isWorse(later, total)) break;

    addCounters(later, total);
    for (const [operation, calls] of period)
      byOperation.set(operation, addCounters(byOperation.get(operation) ?? createCounters(), calls));
  }

  const nobody = { user: '', caller: '', candidate: createCounters() };
  return [...byOperation].map(([operation, control]) => ({ ...nobody, operation, control }));
}

function isWorse(candidate: CallCounters, control: CallCounters): boolean {
  return listFaults({ candidate, control }).some(({ count }) => {
    const table = { candidate: count(candidate, 'candidate'), control: count(control, 'control') };
    return weighEvidence(table) >= SUSPICIOUS;
  });
}

/** Returns the candidate's calls with its past as their control. The past does not know the callers. */
export function pairWithPast(samples: readonly Sample[], past: readonly Sample[]): Sample[] {
  const present = samples.map((sample) => ({
    ...sample,
    user: '',
    caller: '',
    control: createCounters(),
  }));
  return [...present, ...past];
}
