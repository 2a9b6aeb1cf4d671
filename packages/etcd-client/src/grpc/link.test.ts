/** The client against Node's own HTTP/2 server, which each test tells how to answer. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  constants,
  createServer,
  type ServerHttp2Session,
  type ServerHttp2Stream,
  type ServerOptions,
} from 'node:http2';
import { type AddressInfo, connect, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { GrpcCode } from '@muster/contract';
import { encodeFramed, METHODS, NO_HEADER } from '@muster/etcd';
import type { ClientConnection } from '@muster/http2';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import type { EtcdConnectOptions } from '../options.ts';
import { connectEtcd } from '../remote-etcd.ts';
import { dial } from './dial.ts';
import { parseEndpoint } from './endpoint.ts';

const BOUNDED = { timeout: 30_000 };
const PUT = { key: Uint8Array.of(1) };
const DONE = encodeFramed(METHODS.put.response, { header: NO_HEADER, revision: 1 });

type Answer = (stream: ServerHttp2Stream, call: number) => void;

function reply(stream: ServerHttp2Stream, body: Buffer = DONE): void {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.end(body);
}

async function serve(t: TestContext, answer: Answer, options: ServerOptions = {}) {
  const seen = { calls: 0, sessions: [] as ServerHttp2Session[] };
  const server = createServer(options);
  server.on('session', (session) => seen.sessions.push(session));
  server.on('stream', (stream: ServerHttp2Stream) =>
    answer(stream.on('error', () => {}).resume(), ++seen.calls),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    server.close();
    for (const session of seen.sessions) session.destroy();
  });
  return { seen, port: (server.address() as AddressInfo).port };
}

function connectTo(t: TestContext, endpoint: string, options: Partial<EtcdConnectOptions> = {}) {
  const remote = connectEtcd({ endpoints: [endpoint], ...options });
  t.after(() => remote.close());
  return remote.api;
}

test('a write that the server has refused unread is sent again', BOUNDED, async (t) => {
  const { seen, port } = await serve(t, (stream, call) =>
    call === 1 ? stream.close(constants.NGHTTP2_REFUSED_STREAM) : reply(stream),
  );
  await connectTo(t, `127.0.0.1:${port}`).put(PUT);
  assert.equal(seen.calls, 2);
});

const BROKEN: Readonly<Record<string, readonly [answer: Answer, code: number]>> = {
  'a lost connection': [(stream) => stream.session?.destroy(), GrpcCode.UNAVAILABLE],
  'a reset': [(stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR), GrpcCode.UNAVAILABLE],
  'a response without a status': [(stream) => stream.end(DONE), GrpcCode.UNAVAILABLE],
  'a response without a message': [(stream) => reply(stream, Buffer.alloc(0)), GrpcCode.UNAVAILABLE],
  'half a message': [(stream) => reply(stream, DONE.subarray(0, 3)), GrpcCode.UNAVAILABLE],
  'two messages': [(stream) => reply(stream, Buffer.concat([DONE, DONE])), GrpcCode.UNIMPLEMENTED],
  'a compressed message': [(stream) => reply(stream, Buffer.of(1, 0, 0, 0, 0)), GrpcCode.INTERNAL],
  "a proxy's 503": [(stream) => stream.respond({ ':status': 503 }), GrpcCode.UNAVAILABLE],
  "a proxy's 404": [(stream) => stream.respond({ ':status': 404 }), GrpcCode.UNIMPLEMENTED],
  silence: [() => {}, GrpcCode.DEADLINE_EXCEEDED],
};

for (const [name, [answer, code]] of Object.entries(BROKEN)) {
  test(`a write fails at ${name}, and is not sent again`, BOUNDED, async (t) => {
    const { seen, port } = await serve(t, (stream, call) =>
      call === 2 ? answer(stream, call) : reply(stream),
    );
    const api = connectTo(t, `127.0.0.1:${port}`);
    await api.put(PUT);

    const error = await api.put(PUT, name === 'silence' ? { timeoutMs: 200 } : {}).catch((thrown) => thrown);
    assert.equal(error.row?.grpc, code);
    await api.put(PUT);
    assert.equal(seen.calls, 3);
  });
}

test(
  'after GOAWAY the open call ends on its connection, and the next one gets a new connection',
  BOUNDED,
  async (t) => {
    const first = Promise.withResolvers<ServerHttp2Stream>();
    const { seen, port } = await serve(t, (stream, call) =>
      call === 1 ? first.resolve(stream) : reply(stream),
    );
    const api = connectTo(t, `127.0.0.1:${port}`);
    const open = api.put(PUT);
    const stream = await first.promise;

    stream.session?.goaway();
    await api.put(PUT);
    reply(stream);
    await open;
    assert.deepEqual([seen.calls, seen.sessions.length], [2, 2]);
  },
);

test("calls beyond the server's limit of streams wait for one", BOUNDED, async (t) => {
  const settings = { maxConcurrentStreams: 2 };
  const { seen, port } = await serve(t, (stream) => reply(stream), {
    settings,
    maxSessionRejectedStreams: 1,
  });
  const api = connectTo(t, `127.0.0.1:${port}`);
  await Promise.all(Array.from({ length: 50 }, () => api.put(PUT)));
  assert.deepEqual([seen.calls, seen.sessions.length], [50, 1]);
});

test('one connection carries hundreds of open calls, and outlasts their cancellation', BOUNDED, async (t) => {
  const count = 300;
  const allOpen = Promise.withResolvers<void>();
  const { seen, port } = await serve(t, (stream, call) => {
    if (call === count) allOpen.resolve();
    if (call > count) reply(stream);
  });
  const api = connectTo(t, `127.0.0.1:${port}`);
  const stops = Array.from({ length: count }, () => new AbortController());
  const calls = stops.map(({ signal }) => assert.rejects(api.put(PUT, { signal }), { code: 'CANCELED' }));
  await allOpen.promise;

  for (const stop of stops) stop.abort();
  await Promise.all(calls);
  await api.put(PUT);
  assert.equal(seen.sessions.length, 1);
});

test('a token that is too long fails only its own call', BOUNDED, async (t) => {
  const { seen, port } = await serve(t, (stream) => reply(stream));
  const api = connectTo(t, `127.0.0.1:${port}`);
  await assert.rejects(api.put(PUT, { token: 'a'.repeat(70_000) }), { code: 'BAD_REQUEST' });
  await api.put(PUT);
  assert.deepEqual([seen.calls, seen.sessions.length], [1, 1]);
});

test('a call over a Unix socket fails when its pings are no longer answered', BOUNDED, async (t) => {
  const { port } = await serve(t, (stream) => reply(stream));
  let freeze = () => {};
  const relay = createTcpServer((client) => {
    const server = connect(port, '127.0.0.1');
    client.pipe(server).pipe(client);
    freeze = () => void client.unpipe(server);
    for (const socket of [client, server]) t.after(() => socket.on('error', () => {}).destroy());
  });
  const path = join(temporaryDirectory('link'), 'etcd.sock');
  await once(relay.listen(path), 'listening');
  t.after(() => relay.close());
  const api = connectTo(t, `unix:${path}`, { keepaliveTimeMs: 50, keepaliveTimeoutMs: 500 });
  await api.put(PUT);

  freeze();
  await assert.rejects(api.put(PUT), { message: 'Connection dropped' });
});

test('an address that accepts connections but is silent does not hide the next one', BOUNDED, async (t) => {
  const { port } = await serve(t, (stream) => reply(stream));
  const frozen = createTcpServer((socket) => socket.on('error', () => {}).resume());
  const listening = await once(frozen.listen(port, '127.0.0.2'), 'listening').catch(() => undefined);
  if (!listening) return t.skip('this system has only one loopback address');
  t.after(() => frozen.close());

  const endpoint = parseEndpoint(`members:${port}`);
  const dialing = { endpoint, addresses: ['127.0.0.2', '127.0.0.1'], tls: undefined, signal: t.signal };
  const connection = await new Promise<ClientConnection | string>((resolve) => dial(dialing, resolve));
  assert.ok(typeof connection !== 'string', String(connection));
  assert.equal(connection.socket.remoteAddress, '127.0.0.1');
  connection.destroy();
});
