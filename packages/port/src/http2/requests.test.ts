import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { connect as connectHttp2, constants } from 'node:http2';
import { connect } from 'node:net';
import { test } from 'node:test';
import { deferred, utf8 } from '@muster/base';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../../test/support/http2-frames.ts';
import { METHODS } from '../../../etcd/src/methods.ts';
import { encodeFramed } from '../../../etcd/src/protobuf/codec.ts';
import { StoreApi } from '../../../gateway/test/store-api.ts';
import { createConcurrency } from '../../../kv/src/index.ts';
import { GrpcServer } from '../../../wire/src/index.ts';
import { ClientPort, type HttpHandler } from '../client-port.ts';
import { NodeClock } from '../node-clock.ts';
import { Places } from '../places.ts';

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
      places: new Places(20),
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
    while (grpc.calls > 0 || port.connections > 0) await new Promise((resolve) => setImmediate(resolve));
    assert.equal(api.hub.stats().watchers, 0);
    await port.close(0);
  }
});

test('a response is marked as destroyed once the client has cancelled its request', async (t) => {
  const arrived = deferred<ServerResponse>();
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: { ...hello, request: (_, res) => arrived.resolve(res) },
    limits: LIMITS,
    places: new Places(20),
  });
  const session = connectHttp2(`http://${port.addresses[0]}`);
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  const request = session.request();
  const res = await arrived.promise;
  assert.ok(!res.destroyed);
  request.close(constants.NGHTTP2_CANCEL);
  await once(res, 'close');
  assert.equal(res.destroyed, true);
});

test('the limit on header bytes applies as it does under HTTP/1.1', async (t) => {
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: hello,
    limits: LIMITS,
    places: new Places(1),
  });
  const session = connectHttp2(`http://${port.addresses[0]}`);
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  const statusOf = async (headers: Record<string, string>) =>
    (await once(session.request(headers), 'response'))[0][':status'];
  const half = 'x'.repeat(LIMITS.headerBytes / 2);
  assert.equal(await statusOf({ ':path': `/${half}`, note: half }), 431);
  assert.equal(await statusOf({ note: half }), 200);
});
