/** Whatever a member reads for a client counts against that client's budget while it is read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { EtcdCallOptions, RangeRequest, RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { SimCluster, type SimMember } from './sim-cluster.ts';

const KEYS = 40;
const VALUE_BYTES = 100_000;
const BUDGET = 10 * VALUE_BYTES;
const ALL = { key: utf8('k'), rangeEnd: utf8('l') };
const keys = Array.from({ length: KEYS }, (_, i) => utf8(`k${i + 10}`));

const txnOf = (success: RequestOp[]) => ({ compare: [], success, failure: [] });
const nested = (op: RequestOp): RequestOp => ({ type: 'txn', txn: txnOf([op]) });
const reads = keys.map((key): RequestOp => ({ type: 'range', range: { key } }));
const write: RequestOp = { type: 'put', put: { key: utf8('other') } };

/** The first value is empty, so that it says nothing about the size of the others. */
async function filled() {
  const cluster = new SimCluster(1, 1);
  const { api } = await cluster.elect();
  const values = keys.map((_, i) => new Uint8Array(i === 0 ? 0 : VALUE_BYTES).fill(i));
  await cluster.wait(Promise.all(keys.map((key, i) => api.put({ key, value: values[i] as Uint8Array }))));
  return { cluster, api, values };
}

/** A client that is evicted when it holds more than `budget`. */
function client(budget: number) {
  const caller = {
    connection: {},
    aborted: false,
    peak: 0,
    hold(bytes: number) {
      this.peak = Math.max(this.peak, bytes);
      this.aborted ||= bytes > budget;
    },
  };
  return { caller } satisfies EtcdCallOptions;
}

const TRANSACTIONS: Readonly<Record<string, RequestOp[]>> = {
  'single keys': reads,
  'nested single keys': reads.map(nested),
  'short ranges': keys.map((key) => ({ type: 'range', range: { ...ALL, key, limit: 1 } })),
  'short sorted ranges': keys.map((key) => ({ type: 'range', range: { key, sortTarget: 'value' } })),
  'single keys after a write': [write, ...reads.map(nested)],
  'previous values of puts': keys.map((key) => ({ type: 'put', put: { key, prevKv: true } })),
  'previous values of deletes': keys.map((key) => ({
    type: 'deleteRange',
    deleteRange: { key, prevKv: true },
  })),
};

for (const [name, ops] of Object.entries(TRANSACTIONS)) {
  test(`a transaction that reads ${name} stops when its client is evicted`, async () => {
    const { cluster, api } = await filled();
    const options = client(BUDGET);
    await assert.rejects(cluster.wait(api.txn(txnOf(ops), options)), { code: 'CANCELED' });
    assert.ok(options.caller.peak < BUDGET + 2 * VALUE_BYTES, `${options.caller.peak} bytes were held`);
  });
}

test('previous values that are read after the write are those from before it', async () => {
  const { cluster, api, values } = await filled();
  const ops = [...keys, utf8('new')].map((key, i): RequestOp => {
    return i % 2 === 0
      ? { type: 'put', put: { key, value: utf8('after'), prevKv: true } }
      : { type: 'deleteRange', deleteRange: { key, prevKv: true } };
  });
  const { responses } = await cluster.wait(api.txn(txnOf(ops)));
  const previous = responses.map((response) => {
    if (response.type === 'put') return response.put.prevKv?.value;
    return response.type === 'deleteRange' ? response.deleteRange.prevKvs[0]?.value : null;
  });
  assert.deepEqual(previous, [...values, undefined]);
});

test('a small transaction does not touch the budget', async () => {
  const { cluster, api } = await filled();
  const options = client(0);
  await cluster.wait(api.txn(txnOf(reads.slice(0, 1)), options));
  assert.equal(options.caller.peak, 0);
});

test('a sort with a limit holds few values at a time, and is charged for those', async () => {
  const { cluster, api } = await filled();
  const { revision } = (await cluster.wait(api.range({ ...ALL, countOnly: true }))).header;
  await cluster.wait(api.txn(txnOf(keys.map((key) => ({ type: 'put', put: { key } })))));
  // At an older revision, every sort has to read the values.
  for (const sortTarget of ['value', 'mod', 'create', 'version'] as const) {
    const request: RangeRequest = {
      ...ALL,
      revision: revision as number,
      sortTarget,
      sortOrder: 'descend',
      limit: 1,
    };
    const options = client(2.5 * BUDGET);
    assert.equal((await cluster.wait(api.range(request, options))).kvs.length, 1);
    assert.ok(options.caller.peak > 5 * VALUE_BYTES, `by ${sortTarget}: ${options.caller.peak} bytes`);
  }
});

test('a sort that returns only keys releases its values', async () => {
  const { cluster, api } = await filled();
  const range: RangeRequest = { ...ALL, keysOnly: true, sortTarget: 'value', sortOrder: 'ascend' };
  const txn = txnOf(Array.from({ length: 5 }, () => ({ type: 'range', range })));
  const { responses } = await cluster.wait(api.txn(txn, client(1.2 * KEYS * VALUE_BYTES)));
  const last = responses[0]?.type === 'range' ? responses[0].range.kvs.at(-1) : undefined;
  assert.ok(last !== undefined && last.key.buffer.byteLength < VALUE_BYTES, 'the key keeps its record alive');
});

test("a long list of a lease's keys stops when its client is evicted", async () => {
  const { cluster, api } = await filled();
  await cluster.wait(api.leaseGrant({ id: 1n, ttlSeconds: 600 }));
  const long = keys.map((_, i) => new Uint8Array(VALUE_BYTES).fill(i + 1));
  await cluster.wait(Promise.all(long.map((key) => api.put({ key, lease: 1n }))));
  const list = (budget: number) => cluster.wait(api.leaseTimeToLive({ id: 1n, keys: true }, client(budget)));
  await assert.rejects(list(BUDGET), { code: 'CANCELED' });
  assert.equal((await list(5 * BUDGET)).keys.length, KEYS);
});

test("a follower lists a lease's keys itself, so the leader holds none of them for that client", async (t) => {
  const cluster = new SimCluster(3, 1);
  const leader = await cluster.elect();
  const follower = cluster.members.find((m) => m !== leader) as SimMember;
  await cluster.wait(leader.api.leaseGrant({ id: 1n, ttlSeconds: 600 }));
  cluster.network.cut(leader.id, follower.id);
  await cluster.wait(Promise.all(keys.map((key) => leader.api.put({ key, lease: 1n }))));
  cluster.network.heal();
  const onLeader = t.mock.method((leader.member as Member).machine.leases, 'keysInSteps');
  const listed = await cluster.wait(follower.api.leaseTimeToLive({ id: 1n, keys: true }));
  assert.deepEqual(listed.keys, keys);
  assert.equal(onLeader.mock.callCount(), 0);
});

test('one address cannot take all places for reads, writes or calls to the leader', async () => {
  const cluster = new SimCluster(3, 1, { pendingReadsMax: 20, pendingMax: 20, forwardedMax: 20 });
  const { api } = await cluster.elect();
  const from = (address: string) => ({ caller: { address, connection: {}, aborted: false } });
  const calls = [
    (address: string) => api.range({ key: utf8('k') }, from(address)),
    (address: string) => api.put({ key: utf8('k'), value: utf8('v') }, from(address)),
    (address: string) => api.leaseTimeToLive({ id: 1n }, from(address)),
  ];
  for (let round = 0; round < 2; round++) {
    const flood = Promise.allSettled(
      calls.flatMap((call) => Array.from({ length: 50 }, () => call('10.0.0.1'))),
    );
    await cluster.wait(Promise.all(calls.map((call) => call('10.0.0.2'))));
    const served = (await cluster.wait(flood)).filter(({ status }) => status === 'fulfilled');
    assert.ok(served.length >= 3 * 17 && served.length <= 3 * 18, `${served.length} were served`);
  }
});
