import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createCounters } from '@muster/verdicts';
import type { CanaryAssessment } from './assessment.ts';
import { applyRules } from './verdict.ts';

const capacity = {
  warm: 2,
  warming: 0,
  uptimeSeconds: 60,
  newestUptimeSeconds: 60,
  baselineUptimeSeconds: 60,
  percent: 50,
};
const GOOD: CanaryAssessment = {
  version: 'v2',
  share: 25,
  every: 10,
  deadline: 600,
  nextShare: 50,
  overtimeSeconds: 0,
  isLate: false,
  capacity,
  percentBefore: 50,
  load: 1,
  nextLoad: 1,
  baselineFault: undefined,
  failing: undefined,
  slow: undefined,
  mayBeSlow: false,
  changed: undefined,
  toAccept: [],
  inconclusive: undefined,
  isSuspicious: false,
  hasReports: true,
  hasEnoughCalls: true,
  untried: undefined,
};
const counted = { bad: 1, all: 2, cohorts: [] };
const comparison = {
  operation: 'GET /',
  samples: [
    { user: '', caller: '', operation: 'GET /', candidate: createCounters(), control: createCounters() },
  ],
  symptom: { count: () => counted, describe: () => 'details' },
  counted: { candidate: counted, control: counted },
} as unknown as CanaryAssessment['inconclusive'];
const absent = { kind: 'absent', isCanaryBetter: true, isProven: true } as const;

/** The rules from last to first. Each row adds to the facts of the rows before it, so the table also checks the order. */
const ROWS: [added: Partial<CanaryAssessment>, verdict: RegExp, atDeadline: string][] = [
  [{}, /^advance: v2 is no worse/, 'advance'],
  [{ inconclusive: comparison }, /^wait: comparing for longer, because GET . needs more calls/, 'advance'],
  [{ untried: 'POST /pay' }, /^wait: .*pay has not succeeded on v2/, 'roll back'],
  [{ nextLoad: 1.5 }, /^wait: .*needs 3 instances for 50 %/, 'roll back'],
  [{ every: 61 }, /^wait: .*61 s without a restart/, 'roll back'],
  [{ overtimeSeconds: -2.5 }, /^wait: comparing for 3 s more/, 'wait'],
  [{ hasEnoughCalls: false }, /^wait: .*too few calls.*needed.$/, 'roll back'],
  [{ hasReports: false }, /^wait: .*no caller has reported/, 'roll back'],
  [
    { slow: comparison, mayBeSlow: true, percentBefore: 100 },
    /^roll back: v2 is slower: GET . details/,
    'roll back',
  ],
  [{ load: 2 }, /^wait: .*needs 4 instances for 25 %.*: GET . details/, 'roll back'],
  [{ percentBefore: 10 }, /^repeat: the step begins again/, 'repeat'],
  [{ capacity: { ...capacity, newestUptimeSeconds: 9 } }, /^wait: .*callers are spreading/, 'repeat'],
  [{ capacity: { ...capacity, warm: 0 } }, /^wait: .*no instance of v2 is serving/, 'roll back'],
  [{ capacity: { ...capacity, warm: 0, warming: 1 } }, /^wait: .*warming up/, 'roll back'],
  [{ changed: comparison }, /^roll back: v2 answers differently: GET . details/, 'roll back'],
  [{ failing: comparison }, /^roll back: v2 fails more often: GET . details/, 'roll back'],
  [{ baselineFault: { ...absent, isCanaryBetter: false } }, /^wait: .*v2 does no better/, 'roll back'],
  [{ baselineFault: absent }, /^wait: .*no instance of another version.*may be the repair/, 'advance'],
  [{ capacity, every: 10, overtimeSeconds: 0 }, /^advance: v2 is better/, 'advance'],
];

for (const [index, [, verdict, atDeadline]] of ROWS.entries())
  test(`the verdict ${verdict.source} comes before the later rules`, () => {
    const step: CanaryAssessment = Object.assign(
      {},
      GOOD,
      ...ROWS.slice(0, index + 1).map(([added]) => added),
    );
    const { action, reason } = applyRules(step);
    assert.match(`${action}: ${reason}`, verdict);
    assert.equal(applyRules({ ...step, isLate: true }).action, atDeadline);
  });
