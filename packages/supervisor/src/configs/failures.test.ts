import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Failures, type ValueFailure } from './failures.ts';

const PROMOTED = { text: '2', versions: 'web v2', isTrial: false, isSecret: false };
const TRIAL = { ...PROMOTED, isTrial: true };
const CURRENT = ['web v1', 'web v2'];
const CRASH: ValueFailure = { suspects: ['web v2'], state: 'failed', reason: 'it crashed' };

test('a forgiven value stays failed during its trial, and gets another chance once it is promoted', () => {
  const failures = new Failures();
  failures.add(CRASH);
  failures.forgive();
  assert.equal(failures.find(TRIAL, CURRENT), CRASH);
  assert.equal(failures.find(PROMOTED, CURRENT), undefined);
});

test('a forgiven value can fail again', () => {
  const failures = new Failures();
  failures.add(CRASH);
  failures.forgive();
  assert.equal(failures.add(CRASH), true);
  assert.equal(failures.add(CRASH), false);
  assert.equal(failures.find(PROMOTED, CURRENT), CRASH);
});
