import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import type { KeyValue } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import type { Change } from './change.ts';
import { ImportedLeases } from './leases.ts';
import type { ImportTarget } from './target.ts';
import { ImportWriter } from './writer.ts';

const clientOf = (api: object) => ({ api, options: () => ({}) }) as unknown as EtcdClient;

test('restored keys keep their order although the loss of a later one is noticed first', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const granted = new Set<bigint>();
  const source = clientOf({
    leaseTimeToLive: async () => ({ header: { revision: 9 }, ttlSeconds: 3, grantedTtlSeconds: 3 }),
  });
  const destination = clientOf({
    leaseKeepAlive: async ({ id }: { id: bigint }) => ({ ttlSeconds: granted.has(id) ? 3 : 0 }),
    leaseGrant: async ({ id }: { id: bigint }) => granted.add(id),
  });
  const written: string[] = [];
  const target = {
    apply: async (changes: Change[]) => written.push(...changes.map(({ key }) => utf8Text(key))),
  } as unknown as ImportTarget;
  const leases = new ImportedLeases(source, destination, new AbortController().signal, () => {});
  const writer = new ImportWriter(target, leases, { source: 'a', prefix: '', revision: 9 }, () => {});
  async function* copiedKeys() {
    yield { key: utf8('leader'), lease: 1n, createRevision: 1 } as KeyValue;
    yield { key: utf8('waiter'), lease: 2n, createRevision: 2 } as KeyValue;
  }
  for (const id of [1n, 2n]) await leases.ensure(id);
  nowMs = 4000;
  granted.clear();
  for (const id of [2n, 1n]) {
    await leases.refresh(id);
    await writer.restore(copiedKeys);
  }
  assert.deepEqual(written, ['leader', 'waiter']);
});
