/** The analysis and the statistics of canaries, by which the trials of configurations are evaluated too. */
export type { Counts } from '../traffic/counters.ts';
export { type Report, type Reporter, SLOT_MS, type TrafficTable } from '../traffic/traffic-table.ts';
export { Analysis, type Findings, type Sample, type Step } from './analysis.ts';
export { CALLS, compareAll, countSide, findEjection, isSuspicious, isWorse } from './assessment.ts';
export { computeFailureRate } from './baseline.ts';
export { type Comparison, compare, sum } from './comparison.ts';
export { computeRate, type Table, weighEvidence } from './sequential-test.ts';
