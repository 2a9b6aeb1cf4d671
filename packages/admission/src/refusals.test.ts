import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { Refusals } from './refusals.ts';

test('every refusal is counted, and a flood of them is one line each ten seconds for each reason', () => {
  const lines: object[] = [];
  const clock = new ManualClock();
  const refusals = new Refusals(clock, { warn: (fields, text) => lines.push({ ...fields, text }) });
  for (let i = 0; i < 1000; i++) refusals.add('connections', 'too many', { from: '127.0.0.1' });
  refusals.add('origin', 'a page');
  assert.deepEqual(lines, [
    { reason: 'connections', from: '127.0.0.1', text: 'too many' },
    { reason: 'origin', text: 'a page' },
  ]);
  clock.advance(10_000);
  refusals.add('connections', 'too many');
  assert.deepEqual(lines[2], { reason: 'connections', others: 999, text: 'too many' });
  assert.deepEqual(
    [...refusals.totals],
    [
      ['connections', 1001],
      ['origin', 1],
    ],
  );
});
