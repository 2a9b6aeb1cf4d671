import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import type { RequestOp, TxnRequest } from '@muster/kv';
import { chargedRoute } from './charged-route.ts';
import { METHODS } from './rpc/methods.ts';

const READ: RequestOp = { type: 'range', range: { key: utf8('a') } };
const txnOf = (success: RequestOp[]): TxnRequest => ({ compare: [], success, failure: [] });

function waitingStore() {
  const budget = new MemoryBudget(16 * 1024 * 1024);
  const answer = Promise.withResolvers<void>();
  const route = { type: 'unary', method: METHODS.txn, call: () => answer.promise } as const;
  const send = (txn: TxnRequest, length: number, address = 'a') =>
    chargedRoute(route, length, budget, { address, connection: {} }).call(txn, {});
  return { budget, answer, send };
}

test('short transactions with many operations cannot fill the heap while they wait', async () => {
  const { budget, answer, send } = waitingStore();
  const nested: RequestOp = { type: 'txn', txn: txnOf(Array(50).fill(READ)) };
  const dense = txnOf(Array(40).fill(nested));
  const flood = Promise.allSettled(Array.from({ length: 100 }, () => send(dense, 15_000)));
  const other = send(txnOf([nested]), 400, 'b');
  answer.resolve();
  await other;
  assert.equal((await flood).filter(({ status }) => status === 'fulfilled').length, 7);
  assert.equal(budget.used, 0);
});

test('compares and the branch that may not run count too, and an ordinary transaction is free', () => {
  const { budget, send } = waitingStore();
  void send(txnOf([READ, READ]), 100);
  assert.equal(budget.used, 0);
  const compare = Array(20).fill({ key: utf8('a'), result: 'equal', target: 'version' });
  void send({ compare, success: [], failure: Array(20).fill(READ) }, 300);
  assert.equal(budget.used, 300 + 40 * 512);
});
