import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { ERRORS } from '@muster/contract';
import type { RequestOp } from '../../../packages/kv/src/api/types.ts';
import type { Command } from '../../../packages/kv/src/commands/commands.ts';
import type { StateMachineOptions } from '../../../packages/kv/src/state-machine/state-machine.ts';
import { DELETE_BYTES_MAX } from '../../../packages/kv/src/txn/delete-limit.ts';
import {
  deleteRequest,
  Harness,
  op,
  putRequest,
  txnRequest,
} from '../../../packages/kv/test/store-harness.ts';
import { fc } from '../../support/fast-check.ts';

/** What a short key counts as. */
const KEY = 160;

/** A store with authentication, in which ann may write the keys from `a` to `z`. */
function withAnn(options: Partial<StateMachineOptions> = {}) {
  const store = new Harness(options);
  const permission = { type: 'readwrite', key: utf8('a'), rangeEnd: utf8('z') } as const;
  for (const name of ['root', 'ann']) {
    store.run({ type: 'userAdd', name, hashedPassword: 'h', noPassword: false });
    store.run({ type: 'roleAdd', name });
    store.run({ type: 'userGrantRole', user: name, role: name });
  }
  store.run({ type: 'roleGrantPermission', name: 'ann', permission });
  for (const id of [1n, 2n]) store.grant(id);
  store.run({ type: 'authEnable' });
  const originOf = (username: string) => ({ username, authRevision: store.machine.auth.revision });
  const as = (username: string) => (command: Command) => {
    const outcome = store.machine.apply(command, originOf(username));
    return 'error' in outcome ? outcome.error.code : 'ok';
  };
  return { store, originOf, ann: as('ann'), root: as('root') };
}

const put = (key: string, lease = 0n): Command => ({ type: 'put', put: putRequest(key, '', { lease }) });
const del = (key: string, end?: string): Command => ({
  type: 'deleteRange',
  deleteRange: deleteRequest(key, end),
});
const txn = (success: RequestOp[], failure: RequestOp[] = []): Command => ({
  type: 'txn',
  txn: txnRequest({ success, failure }),
});

test('a user cannot stall the cluster by deleting very long keys at once, or by putting them on one lease', () => {
  const { store, ann, root } = withAnn();
  const long = 'x'.repeat(1_300_000);
  const outcomes = Array.from({ length: 26 }, (_, i) => ann(put(`a${i}${long}`, 1n)));
  assert.deepEqual(outcomes, [...Array(25).fill('ok'), 'LEASE_FULL']);
  assert.equal(ann(put(`b${long}`, 2n)), 'ok');
  const before = store.machine.currentRevision;
  assert.equal(ann(del('a', 'c')), 'DELETE_TOO_LARGE');
  assert.equal(store.machine.currentRevision, before);
  assert.equal(root(del('a', 'c')), 'ok');
  for (const { text } of [ERRORS.LEASE_FULL, ERRORS.DELETE_TOO_LARGE])
    assert.ok(text.includes(`${DELETE_BYTES_MAX / 2 ** 20} MiB of keys, at ${KEY} bytes`), text);
});

test('the ranges on the path of a transaction count together, and each key once', () => {
  const { store, ann } = withAnn({ deleteBytesMax: 3 * KEY });
  for (const key of ['a', 'b', 'c', 'd']) ann(put(key));
  const nested = op.txn({ success: [op.delete('c', 'e')] });
  assert.equal(ann(txn([op.put('k'), op.delete('a', 'c'), nested])), 'DELETE_TOO_LARGE');
  assert.equal(store.all().length, 4);
  assert.equal(ann(txn([op.delete('a', 'd'), op.delete('b', 'd')], [op.delete('a', 'z')])), 'ok');
  assert.equal(store.all().length, 1);
});

test('a full lease lets its keys be written again, and has room once one has left', () => {
  const { ann, root } = withAnn({ deleteBytesMax: 2 * KEY });
  const onLease = (key: string) => op.put(key, '', { lease: 1n });
  assert.equal(ann(txn(['a', 'b', 'c'].map(onLease))), 'LEASE_FULL');
  assert.equal(ann(txn(['a', 'b'].map(onLease))), 'ok');
  assert.equal(ann(put('a', 1n)), 'ok');
  assert.equal(ann(put('c', 1n)), 'LEASE_FULL');
  assert.equal(ann(put('a', 2n)), 'ok');
  assert.equal(ann(put('c', 1n)), 'ok');
  assert.equal(root(put('d', 1n)), 'ok');
  assert.equal(ann({ type: 'leaseRevoke', id: 1n }), 'ok');
});

test('without authentication there is no limit', () => {
  const store = new Harness({ deleteBytesMax: KEY });
  store.grant(1n);
  for (const key of ['a', 'b']) store.put(key, '', { lease: 1n });
  assert.equal(store.delete('a', 'z'), 2);
});

test('the check does not make a delete pass many deleted keys twice', (t) => {
  expectMarks(t, 'kv: delete-skips-what-its-check-found-vacant');
  const { store, originOf, root } = withAnn({ readStepWeight: 4 });
  for (let i = 100; i < 500; i++) root(put(`b${i}`));
  root(del('b', 'c'));
  const stepsOf = (username: string): number => {
    for (const key of ['a', 'b300', 'd']) root(put(key));
    const steps = [...store.machine.applySteps(del('a', 'z'), originOf(username))].length;
    assert.deepEqual(store.all(), []);
    return steps;
  };
  assert.ok(stepsOf('ann') < 1.1 * stepsOf('root'));
});

test('members decide alike, whenever they restart and however far they have compacted', async () => {
  const key = fc.nat(39).map((n) => `k${String(n).padStart(2, '0')}`);
  const lease = fc.constantFrom(0n, 1n, 1n, 1n, 2n);
  const write = fc.oneof(
    { weight: 12, arbitrary: fc.tuple(key, lease).map(([key, lease]) => op.put(key, '', { lease })) },
    { weight: 1, arbitrary: key.map((key) => op.delete(key)) },
    { weight: 1, arbitrary: fc.tuple(key, key).map(([key, end]) => op.delete(key, end)) },
  );
  const seen = new Set<string>();
  const property = fc.property(fc.array(fc.array(write, { maxLength: 3 }), { minLength: 100 }), (txns) => {
    const steady = withAnn({ deleteBytesMax: 12 * KEY, readStepWeight: 2 });
    const restless = withAnn({ deleteBytesMax: 12 * KEY });
    const unlimited = withAnn();
    for (const ops of txns) {
      const outcome = steady.ann(txn(ops));
      seen.add(outcome);
      assert.equal(restless.ann(txn(ops)), outcome);
      if (outcome === 'ok') unlimited.root(txn(ops));
      assert.deepEqual(steady.store.all(), unlimited.store.all());
      assert.ok(runSteps(steady.store.machine.leases.keysInSteps(1n)).length <= 12);
      restless.root({ type: 'compact', revision: restless.store.machine.currentRevision, physical: false });
      while (!restless.store.machine.compactStep());
      restless.store.seal();
      restless.store.crash();
    }
  });
  await fc.assert(property, { numRuns: 40 });
  assert.deepEqual([...seen].sort(), ['DELETE_TOO_LARGE', 'LEASE_FULL', 'ok']);
});
