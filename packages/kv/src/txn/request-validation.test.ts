import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { RequestOp, TxnRequest } from '../api/types.ts';
import { validateTxnSteps } from './request-validation.ts';

test('long keys in a deeply nested transaction are checked in short steps', () => {
  const keys = Array.from({ length: 64 }, (_, i) => utf8(String(i).padStart(17_000, 'a')));
  const success = keys.map((key): RequestOp => ({ type: 'put', put: { key } }));
  let txn: TxnRequest = { compare: [], success, failure: [] };
  for (let i = 0; i < 40; i++) txn = { compare: [], success: [{ type: 'txn', txn }], failure: [] };
  const steps = [...validateTxnSteps(txn, 128)].length;
  assert.ok(steps >= 10, `${steps} steps for 40 levels`);
});

test('nesting does not let a transaction that writes search thousands of ranges', () => {
  const range = { key: utf8('a'), rangeEnd: utf8('b') };
  const nested = (count: number, inner: Partial<TxnRequest>): RequestOp[] =>
    Array(count).fill({ type: 'txn', txn: { compare: [], success: [], failure: [], ...inner } });
  const validate = (...success: RequestOp[]) => [
    ...validateTxnSteps({ compare: [], success, failure: [] }, 128),
  ];
  const write: RequestOp = { type: 'put', put: { key: utf8('z') } };
  const reads = { success: Array(64).fill({ type: 'range', range }) };
  for (const inner of [
    reads,
    { failure: Array(64).fill({ type: 'deleteRange', deleteRange: range }) },
    { compare: Array(64).fill({ ...range, target: 'version', result: 'equal' }) },
  ]) {
    validate(...nested(32, inner), write);
    assert.throws(() => validate(...nested(33, inner), write), {
      code: 'TOO_MANY_OPS',
      detail: /2048 ranges/,
    });
  }
  validate(...nested(33, reads));
});
