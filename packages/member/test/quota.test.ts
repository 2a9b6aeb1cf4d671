/** Writes that are in progress together, or that copy stored values, must not take the store far beyond its quota. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { KvError } from '@muster/contract';
import type { EtcdApi, RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { SimCluster } from './sim-cluster.ts';

const MB = 1_000_000;
const keys = Array.from({ length: 20 }, (_, i) => utf8(`k${i}`));
const keeping = keys.map((key): RequestOp => ({ type: 'put', put: { key, ignoreValue: true } }));
const COPY = { compare: [], success: keeping, failure: [] };

/** A cluster whose 20 keys take 1 MB. */
async function limitedTo(quotaBytes: number, size = 1) {
  const cluster = new SimCluster(size, 5, { largeBytesMax: MB / 10 });
  for (const m of cluster.members) cluster.crash(m);
  cluster.quotaBytes = quotaBytes;
  for (const m of cluster.members) cluster.start(m);
  const { api, member } = await cluster.elect();
  await cluster.wait(Promise.all(keys.map((key) => api.put({ key, value: new Uint8Array(MB / 20) }))));
  const { machine } = member as Member;
  const together = async (count: number, write: () => Promise<unknown>) => {
    const ended = () =>
      write().then(
        () => 'done',
        (error: KvError) => error.code,
      );
    return new Set(await cluster.wait(Promise.all(Array.from({ length: count }, ended))));
  };
  return { cluster, api, machine, together };
}

test('values that a transaction keeps count against the quota before it is applied', async () => {
  const { api, machine, together } = await limitedTo(1.5 * MB);
  const before = machine.currentRevision;
  assert.deepEqual(await together(1, () => api.txn(COPY)), new Set(['NO_SPACE']));
  assert.equal(machine.currentRevision, before);
});

test('concurrent transactions that keep values stop at the quota, and raise the alarm', async () => {
  const { api, machine, together } = await limitedTo(4.5 * MB);
  assert.deepEqual(await together(15, () => api.txn(COPY)), new Set(['done', 'NO_SPACE']));
  assert.ok(machine.size().inUse < 4.5 * MB, `${machine.size().inUse} bytes are in use`);
  assert.equal(machine.alarms().length, 1);
});

for (const bytes of [20_000, 100_000]) {
  test(`concurrent puts of ${bytes} bytes stop near the quota`, async () => {
    const { api, machine, together } = await limitedTo(2 * MB);
    const put = { key: utf8('k'), value: new Uint8Array(bytes) };
    assert.deepEqual(await together(200, () => api.put(put)), new Set(['done', 'NO_SPACE']));
    assert.ok(machine.size().inUse < 2.25 * MB, `${machine.size().inUse} bytes are in use`);
  });
}

test('concurrent transactions that store nothing in the end raise no alarm', async () => {
  const { api, machine, together } = await limitedTo(4.5 * MB);
  const compare = [{ key: utf8('k0'), target: 'version', result: 'equal' } as const];
  assert.deepEqual(await together(15, () => api.txn({ ...COPY, compare })), new Set(['done']));
  assert.deepEqual(machine.alarms(), []);
});

test('transactions that keep values at several members together stop at the quota', async () => {
  const { cluster, machine, together } = await limitedTo(2.5 * MB, 3);
  const apis = cluster.members.map(({ api }) => api);
  const catchUp = () => cluster.wait(Promise.all(apis.map((api) => api.range({ key: utf8('k0') }))));
  await catchUp();
  const before = machine.currentRevision;
  let at = 0;
  const ends = await together(3, () => (apis[at++] as EtcdApi).txn(COPY));
  assert.deepEqual(ends, new Set(['done', 'NO_SPACE']));
  await catchUp();
  for (const { member } of cluster.members) assert.equal(member?.machine.currentRevision, before + 1);
  assert.notDeepEqual(machine.alarms(), []);
});

test('a transaction whose kept values grow while it waits stops at the quota, and raises the alarm', async () => {
  const { cluster, api, machine } = await limitedTo(2.5 * MB, 3);
  const follower = cluster.members.find((m) => m.api !== api)?.api as EtcdApi;
  const key = utf8('grows');
  await cluster.wait(follower.put({ key }));
  await cluster.wait(follower.put({ key, ignoreValue: true }));
  cluster.network.options.delayMs = 50;
  const growing = api.put({ key, value: new Uint8Array(MB) });
  await cluster.run(5);
  const copying = follower.txn({ ...COPY, success: [{ type: 'put', put: { key, ignoreValue: true } }] });
  await assert.rejects(cluster.wait(copying), { code: 'NO_SPACE' });
  assert.equal(machine.currentRevision, (await growing).revision);
  assert.equal(machine.alarms().length, 1);
});

for (const quotaBytes of [500 * MB, Number.POSITIVE_INFINITY]) {
  test(`a short transaction may not store more than 32 MiB again, with a quota of ${quotaBytes}`, async () => {
    const { cluster, api, machine, together } = await limitedTo(quotaBytes);
    const many = Array.from({ length: 34 }, (_, i) => utf8(`large${i}`));
    for (const key of many) await cluster.wait(api.put({ key, value: new Uint8Array(MB) }));
    const success = many.map((key): RequestOp => ({ type: 'put', put: { key, ignoreValue: true } }));
    const before = machine.currentRevision;
    assert.deepEqual(await together(1, () => api.txn({ ...COPY, success })), new Set(['TOO_MANY_OPS']));
    assert.equal(machine.currentRevision, before);
    await cluster.wait(api.txn({ ...COPY, success: success.slice(1) }));
  });
}
