/** What one client's long reads do to the writes of another, on real members. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { utf8 } from '@muster/base';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { RequestOp } from '@muster/kv';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

const KEYS = 3000;
const BATCH = 100;
const PUTS = 10;

let cluster: MusterCluster;
let reader: RemoteEtcd;
let writer: RemoteEtcd;

before(async () => {
  cluster = await startMuster(1);
  const { endpoints } = cluster;
  reader = connectEtcd({ endpoints });
  writer = connectEtcd({ endpoints });
  for (let from = 0; from < KEYS; from += BATCH) {
    const put = (i: number): RequestOp => ({
      type: 'put',
      put: { key: utf8(`k${from + i}`), value: new Uint8Array(100).fill(i) },
    });
    const success = Array.from({ length: BATCH }, (_, i) => put(i));
    await writer.api.txn({ compare: [], success, failure: [] });
  }
});

after(async () => {
  reader?.close();
  writer?.close();
  await cluster?.close();
});

const all = { key: utf8('k'), rangeEnd: utf8('l') };

/** Puts made one after the other while a read is under way. */
async function putsBeside(read: Promise<unknown>): Promise<number> {
  let isOver = false;
  const over = read.finally(() => {
    isOver = true;
  });
  let puts = 0;
  while (!isOver) {
    await writer.api.put({ key: utf8('other'), value: utf8(String(puts)) });
    if (!isOver) puts++;
  }
  await over;
  return puts;
}

test('twenty sorted reads of all keys in a transaction leave time for small writes', async () => {
  const range = { ...all, sortTarget: 'value', sortOrder: 'descend', limit: 1 } as const;
  const success = Array.from({ length: 20 }, (): RequestOp => ({ type: 'range', range }));
  const puts = await putsBeside(reader.api.txn({ compare: [], success, failure: [] }));
  assert.ok(puts >= PUTS, `${puts} puts beside the reads`);
});

test('a long answer comes whole over gRPC, of one revision, while keys are written', async () => {
  const [first, second] = await Promise.all([
    reader.api.range(all),
    reader.api.range({ ...all, sortOrder: 'descend' }),
    ...Array.from({ length: 50 }, (_, i) => writer.api.put({ key: utf8(`k${i}`), value: utf8('new') })),
  ]);
  for (const { kvs, count, header } of [first, second]) {
    assert.deepEqual([kvs.length, count], [KEYS, KEYS]);
    assert.ok(kvs.every(({ modRevision }) => modRevision <= (header.revision as number)));
  }
});
