import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { EtcdTxnResult, KeyValue, RangeResult, ResponseOp } from '@muster/kv';
import { leaseTimeToLiveResponse } from '../rpc/codecs.ts';
import { longDeleteRangeJson, longRangeJson, longTxnJson, type TextParts } from './incremental-responses.ts';
import { deleteRangeJson, rangeJson, txnJson } from './responses.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 };

function keyValues(count: number, valueBytes = 100): KeyValue[] {
  return Array.from({ length: count }, (_, i) => ({
    key: utf8(`key ${i}`),
    value: new Uint8Array(valueBytes).fill(i),
    createRevision: i,
    modRevision: i + 1,
    version: 1,
    lease: BigInt(i),
  }));
}

const range = (kvs: readonly KeyValue[], more = false): RangeResult => ({
  revision: 7,
  kvs,
  more,
  count: kvs.length + 5,
});

function check(answer: TextParts | undefined, expected: string): void {
  assert.ok(answer !== undefined, 'a long answer is text in parts');
  const parts = [...answer.texts];
  assert.ok(parts.length > 1);
  assert.ok(Math.max(...parts.map((part) => part.length)) < 50_000);
  assert.equal(parts.join(''), expected);
}

test('a long answer has the text of a short one, in parts', () => {
  const kvs = keyValues(3000);
  const [many, fewLarge] = [range(kvs, true), range(keyValues(40, 9000))];
  for (const each of [many, fewLarge])
    check(longRangeJson({ ...each, header }), rangeJson({ ...each, header }));
  const deleted = { header, revision: 7, deleted: 3000, prevKvs: kvs };
  check(longDeleteRangeJson(deleted), deleteRangeJson(deleted));
  const ttl = { header, id: 5n, ttlSeconds: 1, grantedTtlSeconds: 2, keys: kvs.map(({ key }) => key) };
  check(
    leaseTimeToLiveResponse.toJsonParts?.({ ...ttl, keys: [...ttl.keys, ...ttl.keys] }),
    leaseTimeToLiveResponse.toJson({ ...ttl, keys: [...ttl.keys, ...ttl.keys] }),
  );
  const inner: EtcdTxnResult = {
    revision: 0,
    succeeded: false,
    responses: [
      { type: 'put', put: { revision: 7, prevKv: kvs[1] as KeyValue } },
      { type: 'range', range: many },
      { type: 'deleteRange', deleteRange: { revision: 7, deleted: 0, prevKvs: [] } },
    ],
  };
  const txn: EtcdTxnResult = {
    revision: 7,
    succeeded: true,
    responses: [
      { type: 'txn', txn: inner },
      { type: 'range', range: range([]) },
    ],
  };
  check(longTxnJson({ ...txn, header }), txnJson({ ...txn, header }));
});

test('a short answer is one text', () => {
  const short = { ...range(keyValues(3)), header };
  assert.equal(longRangeJson(short), undefined);
  const txn = { header, revision: 7, succeeded: true, responses: [{ type: 'range' as const, range: short }] };
  assert.equal(longTxnJson(txn), undefined);
});

test('a transaction of very many operations is long, although none of them has a pair', () => {
  const nest = (op: ResponseOp): EtcdTxnResult => ({
    revision: 0,
    succeeded: true,
    responses: Array(40).fill(op),
  });
  const txn = { ...nest({ type: 'txn', txn: nest({ type: 'range', range: range([]) }) }), header };
  check(longTxnJson(txn), txnJson(txn));
  assert.ok((longTxnJson(txn) as TextParts).heldBytes > 1600 * 100);
});
