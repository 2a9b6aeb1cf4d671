import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ResponseBatch } from './response-batch.ts';

test('responses of one turn leave together, and a later one does not wait', async () => {
  const sent: string[] = [];
  const first = ResponseBatch.current;
  first.run(() => sent.push('a'));
  await Promise.resolve();
  ResponseBatch.current.run(() => sent.push('b'));
  assert.equal(sent.length, 0);
  await nextTurn();
  ResponseBatch.current.run(() => sent.push('next turn'));
  first.run(() => sent.push('late'));
  assert.deepEqual(sent, ['a', 'b', 'late']);
});
