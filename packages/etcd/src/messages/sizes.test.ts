import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import { Harness, op, txnRequest } from '../../../kv/test/store-harness.ts';
import { ITEM_BYTES, txnBytes } from './sizes.ts';

test("the size of a transaction's long ranges is known without a look at their entries", () => {
  const store = new Harness();
  for (let i = 100; i < 400; i++) store.put(`k${i}`, 'value');
  const range = op.range('k', { end: 'l' });
  const result = runSteps(store.machine.readTxnSteps(txnRequest({ success: [range, range] })));
  for (const response of result.responses) {
    assert.ok(response.type === 'range');
    for (const kv of response.range.kvs)
      Object.defineProperty(kv, 'value', { get: () => assert.fail('an entry was read') });
  }
  assert.equal(txnBytes(result), 2 * (ITEM_BYTES + 300 * (ITEM_BYTES + 'k100value'.length)));
});
