import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { Analysis } from './analysis.ts';

test('a canary leaves out the calls to instances that are trying a configuration', () => {
  const analysis = new Analysis({ version: '2', share: 50, changedAt: '' }, new ManualClock());
  const failed = { service: 'orders', version: '2', calls: 9, errors: 9, statuses: { 500: 9 }, trial: 1 };
  const rows = [
    { ...failed, instance: 'a', avoided: 'ejected', ejected: true },
    { ...failed, operation: 'GET /', random: true },
  ];
  const summarize = () => {
    const { canary, samples, ejections } = analysis.report();
    return [canary.errors, samples.length, Object.keys(ejections)];
  };

  analysis.add(
    'web',
    rows.map((row) => ({ ...row, onTrial: true })),
  );
  assert.deepEqual(summarize(), [0, 0, []]);
  analysis.add('web', rows);
  assert.deepEqual(summarize(), [9, 1, ['canary']]);
});
