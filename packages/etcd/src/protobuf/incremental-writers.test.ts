import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps, type Steps, utf8 } from '@muster/base';
import type { EtcdTxnResult, KeyValue, RangeResult } from '@muster/kv';
import { METHODS } from '../rpc/methods.ts';
import { encode, encodeFramed, framed, type ProtoCodec } from './codec.ts';
import { longWatchFrame } from './watch.ts';

const header = { clusterId: 1n, memberId: 2n, revision: 7, raftTerm: 3 };
const { range, deleteRange, txn, leaseLeases, leaseTimeToLive } = METHODS;

function keyValues(count: number, valueBytes: number): KeyValue[] {
  return Array.from({ length: count }, (_, i) => ({
    key: utf8(`key ${i}`),
    value: new Uint8Array(valueBytes).fill(i),
    createRevision: i,
    modRevision: i + 1,
    version: 1,
    lease: BigInt(i),
  }));
}

const found = (kvs: readonly KeyValue[]): RangeResult => ({ revision: 7, kvs, more: true, count: 9000 });

function check(steps: Steps<Buffer[]> | undefined, whole: Buffer): void {
  assert.ok(steps !== undefined, 'a long answer is encoded in steps');
  const parts = runSteps(steps);
  assert.ok(Math.max(...parts.map((part) => part.length)) < 100_000);
  assert.ok(Buffer.concat(parts).equals(whole));
}

test('a long answer has the bytes that its codec writes at once, in several buffers', () => {
  const many = keyValues(3000, 20);
  for (const kvs of [many, keyValues(40, 9000)]) {
    const answer = { ...found(kvs), header };
    check(range.response.inSteps?.(answer), encode(range.response, answer));
  }
  const deleted = { header, revision: 7, deleted: 3000, prevKvs: many };
  check(deleteRange.response.inSteps?.(deleted), encode(deleteRange.response, deleted));
  const inner: EtcdTxnResult = {
    revision: 0,
    succeeded: false,
    responses: [
      { type: 'put', put: { revision: 7, prevKv: many[1] as KeyValue } },
      { type: 'range', range: found(many) },
      { type: 'deleteRange', deleteRange: { revision: 7, deleted: 0, prevKvs: [] } },
    ],
  };
  const responses = [{ type: 'txn', txn: inner } as const, { type: 'range', range: found([]) } as const];
  const whole = { header, revision: 7, succeeded: true, responses };
  check(txn.response.inSteps?.(whole), encode(txn.response, whole));
  checkRead(range.response, { ...found(many), header });
  checkRead(deleteRange.response, deleted);
  checkRead(txn.response, whole);
});

test('a long answer holds no second copy of its large values, which the budget would not count', () => {
  const kvs = [...keyValues(3, 20), ...keyValues(2, 70_000), ...keyValues(2, 0), ...keyValues(1, 70_000)];
  const answer = { ...found(kvs), header };
  const steps = () => framed(range.response.inSteps?.(answer) ?? assert.fail('the answer is long'));
  check(steps(), encodeFramed(range.response, answer));
  const copies = runSteps(steps()).filter((part) => !kvs.some(({ value }) => value.buffer === part.buffer));
  const { length } = Buffer.concat(copies);
  assert.ok(length < 1000, `${length} bytes were copied`);
});

test('a long answer does not keep a much larger buffer of which a value is a part', () => {
  const larger = new Uint8Array(500_000);
  const kvs = keyValues(5, 0).map((kv) => ({ ...kv, value: larger.subarray(0, 70_000) }));
  const parts = runSteps(
    range.response.inSteps?.({ ...found(kvs), header }) ?? assert.fail('the answer is long'),
  );
  assert.ok(parts.every(({ buffer }) => buffer !== larger.buffer));
});

test('the answer to many small operations does not leave in thousands of buffers, each a frame for the client', () => {
  const empty = { type: 'txn', txn: { revision: 0, succeeded: true, responses: [] } } as const;
  const small = Array.from({ length: 3000 }, () => empty);
  const responses = [...small, { type: 'range', range: found(keyValues(40, 9000)) } as const, ...small];
  const answer = { header, revision: 7, succeeded: true, responses };
  const steps = () => framed(txn.response.inSteps?.(answer) ?? assert.fail('the answer is long'));
  check(steps(), encodeFramed(txn.response, answer));
  const { length } = runSteps(steps());
  assert.ok(length < 20, `${length} buffers`);
});

function checkRead<T>(codec: ProtoCodec<T>, value: T): void {
  const bytes = new Uint8Array(encode(codec, value));
  const read = () => codec.readInSteps?.(bytes) ?? assert.fail('a long answer is decoded in steps');
  assert.ok([...read()].length > 10);
  assert.deepEqual(runSteps(read()), codec.read(bytes));
}

test('long lists of leases and of keys are encoded and decoded in steps', () => {
  const leases = { header, leases: Array.from({ length: 3000 }, (_, i) => BigInt(2 * i - 99) << 50n) };
  check(leaseLeases.response.inSteps?.(leases), encode(leaseLeases.response, leases));
  checkRead(leaseLeases.response, leases);
  const text = [...(leaseLeases.response.toJsonParts?.(leases)?.texts ?? [])].join('');
  assert.equal(text, leaseLeases.response.toJson(leases));

  const { response } = leaseTimeToLive;
  const withKeys = (keys: Uint8Array[]) => ({ header, id: 1n, ttlSeconds: 2, grantedTtlSeconds: 3, keys });
  const many = withKeys(keyValues(3000, 0).map(({ key }) => key));
  const long = withKeys(keyValues(40, 9000).map(({ value }) => value));
  for (const answer of [many, long]) {
    check(response.inSteps?.(answer), encode(response, answer));
    assert.equal([...(response.toJsonParts?.(answer)?.texts ?? [])].join(''), response.toJson(answer));
  }
  checkRead(response, many);
});

test('a short answer is encoded at once', () => {
  const short = { ...found(keyValues(3, 10)), header };
  assert.equal(range.response.inSteps?.(short), undefined);
  const responses = [{ type: 'range', range: short } as const];
  assert.equal(txn.response.inSteps?.({ header, revision: 7, succeeded: true, responses }), undefined);
});

test('the previous values of puts make a transaction long, and are charged while it is sent', () => {
  const responses = keyValues(40, 9000).map(
    (prevKv) => ({ type: 'put', put: { revision: 7, prevKv } }) as const,
  );
  const answer = { header, revision: 7, succeeded: true, responses };
  check(txn.response.inSteps?.(answer), encode(txn.response, answer));
  const parts = txn.response.toJsonParts?.(answer);
  assert.ok(parts !== undefined && parts.heldBytes > 360_000);
  assert.equal([...parts.texts].join(''), txn.response.toJson(answer));
});

test('the parts of a long watch response are joined in steps', () => {
  const events = keyValues(40, 300_000).map((kv) => ({ type: 'put' as const, kv }));
  const message = { header, watchId: 1n, events };
  runSteps(longWatchFrame({ ...message, watchId: 2n }));
  // The events are encoded by now, so only the joining is left.
  const steps = longWatchFrame(message);
  let count = 0;
  while (!steps.next().done) count++;
  assert.ok(count >= 10, `12 MB were joined in ${count} steps`);
  assert.ok(runSteps(longWatchFrame(message)).equals(encodeFramed(METHODS.watch.response, message)));
});
