/** Tests clients that are malicious or stop at the worst moment. */
import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { GrpcCode, KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { NodeClock } from '@muster/process';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../../test/support/http2-frames.ts';
import { until } from '../../../../test/support/until.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { RawCall, type Rig, startGrpc, unary } from '../../test/grpc-harness.ts';
import { encodeFramed } from '../protobuf/codec.ts';
import { watchRequest, watchResponse } from '../protobuf/watch.ts';
import { METHODS } from '../rpc/methods.ts';

const TYPE = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goaway: 7, continuation: 9 } as const;
const CANCEL = 8;

const callOf = (path: string): Buffer =>
  http2Fields([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':authority', 'test'],
    [':path', path],
    ['content-type', 'application/grpc'],
  ]);

const reset = (stream: number, code = CANCEL): Buffer =>
  http2Frame(TYPE.reset, 0, stream, Buffer.from([0, 0, 0, code]));

/** Opens a connection on which the test writes every byte itself. */
async function raw(rig: Rig): Promise<Socket> {
  const socket = connect(rig.port, '127.0.0.1');
  socket.on('error', () => {});
  socket.resume();
  const open = Promise.withResolvers<void>();
  socket.once('connect', () => open.resolve());
  await open.promise;
  socket.write(Buffer.concat([HTTP2_PREFACE, http2Frame(TYPE.settings, 0, 0)]));
  return socket;
}

const create = (key: string): Buffer =>
  encodeFramed(watchRequest, { type: 'create', watch: { key: utf8(key) }, watchId: 0n, fragment: false });

function against(
  name: string,
  run: (rig: Rig) => Promise<void>,
  options: Parameters<typeof startGrpc>[0] = {},
): void {
  test(name, async () => {
    const rig = await startGrpc(options);
    try {
      await run(rig);
    } finally {
      await rig.close();
    }
  });
}

against('watches that are asked for and given up in one breath leave nothing behind', async (rig) => {
  const socket = await raw(rig);
  const head = callOf(METHODS.watch.path);
  for (let burst = 0; burst < 20; burst++) {
    const frames: Buffer[] = [];
    for (let i = 0; i < 50; i++) {
      const id = 1 + 2 * (burst * 50 + i);
      frames.push(
        http2Frame(TYPE.headers, 4, id, head),
        http2Frame(TYPE.data, 0, id, create('a')),
        reset(id),
      );
    }
    socket.write(Buffer.concat(frames));
    await new Promise((resolve) => setImmediate(resolve));
  }
  await unary(rig.session, METHODS.put, { key: utf8('a') });
  await until(() => rig.server.calls === 0);
  await until(() => rig.api.hub.stats().watchers === 0);
  socket.destroy();
});

against('calls of every kind may be given up in one breath, as an error or not', async (rig) => {
  const socket = await raw(rig);
  const lease = encodeFramed(METHODS.leaseKeepAlive.request, { id: 1n });
  const put = encodeFramed(METHODS.put.request, { key: utf8('a'), value: utf8('b'), lease: 0n });
  const range = encodeFramed(METHODS.rangeStream.request, { key: utf8('a') });
  let id = -1;
  for (const [{ path }, message] of [
    [METHODS.leaseKeepAlive, lease],
    [METHODS.watch, create('a')],
    [METHODS.rangeStream, range],
    [METHODS.put, put],
    [{ path: '/none' }, put],
  ] as const) {
    for (const code of [0, CANCEL]) {
      for (const flags of [0, 1]) {
        id += 2;
        const head = http2Frame(TYPE.headers, 4, id, callOf(path));
        socket.write(Buffer.concat([head, http2Frame(TYPE.data, flags, id, message), reset(id, code)]));
        await new Promise((resolve) => setImmediate(resolve));
      }
    }
  }
  assert.equal((await unary(rig.session, METHODS.put, { key: utf8('a') })).status, 0);
  await until(() => rig.server.calls === 0);
  assert.equal(rig.api.hub.stats().watchers, 0);
  socket.destroy();
});

against(
  'a stream that is reset while its requests wait leaves no watch behind',
  async (rig) => {
    const call = new RawCall(rig.session, METHODS.watch.path);
    call.send(watchRequest, { type: 'create', watch: { key: utf8('a') }, watchId: 0n, fragment: false });
    await call.next(watchResponse);
    call.stream.pause();
    for (let i = 0; i < 30; i++) await rig.api.put({ key: utf8('a'), value: new Uint8Array(100_000) });
    assert.equal(rig.api.hub.stats().slowWatchers, 1);
    for (let i = 0; i < 1000; i++) call.stream.write(create(`b${i}`));
    await unary(rig.connect(), METHODS.put, { key: utf8('c') });
    call.stream.close(CANCEL);
    await until(() => rig.server.calls === 0);
    assert.equal(rig.api.hub.stats().watchers, 0);
  },
  { limits: { streamBufferBytes: 1024 } },
);

against(
  'a long answer reaches a client with a small window whole, trailers too, though it never ended its request',
  async (rig) => {
    await rig.api.put({ key: utf8('a'), value: new Uint8Array(1_000_000) });
    const session = connectHttp2(`http://127.0.0.1:${rig.port}`, { settings: { initialWindowSize: 1000 } });
    for (let i = 0; i < 2; i++) {
      const call = new RawCall(session, METHODS.range.path);
      call.send(METHODS.range.request, { key: utf8('a') });
      const answer = await call.answer;
      assert.equal(answer.status, 0);
      assert.ok(answer.body.length > 1_000_000);
    }
    session.destroy();
  },
);

against('a flood of calls that are given up at once ends its connection', async (rig) => {
  const socket = await raw(rig);
  let closed = false;
  socket.once('close', () => (closed = true));
  const head = callOf(METHODS.range.path);
  for (let burst = 0; burst < 200 && !closed; burst++) {
    const frames: Buffer[] = [];
    for (let i = 0; i < 200; i++) {
      const id = 1 + 2 * (burst * 200 + i);
      frames.push(http2Frame(TYPE.headers, 4, id, head), reset(id));
    }
    socket.write(Buffer.concat(frames));
    await new Promise((resolve) => setImmediate(resolve));
  }
  await until(() => closed);
  await until(() => rig.server.calls === 0);
});

against('headers that never end do not stay', async (rig) => {
  const socket = await raw(rig);
  let closed = false;
  socket.once('close', () => (closed = true));
  socket.write(http2Frame(TYPE.headers, 0, 1, callOf(METHODS.range.path)));
  const piece = http2Fields([['x', 'y'.repeat(100)]]);
  for (let i = 0; i < 1000 && !closed; i++) {
    socket.write(http2Frame(TYPE.continuation, 0, 1, piece));
    await new Promise((resolve) => setImmediate(resolve));
  }
  await until(() => closed);
  assert.equal((await unary(rig.session, METHODS.put, { key: utf8('a') })).status, 0);
});

const LARGE = new Uint8Array(100_000);

against(
  'requests that never come whole, on however many connections, take a bounded amount of memory',
  async (rig) => {
    const part = encodeFramed(METHODS.put.request, { key: utf8('a'), value: LARGE }).subarray(0, 60_000);
    const statuses: number[] = [];
    const sessions = Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? rig.session : rig.connect()));
    for (const session of sessions) {
      const call = new RawCall(session, METHODS.put.path);
      call.stream.write(part);
      call.answer.then(({ status }) => statuses.push(status)).catch(() => {});
    }
    await until(() => statuses.length > 0 && rig.server.calls < 40);
    assert.deepEqual(new Set(statuses), new Set([GrpcCode.RESOURCE_EXHAUSTED]));
    assert.ok(rig.budget.used <= 1e6, `${rig.budget.used}`);
    // A request that arrives in one piece is still served.
    assert.equal((await unary(rig.session, METHODS.put, { key: utf8('a') })).status, 0);
    for (const session of sessions) session.destroy();
    await until(() => rig.budget.used === 0);
  },
  { budget: new MemoryBudget(1e6), portBudget: new MemoryBudget() },
);

against('requests that come faster than they are answered are counted while they wait', async (rig) => {
  const answered = Promise.withResolvers<never>();
  rig.api.leaseKeepAlive = () => answered.promise;
  const session = rig.connect();
  const call = new RawCall(session, METHODS.leaseKeepAlive.path);
  const request = encodeFramed(METHODS.leaseKeepAlive.request, { id: 1n });
  call.stream.write(Buffer.concat(Array.from({ length: 100_000 }, () => request)));
  await until(() => rig.budget.used > 100_000);
  session.destroy();
  await until(() => rig.budget.used === 0);
});

against(
  'long answers that are not taken hold a bounded amount of memory, and give it back',
  async (rig) => {
    await rig.api.put({ key: utf8('a'), value: LARGE });
    const session = rig.connect();
    const paused = Array.from({ length: 40 }, () => {
      const call = new RawCall(session, METHODS.range.path);
      call.stream.pause();
      call.stream.end(encodeFramed(METHODS.range.request, { key: utf8('a') }));
      return call;
    });
    // A client that does not read is cut off. One that reads is served, however late it arrives.
    await Promise.race(paused.map(({ answer }) => answer.catch(() => {})));
    assert.ok(rig.budget.used <= 1e6, `${rig.budget.used}`);
    assert.equal((await unary(rig.session, METHODS.range, { key: utf8('a') })).status, 0);
    for (const { stream } of paused) stream.resume();
    const answers = await Promise.allSettled(paused.map(({ answer }) => answer));
    assert.ok(answers.some((answer) => answer.status === 'fulfilled' && answer.value.status === 0));
    await until(() => rig.budget.used === 0);
  },
  { budget: new MemoryBudget(1e6) },
);

against(
  'calls that are opened and left are bounded in number',
  async (rig) => {
    const open = (): RawCall => new RawCall(rig.connect(), METHODS.watch.path);
    const idle = [open(), open(), open()];
    for (const { stream } of idle) stream.write(create('a'));
    await until(() => rig.server.calls === 3);
    assert.equal((await open().answer).status, GrpcCode.RESOURCE_EXHAUSTED);
    idle[0]?.stream.close(CANCEL);
    await until(() => rig.server.calls === 2);
    assert.equal((await unary(rig.session, METHODS.put, { key: utf8('a') })).status, 0);
  },
  { limits: { calls: 3 } },
);

against('a deadline of years is no deadline of now', async (rig) => {
  for (const timeout of ['99999999H', '99999999M', '2147483S', '3000000S']) {
    const call = new RawCall(rig.session, METHODS.watch.path, { 'grpc-timeout': timeout });
    call.send(watchRequest, { type: 'create', watch: { key: utf8('a') }, watchId: 0n, fragment: false });
    assert.equal((await call.next(watchResponse)).created, true);
    for (let i = 0; i < 20; i++) await new Promise((resolve) => setTimeout(resolve, 1));
    assert.equal(call.stream.destroyed, false, timeout);
  }
});

/** A store whose keepalives fail when they are told to. */
class Hesitating extends StoreApi {
  readonly asked = Promise.withResolvers<void>();
  readonly gate = Promise.withResolvers<void>();
  readonly left = Promise.withResolvers<void>();

  override async leaseKeepAlive(_: { readonly id: bigint }, options: EtcdCallOptions = {}): Promise<never> {
    options.signal?.addEventListener('abort', () => this.left.resolve());
    this.asked.resolve();
    await this.gate.promise;
    throw new KvError('TIMEOUT');
  }
}

/** Resolves when everything that was written before has been read on the other side. */
function pinged(socket: Socket): Promise<void> {
  const nonce = Buffer.from('whatsaid');
  const done = Promise.withResolvers<void>();
  let heard = Buffer.alloc(0);
  const listen = (chunk: Buffer): void => {
    heard = Buffer.concat([heard, chunk]);
    if (!heard.includes(http2Frame(TYPE.ping, 1, 0, nonce))) return;
    socket.off('data', listen);
    done.resolve();
  };
  socket.on('data', listen);
  socket.write(http2Frame(TYPE.ping, 0, 0, nonce));
  return done.promise;
}

for (const how of ['fails', 'is given up'] as const) {
  test(`a call that ${how} while requests wait unread keeps no connection`, async (t) => {
    const api = new Hesitating(new NodeClock());
    const rig = await startGrpc({ api });
    t.after(() => rig.close());
    const socket = await raw(rig);
    t.after(() => socket.destroy());
    const closed = Promise.withResolvers<void>();
    socket.once('close', () => closed.resolve());
    const { path, request } = METHODS.leaseKeepAlive;
    const messages = Buffer.concat([1n, 2n].map((id) => encodeFramed(request, { id })));
    socket.write(
      Buffer.concat([http2Frame(TYPE.headers, 4, 1, callOf(path)), http2Frame(TYPE.data, 0, 1, messages)]),
    );
    await api.asked.promise;
    socket.write(http2Frame(TYPE.data, how === 'fails' ? 1 : 0, 1, messages));
    await pinged(socket);
    if (how === 'fails') {
      api.gate.resolve();
    } else {
      // This is the only reset code after which the stream stays open until it has been read.
      socket.write(http2Frame(TYPE.reset, 0, 1, Buffer.alloc(4)));
      await api.left.promise;
    }
    await pinged(socket);
    // The client leaves as if it had no open calls. Leaked streams would keep the connection alive.
    socket.end(http2Frame(TYPE.goaway, 0, 0, Buffer.alloc(8)));
    await closed.promise;
  });
}

test('a transaction with too many operations is refused while it is decoded', async (t) => {
  const rig = await startGrpc({ limits: { txnItems: 5000 } });
  t.after(() => rig.close());
  const { mock } = t.mock.method(rig.api, 'txn');
  const inner = {
    compare: [],
    success: [],
    failure: Array(4999).fill({ type: 'range', range: { key: utf8('a') } }),
  };
  const nested = { type: 'txn', txn: inner } as const;
  await unary(rig.session, METHODS.txn, { compare: [], success: [nested], failure: [] });
  assert.equal(mock.callCount(), 1);
  const { status, text } = await unary(rig.session, METHODS.txn, {
    compare: [],
    success: [nested],
    failure: [{ type: 'none' }],
  });
  assert.deepEqual(
    [status, text],
    [GrpcCode.INVALID_ARGUMENT, 'etcdserver: too many operations in txn request'],
  );
  assert.equal(mock.callCount(), 1);
});
