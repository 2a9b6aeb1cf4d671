import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, utf8 } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { stressTimeLimit } from '../../../../test/support/stress.ts';
import {
  compare,
  deleteRequest,
  Harness,
  op,
  putRequest,
  rangeRequest,
  txnRequest,
} from '../../test/store-harness.ts';
import type { AlarmType } from '../api/types.ts';
import { decodeCommand, encodeCommand } from '../commands/command-codec.ts';
import type { Command } from '../commands/commands.ts';

const answer = (h: Harness, command: Command): string => {
  const outcome = h.apply(command);
  return 'error' in outcome ? outcome.error.message : 'done';
};
const raise = (h: Harness, alarm: AlarmType, memberId = 1n) =>
  h.run({ type: 'alarm', action: 'activate', memberId, alarm });

const PUT: Command = { type: 'put', put: putRequest('k', 'v') };
const DELETE: Command = { type: 'deleteRange', deleteRange: deleteRequest('k') };
const GRANT: Command = { type: 'leaseGrant', id: 50n, ttlSeconds: 5 };
const REVOKE: Command = { type: 'leaseRevoke', id: 1n };
const COMPACT: Command = { type: 'compact', revision: 2, physical: false };
const PUT_TXN: Command = { type: 'txn', txn: txnRequest({ failure: [op.put('k')] }) };
const NESTED_PUT_TXN: Command = {
  type: 'txn',
  txn: txnRequest({ success: [op.txn({ success: [op.put('k')] })] }),
};
const DELETE_TXN: Command = { type: 'txn', txn: txnRequest({ success: [op.delete('x')] }) };
const READ_TXN: Command = { type: 'txn', txn: txnRequest({ success: [op.range('k')] }) };

function withData(): Harness {
  const h = new Harness();
  h.grant(1n);
  h.put('k', 'v');
  h.put('k', 'w');
  return h;
}

test('NOSPACE refuses what needs space and lets all else through (8.5)', (t) => {
  expectMarks(t, 'kv: alarm-of-no-space-refuses');
  const full = 'etcdserver: mvcc: database space exceeded';
  for (const command of [PUT, GRANT, PUT_TXN, NESTED_PUT_TXN]) {
    const h = withData();
    raise(h, 'nospace');
    assert.equal(answer(h, command), full, command.type);
    assert.equal(h.get('k'), 'k=w@3 c2 v2');
  }
  for (const command of [DELETE, DELETE_TXN, READ_TXN, COMPACT, REVOKE]) {
    const h = withData();
    raise(h, 'nospace');
    assert.equal(answer(h, command), 'done', command.type);
  }
});

test('CORRUPT refuses every change of the data and lets reads through (8.6)', (t) => {
  expectMarks(t, 'kv: alarm-of-corruption-refuses');
  for (const command of [PUT, DELETE, PUT_TXN, DELETE_TXN, COMPACT, GRANT, REVOKE]) {
    const h = withData();
    raise(h, 'nospace');
    raise(h, 'corrupt');
    assert.equal(answer(h, command), 'etcdserver: corrupt cluster', command.type);
  }
  const h = withData();
  raise(h, 'corrupt');
  assert.equal(answer(h, READ_TXN), 'done');
  assert.equal(h.get('k'), 'k=w@3 c2 v2');
});

test('an alarm goes only by its exact member and kind, and any member raises it for all', () => {
  const h = withData();
  raise(h, 'nospace', 7n);
  raise(h, 'nospace', 7n);
  raise(h, 'nospace', 2n ** 64n - 1n);
  const drop = (memberId: bigint, alarm: AlarmType) =>
    h.run({ type: 'alarm', action: 'deactivate', memberId, alarm }).alarms;
  assert.deepEqual(drop(8n, 'nospace'), []);
  assert.deepEqual(drop(7n, 'corrupt'), []);
  assert.deepEqual(drop(7n, 'nospace'), [{ memberId: 7n, alarm: 'nospace' }]);
  h.seal();
  h.crash();
  assert.deepEqual(h.machine.alarms(), [{ memberId: 2n ** 64n - 1n, alarm: 'nospace' }]);
  assert.match(answer(h, PUT), /space exceeded/);
  drop(2n ** 64n - 1n, 'nospace');
  assert.equal(answer(h, PUT), 'done');
});

test('a write that crosses the quota happens and is answered with the error (8.5)', (t) => {
  expectMarks(t, 'kv: write-that-fills-the-store-takes-place');
  const h = new Harness({ quotaBytes: 4000 });
  const write = (key: string): string => {
    const text = answer(h, { type: 'put', put: putRequest(key, 'x'.repeat(600)) });
    h.seal();
    return text;
  };
  let writes = 0;
  let text = 'done';
  while (text === 'done' && writes < 10) text = write(`k${writes++}`);
  assert.equal(text, 'etcdserver: mvcc: database space exceeded');
  assert.ok(writes > 2, `${writes} writes`);
  assert.deepEqual([h.machine.currentRevision, h.list('k', { end: 'l' }).length], [1 + writes, writes]);
  assert.ok(!h.machine.quotaAllows(PUT));
  assert.ok(
    h.machine.quotaAllows(DELETE) && h.machine.quotaAllows(COMPACT) && h.machine.quotaAllows(READ_TXN),
  );
  assert.equal(answer(h, { type: 'deleteRange', deleteRange: deleteRequest('k', 'l') }), 'done');
});

test('the quota counts what was written since it was last measured', () => {
  const h = new Harness({ quotaBytes: 3000 });
  const big: Command = { type: 'put', put: putRequest('k', 'x'.repeat(1000)) };
  assert.deepEqual([answer(h, big), answer(h, big)], ['done', 'done']);
  assert.match(answer(h, big), /space exceeded/);
});

test("kept values are checked against the proposer's room, alike after a restart and with another quota", () => {
  const stores = [new Harness({ quotaBytes: 5000 }), new Harness()] as const;
  const key = utf8('k');
  for (const h of stores) h.run({ type: 'put', put: { key, value: new Uint8Array(1500) } });
  const limited = stores[0].machine.withRoom({ type: 'put', put: { key, ignoreValue: true } });
  const { command } = decodeCommand(encodeCommand({ member: 1n, sequence: 1 }, limited));
  for (const h of stores) {
    for (let copies = 0; copies < 4; copies++) {
      h.apply(command);
      h.seal();
      if (h === stores[1]) h.crash();
    }
    assert.equal(h.machine.currentRevision, 4);
  }
});

test('a transaction that reads more than 256 MiB is refused when it is applied', () => {
  const h = new Harness();
  const key = utf8('k');
  h.run({ type: 'put', put: { key, value: new Uint8Array(1024 * 1024) } });
  const comparing = (count: number): Command => {
    const compare = Array(count).fill({ key, target: 'value', result: 'notEqual' });
    return h.machine.withRoom({
      type: 'txn',
      txn: { compare, success: [{ type: 'put', put: { key, ignoreValue: true } }], failure: [] },
    });
  };
  assert.equal(answer(h, comparing(255)), 'done');
  assert.match(answer(h, comparing(256)), /too many operations/);
  assert.equal(h.machine.currentRevision, 3);
});

test('members: set, attributes, removal that is never taken back, all kept over a restart', (t) => {
  expectMarks(t, 'kv: attributes-of-a-member-that-is-gone');
  const h = new Harness();
  const member = (id: bigint, isLearner = false) => ({
    id,
    name: '',
    peerUrls: [`http://10.0.0.${id % 100n}:2380`],
    clientUrls: [],
    isLearner,
  });
  h.machine.cluster.setMember(member(2n ** 64n - 1n));
  h.machine.cluster.setMember(member(3n, true));
  h.machine.cluster.setMember(member(4n));
  const attributes = (id: bigint) =>
    h.run({ type: 'memberAttributes', id, name: 'n1', clientUrls: ['http://a:2379', 'http://b:2379'] });
  attributes(3n);
  attributes(99n);
  h.machine.cluster.removeMember(4n);
  attributes(4n);
  h.seal();
  h.crash();
  assert.deepEqual(h.machine.members(), [
    { ...member(3n, true), name: 'n1', clientUrls: ['http://a:2379', 'http://b:2379'] },
    member(2n ** 64n - 1n),
  ]);
  assert.deepEqual([h.machine.cluster.isRemoved(4n), h.machine.cluster.isRemoved(3n)], [true, false]);
});

test('meta is written when something changed, and only then', () => {
  const h = new Harness();
  const writes = (): number => {
    let count = 0;
    const put = h.engine.put.bind(h.engine);
    h.engine.put = (table, key, value) => {
      if (table === 'meta') count++;
      put(table, key, value);
    };
    h.seal();
    h.engine.put = put;
    return count;
  };
  assert.equal(writes(), 0);
  h.put('a');
  h.put('a');
  assert.equal(writes(), 1);
  h.run({ type: 'noop' });
  h.grant(1n);
  h.delete('nope');
  assert.equal(writes(), 0);
  h.compact(2, false);
  assert.equal(writes(), 1);
  h.machine.compactStep();
  assert.equal(writes(), 1);
  h.machine.compactStep();
  assert.equal(writes(), 0);
});

test('opening reads meta and the small tables, never the data', () => {
  const h = new Harness();
  for (let i = 0; i < 50; i++) h.put(`k${i}`);
  h.seal();
  const copy = h.engine.crashCopy();
  const touched = new Set<string>();
  const [get, iterate] = [copy.get.bind(copy), copy.iterate.bind(copy)];
  copy.get = (table, key) => {
    touched.add(table);
    return get(table, key);
  };
  copy.iterate = (table, bounds) => {
    touched.add(table);
    return iterate(table, bounds);
  };
  h.engine = { crashCopy: () => copy } as typeof h.engine;
  h.crash();
  assert.deepEqual([...touched].sort(), ['alarms', 'auth', 'leases', 'members', 'meta']);
});

test('what is not sealed is lost whole: revision, data, leases, alarms and compaction together', () => {
  const h = withData();
  h.seal();
  h.put('k', 'lost');
  h.grant(2n);
  h.compact(3);
  raise(h, 'corrupt');
  h.crash();
  assert.deepEqual([h.machine.currentRevision, h.machine.compactRevision], [3, -1]);
  assert.equal(h.get('k'), 'k=w@3 c2 v2');
  assert.deepEqual([h.machine.leases.size, h.machine.alarms().length], [1, 0]);
});

test('an unknown format of a record stops the start with a sentence that says so', () => {
  const h = withData();
  h.engine.put('meta', utf8('store'), Uint8Array.of(9, 1, 2));
  h.engine.commit(99);
  assert.throws(() => h.crash(), /the store record has format 9; this version reads format 1/);
});

test('the first epoch stays, over a restart as well, and is part of the hash that members compare', (t) => {
  expectMarks(t, 'kv: epoch-proposed-twice');
  const h = new Harness();
  const unnamed = h.machine.storeHash();
  assert.equal(h.machine.epoch, undefined);
  assert.deepEqual(h.apply({ type: 'storeEpoch', epoch: 0xabn }).revision, 1);
  const named = h.machine.storeHash();
  h.apply({ type: 'storeEpoch', epoch: 0xcdn });
  h.seal();
  h.crash();
  assert.equal(h.machine.epoch, '00000000000000ab');
  assert.equal(h.machine.storeHash(), named);
  h.apply({ type: 'storeEpoch', epoch: 0xefn, instead: 0xabn });
  assert.deepEqual([h.machine.epoch, h.machine.epochs], ['00000000000000ef', [0xefn, 0xabn]]);
  h.machine.forgetEpoch();
  assert.equal(h.machine.storeHash(), unnamed);
});

test('noop does nothing', () => {
  const h = new Harness();
  assert.deepEqual(h.apply({ type: 'noop' }), { revision: 1, events: [], result: { type: 'noop' } });
});

test('a thousand keys are ranged over after 20,000 puts', () => {
  const h = new Harness();
  const value = 'v'.repeat(256);
  const startMs = performance.now();
  for (let i = 0; i < 20_000; i++) {
    h.machine.apply({ type: 'put', put: putRequest(`key/${i % 1000}`, value) });
  }
  for (let i = 0; i < 20; i++)
    assert.equal(h.machine.range(rangeRequest('key/', { end: 'key0' })).count, 1000);
  stressTimeLimit(performance.now() - startMs, 5000);
  assert.ok(
    runSteps(h.machine.readTxnSteps(txnRequest({ compare: [compare('key/1', 'version', 'equal', 20)] })))
      .succeeded,
  );
});
