import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BAD, BAD_BY_REVISIONS } from './bad-histories.ts';
import { type CheckOptions, checkHistory } from './checker.ts';
import { GOOD } from './good-histories.ts';
import { historyOf } from './notation.ts';

const WAYS: readonly NonNullable<CheckOptions['revisions']>[] = ['checked', 'ignored'];

for (const [faults, without] of [
  [BAD, 'violation'],
  [BAD_BY_REVISIONS, 'ok'],
] as const) {
  for (const [fault, history] of Object.entries(faults)) {
    test(`found: ${fault}`, () => {
      const operations = historyOf(history);
      assert.equal(checkHistory(operations).verdict, 'violation');
      assert.equal(checkHistory(operations, { revisions: 'ignored' }).verdict, without, 'without revisions');
    });
  }
}

for (const [name, history] of Object.entries(GOOD)) {
  test(`accepted: ${name}`, () => {
    for (const revisions of WAYS) {
      assert.deepEqual(
        { ...checkHistory(historyOf(history), { revisions }), attempts: 0 },
        { verdict: 'ok', attempts: 0 },
        revisions,
      );
    }
  });
}

test('where every state was read, no write can hide', () => {
  const answered = `
    0-1 put x=a #2
    2- put x=b
    2- delete x
    3-4 put x=c #4`;
  const hidden = historyOf(`${answered}\n 5-6 get x: c@4v3c2 #4`);
  assert.equal(checkHistory(hidden).verdict, 'ok');
  assert.equal(checkHistory(hidden, { whole: true }).verdict, 'violation');
  const put = `${answered}\n 5-6 serializable get x: b@3v2c2 #3\n 5-6 get x: c@4v3c2 #4`;
  assert.equal(checkHistory(historyOf(put), { whole: true }).verdict, 'ok');
  const deletion = `${answered}\n 5-6 serializable get x: none #3\n 5-6 get x: c@4 #4`;
  assert.equal(checkHistory(historyOf(deletion), { whole: true }).verdict, 'ok');
});
