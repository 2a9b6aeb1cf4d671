/** Tests keepalives and server streams. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest, SnapshotChunk } from '@muster/kv';
import { NodeClock } from '@muster/process';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { RawCall, startGrpc } from '../../test/grpc-harness.ts';
import { encodeFramed } from '../protobuf/codec.ts';
import type { RangePart } from '../protobuf/kv-responses.ts';
import { METHODS } from '../rpc/methods.ts';

const { leaseKeepAlive, rangeStream, snapshot, observe } = METHODS;

test('a range in parts: disjoint keys in order, and the rest of the answer with the last', async () => {
  const rig = await startGrpc();
  const keys = Array.from({ length: 30 }, (_, i) => utf8(`k${i + 10}`));
  for (const key of keys) await rig.api.put({ key, value: new Uint8Array(100_000) });
  const ask = async (request: RangeRequest) => {
    const call = new RawCall(rig.session, rangeStream.path);
    call.stream.end(encodeFramed(rangeStream.request, request));
    const parts: RangePart[] = [];
    do parts.push(await call.next(rangeStream.response));
    while (parts.at(-1)?.header?.clusterId === 0n);
    assert.equal((await call.answer).status, 0);
    return parts;
  };
  const all = { key: utf8('k'), rangeEnd: utf8('l') };
  const parts = await ask({ ...all, limit: 25 });
  assert.ok(parts.length > 3);
  assert.deepEqual(
    parts.flatMap(({ kvs }) => kvs.map(({ key }) => utf8Text(key))),
    keys.slice(0, 25).map(utf8Text),
  );
  for (const { count, more } of parts.slice(0, -1)) assert.deepEqual([count, more], [0, false]);
  const { count, more, revision } = parts.at(-1) as RangePart;
  assert.deepEqual([count, more, revision], [30, true, 31]);
  assert.equal((await ask({ key: utf8('none') })).length, 1);

  const call = new RawCall(rig.session, rangeStream.path);
  call.stream.end(encodeFramed(rangeStream.request, { ...all, revision: 99 }));
  assert.equal((await call.answer).text, 'etcdserver: mvcc: required revision is a future revision');
  await rig.close();
});

test('keepalive: an answer a request, in order, unknown leases with 0; ends when the requests do', async () => {
  const rig = await startGrpc();
  const granted = await rig.api.leaseGrant({ id: 7n, ttlSeconds: 60 });
  const call = new RawCall(rig.session, leaseKeepAlive.path);
  const ids = [7n, 99n, 7n, -3n];
  for (const id of ids) call.send(leaseKeepAlive.request, { id });
  call.stream.end();
  for (const id of ids) {
    const answer = await call.next(leaseKeepAlive.response);
    assert.deepEqual([answer.id, answer.ttlSeconds], [id, id === 7n ? granted.ttlSeconds : 0]);
  }
  assert.equal((await call.answer).status, 0);
  await rig.close();
});

test('keepalive: the requests before an invalid one are answered before the stream fails', async (t) => {
  const rig = await startGrpc();
  t.after(() => rig.close());
  const valid = encodeFramed(leaseKeepAlive.request, { id: 7n });
  const truncatedField = Buffer.of(0, 0, 0, 0, 1, 8);
  const unknownFlag = Buffer.of(9, 0, 0, 0, 0);
  for (const invalid of [truncatedField, unknownFlag]) {
    const call = new RawCall(rig.session, leaseKeepAlive.path);
    call.stream.end(Buffer.concat([valid, valid, invalid, valid]));
    await call.next(leaseKeepAlive.response);
    await call.next(leaseKeepAlive.response);
    const { status, body } = await call.answer;
    assert.deepEqual([status, body.length], [13, 0]);
  }
});

test('keepalive: a failure ends the stream with its status', async () => {
  const rig = await startGrpc();
  rig.api.failure = new KvError('TIMEOUT');
  const call = new RawCall(rig.session, leaseKeepAlive.path);
  call.send(leaseKeepAlive.request, { id: 7n });
  const { status, text } = await call.answer;
  assert.deepEqual([status, text], [14, 'etcdserver: request timed out']);
  await rig.close();
});

/** A store that produces its snapshot on demand and counts the chunks. */
class Snapshotting extends StoreApi {
  made = 0;
  readonly ended = Promise.withResolvers<void>();
  readonly #chunks: number;
  readonly #failure: KvError | undefined;

  constructor(chunks: number, failure?: KvError) {
    super(new NodeClock());
    this.#chunks = chunks;
    this.#failure = failure;
    this.snapshot = ((options?: EtcdCallOptions) => this.#read(options)) as unknown as StoreApi['snapshot'];
  }

  async *#read(_?: EtcdCallOptions): AsyncIterable<SnapshotChunk> {
    try {
      for (let i = this.#chunks - 1; i >= 0; i--) {
        this.made++;
        yield { blob: new Uint8Array(32 * 1024).fill(i), remainingBytes: i * 32 * 1024, version: '3.6.0' };
      }
      if (this.#failure !== undefined) throw this.#failure;
    } finally {
      this.ended.resolve();
    }
  }
}

async function openSnapshot(api: StoreApi) {
  const rig = await startGrpc({ api, limits: { streamBufferBytes: 16 * 1024 } });
  const call = new RawCall(rig.session, snapshot.path);
  call.stream.end(encodeFramed(snapshot.request, {}));
  return { rig, call };
}

test('snapshot: every chunk in order, then the end', async () => {
  const { rig, call } = await openSnapshot(new Snapshotting(20));
  for (let i = 19; i >= 0; i--) {
    const chunk = await call.next(snapshot.response);
    assert.deepEqual([chunk.remainingBytes, chunk.blob[0], chunk.version], [i * 32 * 1024, i, '3.6.0']);
  }
  assert.equal((await call.answer).status, 0);
  await rig.close();
});

test('snapshot: read no faster than the client takes it, and given up with it', async () => {
  const api = new Snapshotting(10_000);
  const { rig, call } = await openSnapshot(api);
  await call.next(snapshot.response);
  call.stream.pause();
  call.stream.close(8);
  await call.answer.catch(() => {});
  await api.ended.promise;
  assert.ok(api.made < 1000, `${api.made} chunks were made`);
  await rig.close();
});

test('snapshot: a failure in the middle ends the stream with its status', async () => {
  const { rig, call } = await openSnapshot(new Snapshotting(2, new KvError('CORRUPT')));
  const { status, text } = await call.answer;
  assert.deepEqual([status, text], [15, 'etcdserver: corrupt cluster']);
  await rig.close();
});

test('observe: the leader, and each change', async () => {
  const rig = await startGrpc();
  const call = new RawCall(rig.session, observe.path);
  call.stream.end(encodeFramed(observe.request, { name: utf8('e') }));
  for (const value of ['one', 'two']) {
    await rig.api.put({ key: utf8('e/1'), value: utf8(value) });
    const { kv } = await call.next(observe.response);
    assert.equal(utf8Text(kv.value), value);
  }
  await rig.close();
});
