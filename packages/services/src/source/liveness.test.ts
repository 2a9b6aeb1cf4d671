import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { CONFIRMATION_MS, Liveness } from './liveness.ts';

function setup(leaseLeftMs: number) {
  const clock = new ManualClock();
  const questions: ((isConfirmed: boolean) => void)[] = [];
  const ask = (report: (isConfirmed: boolean) => void) => {
    questions.push(report);
    return () => {};
  };
  const liveness = new Liveness({ clock, ask, leaseLeftMs, onChange() {} });
  const answer = (isConfirmed: boolean) => questions.at(-1)?.(isConfirmed);
  return { clock, liveness, questions, answer };
}

test('a confirmation counts until its connection breaks, however often that happens over time', () => {
  const { clock, liveness, answer } = setup(0);
  for (let i = 0; i < 20; i++) {
    assert.equal(liveness.state, 'awaited');
    answer(true);
    clock.advance(60_000);
    assert.equal(liveness.state, 'valid');
    answer(false);
    clock.advance(100);
  }
});

test('an instance that is slow to answer is silent, and counts once it has answered', () => {
  const { clock, liveness, answer } = setup(0);
  clock.advance(CONFIRMATION_MS);
  assert.equal(liveness.state, 'silent');
  answer(true);
  assert.equal(liveness.state, 'valid');
});

test('nobody waits for an instance that has failed a question, early or late', () => {
  for (const afterMs of [0, CONFIRMATION_MS]) {
    const { clock, liveness, answer } = setup(0);
    clock.advance(afterMs);
    answer(false);
    clock.advance(CONFIRMATION_MS);
    assert.equal(liveness.state, 'overdue');
  }
});

for (const confirmsBriefly of [false, true]) {
  test(`a program that ${confirmsBriefly ? 'confirms and hangs up' : 'does not confirm'} is asked five times`, () => {
    const { clock, liveness, questions, answer } = setup(0);
    for (let i = 0; i < 5; i++) {
      if (confirmsBriefly) answer(true);
      answer(false);
      clock.advance(10_000);
    }
    assert.deepEqual([liveness.state, questions.length], ['denied', 5]);
  });
}

test('an instance that a wipe has removed is asked when its lease would have ended', () => {
  const { clock, liveness, questions } = setup(15_000);
  clock.advance(14_999);
  assert.deepEqual([liveness.state, questions.length], ['valid', 0]);
  clock.advance(1);
  assert.deepEqual([liveness.state, questions.length], ['awaited', 1]);
});
