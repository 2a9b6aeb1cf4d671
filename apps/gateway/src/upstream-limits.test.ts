import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import { METHODS, type Method } from '@muster/etcd';
import type { EtcdApi, EtcdCallOptions } from '@muster/kv';
import { collectionWorkOf, HASHED_CHARS_MAX } from '../../../test/support/collection-work.ts';
import { memberLimits, withClusterLimits } from './upstream-limits.ts';

test("a client's ranges wait for its earlier ones, within their deadlines, and nothing else does", async () => {
  const clock = new ManualClock();
  const underWay: (() => void)[] = [];
  const call = () => new Promise<void>((resolve) => underWay.push(resolve));
  const api = withClusterLimits({ range: call, txn: call } as unknown as EtcdApi, clock);
  const range = { key: utf8('a'), rangeEnd: utf8('b') };
  const as = (address: string, timeoutMs = 1000) => ({
    caller: { address, connection: {}, aborted: false },
    timeoutMs,
  });
  for (let i = 0; i < 8; i++) void api.range(range, as('many'));
  const late = assert.rejects(api.range(range, as('many', 10)), { code: 'DEADLINE' });
  void api.txn({ compare: [], success: [], failure: [{ type: 'range', range }] }, as('many'));
  assert.equal(underWay.length, 8);
  void api.range({ key: range.key }, as('many'));
  void api.range(range, as('other'));
  void api.range(range, { ...as('many'), token: 'other' });
  assert.equal(underWay.length, 11);
  clock.advance(10);
  await late;
  underWay[0]?.();
  await nextTurn();
  assert.equal(underWay.length, 12);
});

test("a client's renewals do not pile up on the stream that other addresses share", async () => {
  const underWay: (() => void)[] = [];
  const leaseKeepAlive = () => new Promise<void>((resolve) => underWay.push(resolve));
  const api = withClusterLimits({ leaseKeepAlive } as unknown as EtcdApi, new ManualClock());
  const renew = (address: string) =>
    void api.leaseKeepAlive({ id: 1n }, { caller: { address, connection: {}, aborted: false } });
  for (let i = 0; i < 200; i++) renew('many');
  renew('other');
  assert.equal(underWay.length, 129);
  underWay[0]?.();
  await nextTurn();
  assert.equal(underWay.length, 130);
});

test('invented tokens give an address only so many renewals', () => {
  let underWay = 0;
  const leaseKeepAlive = () => new Promise(() => underWay++);
  const api = withClusterLimits({ leaseKeepAlive } as unknown as EtcdApi, new ManualClock());
  const caller = { address: 'one', connection: {}, aborted: false };
  for (let i = 0; i < 300; i++) void api.leaseKeepAlive({ id: 1n }, { caller, token: `invented ${i}` });
  assert.equal(underWay, 256);
});

function member() {
  const clock = new ManualClock();
  const limit = memberLimits(clock);
  const sent: ((bytes: number) => void)[] = [];
  const ask = (times: number, method: Method, request: object, address: string): void => {
    const send = () =>
      new Promise((resolve) => sent.push((bytes) => resolve({ kvs: [{ value: new Uint8Array(bytes) }] })));
    for (let i = 0; i < times; i++)
      void limit(method, request, { caller: { address, connection: {}, aborted: false } }, send);
  };
  return { clock, sent, ask };
}

const key = utf8('a');
const reading = (count: number) => ({
  compare: [],
  success: Array(count).fill({ type: 'range', range: { key } }),
  failure: [],
});

test('reads that are slow to arrive do not pile up at a member, whatever call or address they come by', async () => {
  for (const [method, request] of [
    [METHODS.range, { key }],
    [METHODS.range, { key, rangeEnd: utf8('b') }],
    [METHODS.txn, reading(1)],
    [METHODS.leader, { name: key }],
    [METHODS.put, { key, prevKv: true, ignoreValue: true }],
    [METHODS.leaseTimeToLive, { id: 1n, keys: true }],
  ] as const) {
    const { clock, sent, ask } = member();
    ask(100, method, request, 'many');
    clock.advance(10_000);
    await nextTurn();
    assert.equal(sent.length, 32, method.path);
    for (let i = 0; i < 20; i++) ask(10, method, request, `other ${i}`);
    assert.equal(sent.length, 48, method.path);
    ask(1, METHODS.range, { key, serializable: true }, 'many');
    ask(100, METHODS.put, { key, prevKv: true }, 'many');
    assert.equal(sent.length, 149, 'other kinds of calls do not wait');
  }
});

test('serializable ranges and transactions do not wait behind calls that wait for a leader', () => {
  const txnOf = (range: object) => ({ compare: [], success: [{ type: 'range', range }], failure: [] });
  const wide = { key, rangeEnd: utf8('b') };
  for (const [method, waiting, local] of [
    [METHODS.range, wide, { ...wide, serializable: true }],
    [METHODS.txn, txnOf({ key }), txnOf({ key, serializable: true })],
    [METHODS.txn, txnOf(wide), txnOf({ ...wide, serializable: true })],
  ] as const) {
    const { sent, ask } = member();
    for (let i = 0; i < 100; i++) ask(1, method, waiting, `address ${i}`);
    ask(1, method, local, 'another');
    assert.equal(sent.length, 48 + 1, method.path);
  }
});

test('a flood of reads of a large value leaves the permits to small reads, even of the same address', async () => {
  const { sent, ask } = member();
  ask(500, METHODS.range, { key }, 'proxy');
  ask(1, METHODS.range, { key: utf8('small') }, 'proxy');
  for (const answer of sent.splice(0)) answer(200_000);
  await nextTurn();
  assert.equal(sent.length, 8 + 1);
  for (const answer of sent.splice(0, 8)) answer(1);
  await nextTurn();
  sent.length = 0;
  ask(20, METHODS.range, { key }, 'other');
  assert.equal(sent.length, 20, 'the value has become small');
});

test('a transaction of many keys counts as a range', () => {
  let begun = 0;
  const txn = () => new Promise(() => begun++);
  const api = withClusterLimits({ txn } as unknown as EtcdApi, new ManualClock());
  const caller = { address: 'one', connection: {}, aborted: false };
  for (let i = 0; i < 100; i++) void api.txn(reading(5), { caller });
  assert.equal(begun, 8);
});

test('invented tokens give an address only so many ranges, and its other connections get their turn', async () => {
  const underWay: { token: string | undefined; end: () => void }[] = [];
  const call = (_: unknown, { token }: EtcdCallOptions) =>
    new Promise<void>((end) => underWay.push({ token, end }));
  const api = withClusterLimits({ range: call } as unknown as EtcdApi, new ManualClock());
  const range = { key: utf8('a'), rangeEnd: utf8('b') };
  const caller = { address: 'one', connection: {}, aborted: false };
  for (let i = 0; i < 100; i++) void api.range(range, { caller, token: `invented ${i}` });
  void api.range(range, { caller: { ...caller, connection: {} }, token: 'neighbour' });
  assert.equal(underWay.length, 16);
  for (const { end } of underWay.slice(0, 2)) end();
  await nextTurn();
  assert.deepEqual(
    underWay.slice(16).map(({ token }) => token),
    ['invented 16', 'neighbour'],
  );
});

test("an address's flood of logins holds up neither other addresses nor the users who have logged in from it", async () => {
  const names: string[] = [];
  const authenticate = ({ name }: { readonly name: string }) => {
    names.push(name);
    return name.startsWith('guess') ? new Promise(() => {}) : Promise.resolve({ token: name });
  };
  const api = withClusterLimits({ authenticate } as unknown as EtcdApi, new ManualClock());
  const logIn = (name: string, address: string) =>
    api.authenticate({ name, password: '' }, { caller: { address, connection: {}, aborted: false } });
  await logIn('ann', '10.0.0.1');
  for (let i = 0; i < 100; i++) void logIn(`guess ${i}`, '10.0.0.1');
  await Promise.all([logIn('ann', '10.0.0.1'), logIn('bob', '10.0.0.2')]);
  assert.deepEqual(names, ['ann', ...Array.from({ length: 16 }, (_, i) => `guess ${i}`), 'ann', 'bob']);
});

test("one address's guesses at a name do not fill that name's line at a member", async () => {
  const underWay: (() => void)[] = [];
  const authenticate = () => new Promise<void>((resolve) => underWay.push(resolve));
  const api = withClusterLimits({ authenticate } as unknown as EtcdApi, new ManualClock());
  for (const address of [...Array(100).fill('many'), 'other'])
    void api.authenticate(
      { name: 'ann', password: '' },
      { caller: { address, connection: {}, aborted: false } },
    );
  assert.equal(underWay.length, 2);
  underWay[0]?.();
  await nextTurn();
  assert.equal(underWay.length, 101, 'after a success the others go together');
});

test('lists of leases and of their keys take turns like ranges', () => {
  let underWay = 0;
  const call = () => new Promise(() => underWay++);
  const remote = { leaseLeases: call, leaseTimeToLive: call } as unknown as EtcdApi;
  const api = withClusterLimits(remote, new ManualClock());
  const caller = { address: 'one', connection: {}, aborted: false };
  for (let i = 0; i < 20; i++) {
    void api.leaseLeases({ caller });
    void api.leaseTimeToLive({ id: 1n, keys: true }, { caller });
  }
  assert.equal(underWay, 8);
  void api.leaseTimeToLive({ id: 1n }, { caller });
  assert.equal(underWay, 9);
});

test('the tokens of waiting ranges are not compared with one another, however long they are', () => {
  const api = withClusterLimits(
    { range: () => new Promise(() => {}) } as unknown as EtcdApi,
    new ManualClock(),
  );
  const caller = { address: 'one', connection: {}, aborted: false };
  const tokens = Array.from({ length: 20 }, (_, i) => String(i).padStart(17_000, 'a'));
  const { longestKey } = collectionWorkOf(() => {
    for (const token of tokens) void api.range({ key: utf8('a'), rangeEnd: utf8('b') }, { caller, token });
  });
  assert.equal(longestKey, HASHED_CHARS_MAX);
});

test("one address's writes and other calls do not fill the gateway's queues at a member", () => {
  const wide = { key, rangeEnd: utf8('b') };
  const txn = (parts: object) => ({
    compare: [],
    success: [{ type: 'put', put: { key } }],
    failure: [],
    ...parts,
  });
  for (const [method, request, ofAddress, ofAll] of [
    [METHODS.put, { key, value: new Uint8Array(20_000) }, 16, 48],
    [METHODS.deleteRange, wide, 16, 48],
    [METHODS.leaseRevoke, { id: 1n }, 16, 48],
    [METHODS.txn, txn({ compare: [wide] }), 16, 48],
    [METHODS.txn, txn({ failure: Array(32).fill({ type: 'put', put: { key } }) }), 16, 48],
    [METHODS.txn, txn({}), 256, 1024],
    [METHODS.put, { key }, 256, 1024],
    [METHODS.leaseTimeToLive, { id: 1n }, 256, 1024],
    [METHODS.watch, {}, 64, 5 * 64],
    [METHODS.lock, { name: key }, 300, 1500],
  ] as const) {
    const { sent, ask } = member();
    ask(300, method, request, 'many');
    assert.equal(sent.length, ofAddress, method.path);
    for (let i = 0; i < 4; i++) ask(300, method, request, `other ${i}`);
    ask(1, METHODS.status, {}, 'many');
    assert.equal(sent.length, ofAll + 1, method.path);
  }
});

test('the cleanup after a client that has left is sent', async () => {
  const caller = { address: 'one', connection: {}, aborted: true };
  const limit = memberLimits(new ManualClock());
  assert.equal(await limit(METHODS.leaseRevoke, { id: 1n }, { caller }, async () => 'sent'), 'sent');
});

test('a short timeout does not let an address send more guesses at a name', async () => {
  const clock = new ManualClock();
  let sent = 0;
  const authenticate = async () => {
    sent++;
    throw new KvError('DEADLINE');
  };
  const api = withClusterLimits({ authenticate } as unknown as EtcdApi, clock);
  const caller = { address: 'many', connection: {}, aborted: false };
  const guess = () =>
    assert.rejects(api.authenticate({ name: 'ann', password: '' }, { caller }), { code: 'DEADLINE' });
  await guess();
  const second = guess();
  await nextTurn();
  assert.equal(sent, 1);
  clock.advance(1000);
  await second;
  assert.equal(sent, 2);
});

test('a renewal whose client gave up keeps its turn until the member has answered', async () => {
  const clock = new ManualClock();
  const underWay: (() => void)[] = [];
  const leaseKeepAlive = (_: unknown, { timeoutMs = 0 }: EtcdCallOptions) =>
    new Promise<void>((resolve, reject) => {
      underWay.push(resolve);
      clock.schedule(timeoutMs, () => reject(new KvError('DEADLINE')));
    });
  const api = withClusterLimits({ leaseKeepAlive } as unknown as EtcdApi, clock);
  const caller = { address: 'many', connection: {}, aborted: false };
  for (let i = 0; i < 132; i++) {
    const late = assert.rejects(api.leaseKeepAlive({ id: 1n }, { caller, timeoutMs: 2 }), {
      code: 'DEADLINE',
    });
    clock.advance(2);
    await late;
    await nextTurn();
  }
  assert.equal(underWay.length, 128);
  underWay[0]?.();
  await nextTurn();
  void api.leaseKeepAlive({ id: 1n }, { caller, timeoutMs: 2 });
  assert.equal(underWay.length, 129);
});
