import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listenToMarks, mark } from './index.ts';
import { expectMarks } from './testing/index.ts';

test('each listener hears every mark from when it listens to when it stops', () => {
  const heard: string[] = [];
  mark('early');
  const stopFirst = listenToMarks((name) => heard.push(`1 ${name}`));
  mark('a');
  const stopSecond = listenToMarks((name) => heard.push(`2 ${name}`));
  mark('b');
  stopFirst();
  mark('c');
  stopSecond();
  mark('late');
  assert.deepEqual(heard, ['1 a', '1 b', '2 b', '2 c']);
});

test('a test that demands marks fails when one of them was not reached before its end', () => {
  const ends: (() => void)[] = [];
  const context = { after: (run: () => void) => void ends.push(run) };
  expectMarks(context, 'x', 'y');
  mark('x');
  expectMarks(context, 'x');
  assert.throws(() => ends[0]?.(), /not reached: y$/);
  assert.throws(() => ends[1]?.(), /not reached: x$/);
  expectMarks(context, 'z');
  mark('z');
  ends[2]?.();
});
