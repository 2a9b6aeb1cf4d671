export { expectMarks } from './expect-marks.ts';
export { ManualClock } from './manual-clock.ts';
