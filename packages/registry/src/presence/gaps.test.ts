import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeUnknown, reportGaps } from './gaps.ts';

test('the counts of equal gaps are added up, and other gaps are named once', () => {
  const report = (count: number, limit: number) =>
    reportGaps([
      { kind: 'silent', count },
      { kind: 'lost', count: 0 },
      { kind: 'unchecked', count, limit },
      { kind: 'reconnecting' },
    ]);
  assert.deepEqual(describeUnknown([report(1, 10), report(2, 20)], []), [
    '3 over event streams or gRPC, which acknowledge nothing',
    '1 beyond the 10 subscriptions that are checked',
    'callers that may still be reconnecting',
    '2 beyond the 20 subscriptions that are checked',
  ]);
});

test('servers of the previous release send and read gaps as sentences', () => {
  const own = reportGaps([{ kind: 'reconnecting' }]);
  assert.deepEqual(own.unknown, ['callers that may still be reconnecting']);

  const older = { unknown: [...own.unknown, '2 over gRPC, which do not say who calls'] };
  assert.deepEqual(describeUnknown([own, older], []), older.unknown);
});
