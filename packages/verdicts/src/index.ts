export { countCalls, type Evidence, EvidenceCollector, mergeEvidence, type Sample } from './collector.ts';
export { type Comparison, describeComparison } from './comparison.ts';
export {
  addCounters,
  addSides,
  type CallCounters,
  computeFailureRate,
  countFailures,
  createCounters,
  type Side,
  type Sides,
  sum,
  toCounters,
} from './counters.ts';
export { type Period, summarizePast } from './past.ts';
export { isControlBroken } from './rules.ts';
export { MOST, MUCH, OVERLOAD, STANDARDS } from './thresholds.ts';
export { type CallVerdict, evaluate } from './verdict.ts';
