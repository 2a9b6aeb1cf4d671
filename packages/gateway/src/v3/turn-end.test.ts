import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TurnEnd } from './turn-end.ts';

test('responses of one turn leave together, and a later one does not wait', async () => {
  const sent: string[] = [];
  const first = TurnEnd.current;
  first.run(() => sent.push('a'));
  await Promise.resolve();
  TurnEnd.current.run(() => sent.push('b'));
  assert.equal(sent.length, 0);
  await nextTurn();
  TurnEnd.current.run(() => sent.push('next turn'));
  first.run(() => sent.push('late'));
  assert.deepEqual(sent, ['a', 'b', 'late']);
});
