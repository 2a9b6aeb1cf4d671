import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { validateTxnSteps } from './request-validation.ts';
import type { RequestOp, TxnRequest } from './types.ts';

test('long keys in a deeply nested transaction are checked in short steps', () => {
  const keys = Array.from({ length: 64 }, (_, i) => utf8(String(i).padStart(17_000, 'a')));
  const success = keys.map((key): RequestOp => ({ type: 'put', put: { key } }));
  let txn: TxnRequest = { compare: [], success, failure: [] };
  for (let i = 0; i < 40; i++) txn = { compare: [], success: [{ type: 'txn', txn }], failure: [] };
  const steps = [...validateTxnSteps(txn, 128)].length;
  assert.ok(steps >= 10, `${steps} steps for 40 levels`);
});
