/** Writes that are in progress together, or that copy stored values, must not take the store far beyond its quota. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { KvError } from '@muster/contract';
import type { RequestOp } from '@muster/kv';
import type { Member } from '../src/index.ts';
import { SimCluster } from './sim-cluster.ts';

const MB = 1_000_000;
const keys = Array.from({ length: 20 }, (_, i) => utf8(`k${i}`));
const keeping = keys.map((key): RequestOp => ({ type: 'put', put: { key, ignoreValue: true } }));
const COPY = { compare: [], success: keeping, failure: [] };

/** One member whose 20 keys take 1 MB. */
async function limitedTo(quotaBytes: number) {
  const cluster = new SimCluster(1, 5, { largeBytesMax: MB / 10 });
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
  return { api, machine, together };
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
