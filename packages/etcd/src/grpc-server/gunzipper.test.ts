/** Tests that messages which expand greatly are paced, charged and kept in order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { GrpcCode } from '@muster/contract';
import { exchange, RawCall, startGrpc } from '../../test/grpc-harness.ts';
import { encodeFramed, type ProtoCodec } from '../protobuf/codec.ts';
import { METHODS } from '../rpc/methods.ts';
import { Gunzipper } from './gunzipper.ts';

const GZIP = { 'grpc-encoding': 'gzip' };
/** An unknown field of 16,384 zeros. */
const PADDING = Buffer.concat([Buffer.from([0x7a, 0x80, 0x80, 0x01]), Buffer.alloc(16_384)]);

function padded<T>(codec: ProtoCodec<T>, value: T): Buffer {
  const zipped = gzipSync(Buffer.concat([encodeFramed(codec, value).subarray(5), PADDING]));
  const prefix = Buffer.from([1, 0, 0, 0, 0]);
  prefix.writeUInt32BE(zipped.length, 1);
  return Buffer.concat([prefix, zipped]);
}

test('the messages of one small packet are not all expanded in one turn of the event loop', async (t) => {
  const all = Promise.withResolvers<void>();
  let [received, queued, most] = [0, 0, 0];
  const grpcReceived = () => {
    most = Math.max(most, ++queued);
    setImmediate(() => (queued = 0));
    if (++received === 40) all.resolve();
  };
  const rig = await startGrpc({ observer: { grpcStarted() {}, grpcHandled() {}, grpcReceived } });
  t.after(() => rig.close());
  const message = padded(METHODS.watch.request, { type: 'progress' });
  new RawCall(rig.session, METHODS.watch.path, GZIP).stream.write(Buffer.concat(Array(40).fill(message)));
  await all.promise;
  assert.ok(most < 20, `${most} messages in one turn`);
});

test('compressed and plain messages keep their order, and the end of the stream comes last', async (t) => {
  const rig = await startGrpc();
  t.after(() => rig.close());
  const { path, request, response } = METHODS.leaseKeepAlive;
  const ids = [1n, 2n, 3n, 4n, 5n];
  const call = new RawCall(rig.session, path, GZIP);
  call.stream.end(Buffer.concat(ids.map((id) => (id === 2n ? encodeFramed : padded)(request, { id }))));
  for (const id of ids) assert.equal((await call.next(response)).id, id);
  assert.equal((await call.answer).status, GrpcCode.OK);
  const put = padded(METHODS.put.request, { key: utf8('a'), value: utf8('b') });
  const answer = await exchange(rig.session, METHODS.put.path, Buffer.concat([put, put]), GZIP);
  assert.equal(METHODS.put.response.read(answer.body.subarray(5)).header.revision, 2);
  assert.equal(rig.budget.used, 0);
});

test("a client's message does not wait for all of another's", async () => {
  const gunzipper = new Gunzipper(100_000, new ManualClock());
  const zipped = gzipSync(PADDING);
  const order: string[] = [];
  const unzip = async (address: string) => {
    await gunzipper.queued({ address, connection: address }, () => zipped);
    order.push(address);
  };
  await Promise.all(['many', 'many', 'many', 'many', 'other'].map(unzip));
  assert.deepEqual(order, ['many', 'many', 'other', 'many', 'many']);
});

test('only so many messages wait, and those of calls that have ended leave the queue', async () => {
  const clock = new ManualClock();
  const gunzipper = new Gunzipper(100_000, clock);
  const zipped = gzipSync(PADDING);
  const call = { address: 'many', connection: {}, aborted: false };
  let reads = 0;
  const input = () => (++reads === 1 ? zipped : undefined);
  const flood = Array.from({ length: 9000 }, () => gunzipper.queued(call, input).catch(() => {}));
  const refused = assert.rejects(gunzipper.queued(call, input), { code: 'TOO_MANY_REQUESTS' });
  const other = gunzipper.queued({ address: 'other', connection: {} }, () => zipped);
  call.aborted = true;
  clock.advance(500);
  await Promise.all([...flood, refused]);
  assert.deepEqual([reads, (await other)?.length], [1, PADDING.length]);
  assert.ok(await gunzipper.queued({ ...call, aborted: false }, () => zipped));
});
