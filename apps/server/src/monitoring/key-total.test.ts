import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EtcdApi } from '@muster/kv';
import { NodeClock } from '@muster/process';
import { createKeyCounter } from './key-total.ts';

const header = { clusterId: 1n, memberId: 1n, revision: 1, raftTerm: 1 };
const counted = (count: number) => ({ header, revision: 1, kvs: [], more: false, count });

test('no scrape waits for a long count, and all that come meanwhile share it', async () => {
  const first = Promise.withResolvers<number>();
  let asked = 0;
  const range: EtcdApi['range'] = async () => counted(++asked === 1 ? await first.promise : 7);
  const total = createKeyCounter({ range }, new NodeClock());
  assert.deepEqual(await Promise.all([total(), total()]), [Number.NaN, Number.NaN]);
  assert.equal(asked, 1);
  first.resolve(5);
  assert.equal(await total(), 5);
  assert.equal(await total(), 7);
});

test('a count that fails leaves the last one', async () => {
  let fails = false;
  const range: EtcdApi['range'] = async () => {
    if (fails) throw new Error('stopped');
    return counted(3);
  };
  const total = createKeyCounter({ range }, new NodeClock());
  assert.equal(await total(), 3);
  fails = true;
  assert.equal(await total(), 3);
});
