/** Tests that what an open call keeps of its request counts against the memory budget. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import type { WatchRequest } from '@muster/kv';
import { until } from '../../../../test/support/until.ts';
import { RawCall, type Rig, startGrpc, unary } from '../../test/grpc-harness.ts';
import { encodeFramed } from '../protobuf/codec.ts';
import { METHODS } from '../rpc/methods.ts';
import { StreamCall } from './stream-call.ts';

const LONG = utf8('k'.repeat(20_000));
const { watch, range, lock, observe, rangeStream } = METHODS;

async function start(t: TestContext, options: Parameters<typeof startGrpc>[0] = {}): Promise<Rig> {
  const rig = await startGrpc({ budget: new MemoryBudget(100_000), ...options });
  t.after(() => rig.close());
  return rig;
}

function create(call: RawCall, request: WatchRequest) {
  call.send(watch.request, { type: 'create', watch: request, watchId: 0n, fragment: false });
  return call.next(watch.response);
}

test('an ordinary watch with a token and tracing headers is not charged', async (t) => {
  const rig = await start(t);
  const headers = { token: 't'.repeat(800), traceparent: '0'.repeat(55), baggage: 'b'.repeat(500) };
  await create(new RawCall(rig.session, watch.path, headers), { key: LONG.subarray(0, 300) });
  assert.equal(rig.budget.used, 0);
});

test('large headers are charged, and their call is reset when the budget is full', async (t) => {
  // Headers are also charged to the socket while they arrive. The open calls must outweigh that, however it is read.
  const rig = await start(t, { budget: new MemoryBudget(500_000) });
  const open = (length: number) => new RawCall(rig.session, watch.path, { note: 'n'.repeat(length) });
  const largest = open(45_000);
  await create(largest, { key: utf8('a') });
  assert.ok(rig.budget.used > 40_000);
  for (let i = 0; i < 15; i++) await create(open(35_000), { key: utf8('a') });
  await assert.rejects(largest.answer, /ENHANCE_YOUR_CALM/);
  assert.ok(rig.budget.used < 500_000);
});

test('a long key is charged until its watch is canceled or evicted', async (t) => {
  const rig = await start(t);
  const call = new RawCall(rig.session, watch.path);
  await create(call, { key: LONG });
  assert.ok(rig.budget.used > LONG.length);
  call.send(watch.request, { type: 'cancel', watchId: 0n });
  await call.next(watch.response);
  assert.equal(rig.budget.used, 0);
  await create(call, { key: LONG });
  const refused = create(call, { key: utf8('a'), rangeEnd: LONG });
  call.stream.end();
  await assert.rejects(refused);
  assert.equal((await call.answer).status, GrpcCode.RESOURCE_EXHAUSTED);
  assert.equal(rig.budget.used, 0);
});

test('a watch keeps neither its message nor repeated filters', async (t) => {
  const rig = await start(t);
  const { mock } = t.mock.method(rig.api, 'watch');
  await create(new RawCall(rig.session, watch.path), { key: utf8('a'), filters: ['noput', 'noput'] });
  const kept = mock.calls[0]?.arguments[0];
  assert.equal(kept?.key.buffer.byteLength, 1);
  assert.deepEqual(kept?.filters, ['noput']);
});

test('a queued read is charged until the store lets go of it, even if its client has left', async (t) => {
  const rig = await start(t, { portBudget: new MemoryBudget() });
  const [queued, released] = [Promise.withResolvers<void>(), Promise.withResolvers<never>()];
  const wait = () => {
    queued.resolve();
    return released.promise;
  };
  t.mock.method(rig.api, 'range', wait, { times: 1 });
  const request = { key: LONG, rangeEnd: LONG };
  const first = new RawCall(rig.session, range.path);
  first.send(range.request, request);
  await queued.promise;
  first.stream.destroy();
  assert.equal((await unary(rig.session, range, request)).status, GrpcCode.RESOURCE_EXHAUSTED);
  assert.equal((await unary(rig.session, range, { key: utf8('a') })).status, GrpcCode.OK);
  released.reject(new Error('timed out'));
  assert.equal((await unary(rig.session, range, request)).status, GrpcCode.OK);
  assert.equal(rig.budget.used, 0);
});

test('the names of locks and observed elections must fit into the budget', async (t) => {
  const rig = await start(t);
  const name = utf8('n'.repeat(40_000));
  assert.equal((await unary(rig.session, lock, { name, lease: 1n })).status, GrpcCode.RESOURCE_EXHAUSTED);
  assert.equal((await unary(rig.session, observe, { name })).status, GrpcCode.RESOURCE_EXHAUSTED);
  assert.equal(rig.budget.used, 0);
});

test('requests that wait behind a busy session are charged, and keep no read buffer', async (t) => {
  const rig = await start(t);
  const asked = Promise.withResolvers<void>();
  t.mock.method(rig.api, 'leaseKeepAlive', () => {
    asked.resolve();
    return new Promise(() => {});
  });
  const { path, request } = METHODS.leaseKeepAlive;
  const renewal = encodeFramed(request, { id: 1n });
  new RawCall(rig.session, path).stream.write(Buffer.concat(Array(128 + 100).fill(renewal)));
  await asked.promise;
  assert.equal(rig.budget.used, 100 * renewal.length);
});

test('an error quotes only the beginning of a long header', async (t) => {
  const rig = await start(t);
  const long = '\xff'.repeat(20_000);
  const requests = [
    { 'grpc-timeout': long },
    { 'grpc-encoding': long },
    { ':path': `/${'a'.repeat(20_000)}/b` },
  ];
  for (const headers of requests) {
    const { status, text } = await unary(rig.session, range, { key: utf8('a') }, headers);
    assert.ok(status > 0 && text.length <= 1024, `${status} with ${text.length} characters`);
  }
});

test('an observer is charged for the values that wait for it, and for none that it has read', async (t) => {
  const rig = await start(t, { budget: new MemoryBudget(50e6), portBudget: new MemoryBudget() });
  const put = (fill: number) => rig.api.put({ key: utf8('e/1'), value: new Uint8Array(1e6).fill(fill) });
  await put(0);
  const call = new RawCall(rig.session, observe.path);
  call.send(observe.request, { name: utf8('e') });
  await call.next(observe.response);
  await until(() => rig.budget.used === 0);
  call.stream.pause();
  for (let i = 1; i <= 10; i++) await put(i);
  await until(() => rig.budget.used >= 7e6);
  call.stream.resume();
  for (let i = 1; i <= 10; i++) assert.equal((await call.next(observe.response)).kv.value[0], i);
  await until(() => rig.budget.used === 0);
});

test('the result of a streamed range is charged until its client has read it', async (t) => {
  const rig = await start(t, { budget: new MemoryBudget(50e6), portBudget: new MemoryBudget() });
  for (let i = 0; i < 10; i++) await rig.api.put({ key: utf8(`k${i}`), value: new Uint8Array(1e6) });
  const call = new RawCall(rig.session, rangeStream.path);
  call.send(rangeStream.request, { key: utf8('k'), rangeEnd: utf8('l') });
  await call.next(rangeStream.response);
  call.stream.pause();
  assert.ok(rig.budget.used > 9e6, `${rig.budget.used} bytes are charged`);
  call.stream.close();
  await until(() => rig.budget.used === 0);
});

test('observers that one write wakes are served over several event-loop iterations', async (t) => {
  const rig = await start(t, { budget: new MemoryBudget(50e6) });
  await rig.api.put({ key: utf8('e/1'), value: utf8('first') });
  const calls = Array.from({ length: 40 }, () => new RawCall(rig.session, observe.path));
  for (const call of calls) call.send(observe.request, { name: utf8('e') });
  await Promise.all(calls.map((call) => call.next(observe.response)));
  const { send } = StreamCall.prototype;
  const { mock } = t.mock.method(StreamCall.prototype, 'send', function (this: StreamCall, frame: Buffer) {
    for (const end = performance.now() + 1; performance.now() < end;);
    return send.call(this, frame);
  });
  void rig.api.put({ key: utf8('e/1'), value: utf8('second') });
  for (let before = 0; before < calls.length; before = mock.callCount()) {
    await nextIteration();
    assert.ok(
      mock.callCount() - before <= 10,
      `${mock.callCount() - before} responses in one event-loop iteration`,
    );
  }
});

test('a long response is encoded no further once its call has ended', async (t) => {
  const rig = await start(t);
  const ended = Promise.withResolvers<number>();
  const STEPS_MAX = 2000;
  t.mock.method(range.response as Required<typeof range.response>, 'inSteps', function* () {
    let steps = 0;
    try {
      // This step exceeds the budget, which ends the call.
      yield 200_000;
      for (; steps < STEPS_MAX; steps++) yield;
      return [];
    } finally {
      ended.resolve(steps);
    }
  });
  const call = new RawCall(rig.session, range.path);
  call.send(range.request, { key: utf8('a') });
  assert.equal(await ended.promise, 0);
  assert.equal((await call.answer).status, GrpcCode.RESOURCE_EXHAUSTED);
});
