import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ClientHttp2Session, connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { utf8 } from '@muster/base';
import { NodeClock } from '@muster/process';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../../test/support/http2-frames.ts';
import { until } from '../../../../test/support/until.ts';
import { GrpcServer } from '../../../etcd/src/grpc-server/index.ts';
import { encodeFramed } from '../../../etcd/src/protobuf/codec.ts';
import { METHODS } from '../../../etcd/src/rpc/methods.ts';
import { createConcurrency } from '../../../kv/src/index.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ClientPort, type HttpHandler } from '../client-port.ts';
import { ConnectionLimiter } from '../connections/connection-limiter.ts';

const TYPE = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goaway: 7 } as const;
const FLAG = { endStream: 1, ack: 1, endHeaders: 4 } as const;
const LIMITS = { headerBytes: 8192, headersTimeoutMs: 2000 };

const { watch } = METHODS;
const create = encodeFramed(watch.request, {
  type: 'create',
  watch: { key: utf8('a') },
  watchId: 0n,
  fragment: false,
});
const PLAIN = [
  [':scheme', 'http'],
  [':authority', 'x'],
  [':path', '/'],
] as const;
const GRPC = [
  [':scheme', 'http'],
  [':authority', 'x'],
  [':path', watch.path],
  ['content-type', 'application/grpc'],
] as const;

/** Requests, each with what follows its headers. */
const REQUESTS = [
  {
    fields: [
      [':method', 'CONNECT'],
      [':authority', 'x'],
    ],
    body: undefined,
  },
  { fields: [[':method', 'GET'], ...PLAIN], body: undefined },
  { fields: [[':method', 'POST'], ...PLAIN, ['expect', '100-continue']], body: Buffer.from('x') },
  { fields: [[':method', 'POST'], ...GRPC], body: create },
] as const;

const resetWith = (code: number): Buffer => http2Frame(TYPE.reset, 0, 1, Buffer.from([0, 0, 0, code]));

/** How a client gives up what it has only just asked for. */
const ENDS = {
  'a reset without an error': resetWith(constants.NGHTTP2_NO_ERROR),
  'a cancellation': resetWith(constants.NGHTTP2_CANCEL),
  // gRPC for Go closes a connection so. Naming a stream of its own is an error, and costs the whole connection.
  'a goodbye that names its own stream': http2Frame(TYPE.goaway, 0, 0, Buffer.from([0, 0, 0, 1, 0, 0, 0, 0])),
} as const;

const hello: HttpHandler = {
  request: (_, res) => void res.end('hello'),
  shouldUpgrade: (req) => /websocket/i.test(req.headers.upgrade ?? ''),
  upgrade: (_, socket) => void socket.destroy(),
};

test('requests that are given up in the same piece end nothing but themselves, and leave nothing', async () => {
  for (const http of [undefined, hello]) {
    const api = new StoreApi(new NodeClock());
    const grpc = new GrpcServer({ api, concurrency: createConcurrency(api), clock: new NodeClock() });
    const port = await ClientPort.open({
      urls: ['http://127.0.0.1:0'],
      http,
      grpc,
      tls: undefined,
      limits: LIMITS,
      connectionLimiter: new ConnectionLimiter(20),
    });
    for (const { fields, body } of REQUESTS) {
      for (const end of Object.values(ENDS)) {
        const socket = connect(Number(port.addresses[0]?.split(':')[1]), '127.0.0.1');
        const flags = FLAG.endHeaders | (body === undefined ? FLAG.endStream : 0);
        const frames = [http2Frame(TYPE.headers, flags, 1, http2Fields(fields))];
        if (body !== undefined) frames.push(http2Frame(TYPE.data, 0, 1, body));
        const settings = [http2Frame(TYPE.settings, 0), http2Frame(TYPE.settings, FLAG.ack)];
        // The answer to a ping comes behind everything that is done for the request at once.
        const ping = http2Frame(TYPE.ping, 0, 0, Buffer.from('12345678'));
        socket.write(Buffer.concat([HTTP2_PREFACE, ...settings, ...frames, end, ping]));
        let heard = '';
        for await (const bytes of socket.setEncoding('latin1')) {
          heard += bytes;
          if (heard.includes('12345678')) break;
        }
      }
    }
    await until(() => grpc.calls === 0 && port.connections === 0);
    assert.equal(api.hub.stats().watchers, 0);
    await port.close(0);
  }
});

/** Opens a port with this listener, and Node's client. */
async function serving(t: TestContext, request: HttpHandler['request']): Promise<ClientHttp2Session> {
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: { ...hello, request },
    limits: LIMITS,
    connectionLimiter: new ConnectionLimiter(1),
  });
  // Node's client resets its own streams while more than this many megabytes are unsent.
  const session = connectHttp2(`http://${port.addresses[0]}`, { maxSessionMemory: 100 });
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  return session;
}

test('request, response and socket are destroyed once the client has cancelled', async (t) => {
  const arrived = Promise.withResolvers<readonly [IncomingMessage, ServerResponse]>();
  const session = await serving(t, (req, res) => arrived.resolve([req, res]));
  const request = session.request({ ':method': 'POST' }).on('error', () => {});
  const [req, res] = await arrived.promise;
  assert.ok(!res.destroyed);
  const closed = [once(res, 'close'), once(req, 'close')];
  request.destroy();
  await Promise.all(closed);
  assert.deepEqual([res.destroyed, res.writableFinished, req.socket.destroyed], [true, false, true]);
});

test('the limit on header bytes applies as it does under HTTP/1.1', async (t) => {
  const session = await serving(t, hello.request);
  const statusOf = async (headers: Record<string, string>) =>
    (await once(session.request(headers), 'response'))[0][':status'];
  const half = 'x'.repeat(LIMITS.headerBytes / 2);
  assert.equal(await statusOf({ ':path': `/${half}`, note: half }), 431);
  assert.equal(await statusOf({ note: half }), 200);
});

test('a body larger than every window is echoed whole, with backpressure in both directions', async (t) => {
  const session = await serving(t, (req, res) => void req.pipe(res));
  const body = randomBytes(20_000_000);
  const request = session.request({ ':method': 'POST' }).end(body);
  assert.ok((await buffer(request)).equals(body));
});

test('HEAD, 204 and 304 have no body, and forbidden headers are dropped', async (t) => {
  const session = await serving(t, (req, res) => {
    res.setHeader('Vary', ['Origin', 'Accept']);
    res.writeHead(Number(req.url?.slice(1)), { Connection: 'close', ETag: '"1"' }).end('hello');
  });
  const cases = [
    ['HEAD', 200, ''],
    ['GET', 204, ''],
    ['GET', 304, ''],
    ['GET', 200, 'hello'],
  ] as const;
  for (const [method, status, body] of cases) {
    const request = session.request({ ':method': method, ':path': `/${status}` });
    const [{ ':status': seen, etag, vary, date }] = await once(request, 'response');
    assert.deepEqual([seen, etag, vary, await text(request)], [status, '"1"', 'Origin, Accept', body]);
    assert.ok(Date.parse(date) > 0);
  }
});

test('a request that is never ended gets its response, and then a reset without an error', async (t) => {
  const session = await serving(t, hello.request);
  const request = session.request({ ':method': 'POST', expect: '100-continue' });
  const closed = once(request, 'close');
  await once(request, 'continue');
  assert.equal(String((await once(request, 'data'))[0]), 'hello');
  await closed;
  assert.equal(request.rstCode, constants.NGHTTP2_NO_ERROR);
});

test('a response that is destroyed halfway is an error for its client alone', async (t) => {
  const session = await serving(t, (req, res) => {
    if (req.url === '/whole') res.end('hello');
    else res.write('hel', () => req.socket.destroy());
  });
  await assert.rejects(text(session.request()), /INTERNAL_ERROR/);
  assert.equal(await text(session.request({ ':path': '/whole' })), 'hello');
});

test('a method that HTTP/1.1 would refuse does not reach the listener', async (t) => {
  const session = await serving(t, hello.request);
  const statuses = ['BREW', 'get', 'PATCH'].map(async (method) => {
    const [headers] = await once(session.request({ ':method': method }).end().resume(), 'response');
    return headers[':status'];
  });
  assert.deepEqual(await Promise.all(statuses), [405, 405, 200]);
});
