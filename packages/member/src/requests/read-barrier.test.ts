import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectMarks } from '@muster/base/testing';
import { NONE } from '@muster/raft';
import { standIn } from '../../test/stand-in.ts';
import { ReadBarrier } from './read-barrier.ts';

function setUp(options: { countMax?: number } = {}) {
  const asked: number[] = [];
  const readIndex = (context: number) => {
    asked.push(context);
    return { accepted: true } as const;
  };
  const soft = { leader: 2n };
  const limits = { pendingReadsMax: options.countMax ?? 100, forwardedMax: 0 };
  const barrier = new ReadBarrier(standIn({ limits }, { soft, raft: { readIndex } }));
  const results: (string | undefined)[] = [];
  const add = (timeoutMs?: number) => barrier.wait(timeoutMs, (error) => results.push(error?.code));
  return { barrier, asked, soft, results, add };
}

test('all the reads of one iteration share a round', () => {
  const { barrier, asked, results, add } = setUp();
  add();
  add();
  barrier.start(0, true);
  barrier.start(0, true);
  assert.deepEqual(asked, [1]);
  barrier.onIndex(1, 5, 5);
  assert.deepEqual(results, [undefined, undefined]);
  assert.equal(barrier.size, 0);
});

test('a read waits until its index is applied', (t) => {
  expectMarks(t, 'member: read-waits-for-its-index');
  const { barrier, results, add } = setUp();
  add();
  barrier.start(0, true);
  barrier.onIndex(1, 9, 5);
  barrier.onApplied(8);
  assert.deepEqual(results, []);
  barrier.onApplied(9);
  assert.deepEqual(results, [undefined]);
});

test('a read that came after a round began is not answered by it', () => {
  const { barrier, results, add } = setUp();
  add();
  barrier.start(0, true);
  add();
  barrier.onIndex(1, 1, 1);
  assert.deepEqual(results, [undefined]);
  assert.equal(barrier.size, 1);
});

test('without a leader reads wait, and are asked when there is one', () => {
  const { barrier, asked, soft, add } = setUp();
  soft.leader = NONE;
  add();
  barrier.start(0, true);
  assert.deepEqual(asked, []);
  soft.leader = 2n;
  barrier.start(10, true);
  assert.deepEqual(asked, [2]);
});

test('an unanswered round is asked again, and an answer to the old one is ignored', (t) => {
  expectMarks(t, 'member: answer-to-a-given-up-read-round', 'member: silent-read-round-asked-again');
  const { barrier, asked, results, add } = setUp();
  add();
  barrier.start(0, true);
  barrier.sweep(499);
  barrier.start(499, true);
  assert.deepEqual(asked, [1]);
  barrier.sweep(500);
  barrier.start(500, true);
  assert.deepEqual(asked, [1, 2]);
  barrier.onIndex(1, 1, 1);
  assert.deepEqual(results, []);
  barrier.onIndex(2, 1, 1);
  assert.deepEqual(results, [undefined]);
});

test('deadlines end reads wherever they wait', () => {
  const { barrier, results, add } = setUp();
  add(100);
  barrier.start(0, true);
  barrier.onIndex(1, 50, 0);
  add(150);
  barrier.sweep(100);
  assert.deepEqual(results, ['TIMEOUT']);
  barrier.sweep(150);
  assert.deepEqual(results, ['TIMEOUT', 'TIMEOUT']);
  assert.equal(barrier.size, 0);
});

test('a full barrier refuses', () => {
  const { add, results } = setUp({ countMax: 1 });
  add();
  assert.deepEqual(results, []);
  add();
  assert.deepEqual(results, ['TOO_MANY_REQUESTS']);
});

test('a round with as many reads as may wait is repeated without overflowing the stack', () => {
  const { barrier, results, add } = setUp({ countMax: 160_000 });
  for (let i = 0; i < 160_000; i++) add();
  barrier.start(0, true);
  barrier.restartRounds();
  barrier.start(0, true);
  barrier.sweep(500);
  barrier.start(500, true);
  barrier.onIndex(3, 5, 5);
  assert.equal(results.length, 160_000);
});
