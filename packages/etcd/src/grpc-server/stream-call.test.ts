import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Limiter, MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { StreamCall } from './stream-call.ts';

test('a call that is over is not charged for what its session still retains', () => {
  const budget = new MemoryBudget();
  const host = {
    clock: new ManualClock(),
    budget,
    limits: {},
    calls: new Set(),
    limiter: new Limiter({ capacity: 1 }),
  };
  const route = { method: {}, open: () => ({ close() {} }) };
  const connection = { clientId: { address: '', connection: {} }, callOpened() {}, callClosed() {} };
  const start = { stream: { resume() {} }, connection, options: {} };
  const call = new StreamCall(host as never, route as never, start as never);
  call.onClose();
  assert.equal(call.retain(100_000), false);
  assert.equal(budget.used, 0);
});
