import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValue, TxnRequest } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { type Marker, MarkerKey } from './marker.ts';
import { ImportTarget } from './target.ts';

const markerAt = (revision: number): Marker => ({ source: 'a', prefix: '', revision });

/** How many of the markers 5, 6 and 7, sent behind `before`, are done when the marker key holds `held`. */
function settled(before: Marker, held: Marker | undefined): Promise<number> {
  const kvs = held === undefined ? [] : [{ value: Buffer.from(JSON.stringify(held)) }];
  const client = { api: { range: async () => ({ kvs }) }, options: () => ({}) } as unknown as EtcdClient;
  const target = new ImportTarget(client, new MarkerKey(client, 'm'), 128, new AbortController().signal);
  return target.settle(before, [5, 6, 7].map(markerAt));
}

test('the marker tells how many of those that were sent are done', async () => {
  assert.equal(await settled(markerAt(4), markerAt(6)), 2);
  assert.equal(await settled(markerAt(4), markerAt(4)), 0);
  assert.equal(await settled(markerAt(0), undefined), 0);
});

test('a marker that somebody else wrote or removed ends the import', async () => {
  for (const held of [markerAt(3), undefined])
    await assert.rejects(settled(markerAt(4), held), /another import writes/);
});

test('a key of the source that has the name of the marker is left out', async () => {
  const written: string[] = [];
  const txn = async ({ success }: TxnRequest) => {
    for (const one of success) if (one.type === 'put') written.push(Buffer.from(one.put.key).toString());
    return { succeeded: true, header: { revision: 2 }, responses: [] };
  };
  const client = { api: { txn }, options: () => ({}) } as unknown as EtcdClient;
  const target = new ImportTarget(client, new MarkerKey(client, 'm'), 128, new AbortController().signal);
  const after = { value: Buffer.from('1'), lease: 0n } as Partial<KeyValue> as KeyValue;
  const changes = ['a', 'm', 'b'].map((key) => ({ key: Buffer.from(key), before: undefined, after }));
  await target.apply(changes, markerAt(1), async () => true);
  assert.deepEqual(written, ['a', 'b', 'm']);
});

test('writes that timed out and are applied late are not taken for another import', async () => {
  const encoded = (revision: number) => Buffer.from(JSON.stringify(markerAt(revision)));
  let value: Uint8Array | undefined = encoded(4);
  const written: string[] = [];
  const txn = async ({ success }: TxnRequest) => {
    for (const one of success) if (one.type === 'put') written.push(`${(value = one.put.value)}`);
    return { succeeded: true, responses: [{ type: 'range', range: { kvs: [{ value }] } }] };
  };
  const api = { txn, range: async () => ({ kvs: [{ value }] }) };
  const client = { api, options: () => ({}) } as unknown as EtcdClient;
  const target = new ImportTarget(client, new MarkerKey(client, 'm'), 128, new AbortController().signal);
  const sent = [5, 6, 7].map(markerAt);
  assert.equal(await target.settle(markerAt(4), sent), 0);
  value = encoded(6);
  for (const marker of sent) await target.apply([], marker, async () => true);
  assert.deepEqual(written, [`${encoded(7)}`]);
  value = encoded(6);
  await assert.rejects(
    target.apply([], markerAt(8), async () => true),
    /another import writes/,
  );
});
