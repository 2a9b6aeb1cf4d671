/** undici's options have the same effect over HTTP/2 as in undici's own pool of HTTP/1.1. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { Duplex, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { type Dispatcher, fetch, Pool } from 'undici/index.js';
import { deductFromGrpcTimeout } from './headers.ts';
import { Http2Pool } from './http2-pool.ts';
import { ReplayableBody } from './replayable-body.ts';

const PREFACE_BYTES = 24;
const FRAME_HEAD_BYTES = 9;

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function echo(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
  const { url, headers } = request;
  const body = await text(request).catch(() => '');
  if (url === '/no-head') return;
  if (url === '/no-end') return void response.write('a');
  if (url === '/large') return void response.end(Buffer.alloc(2 ** 20));

  const seen = JSON.stringify([url, headers['content-length'], headers['content-type'], body]);
  response.end(seen.replaceAll(/formdata-undici-\d+/g, 'boundary'));
}

describe('a request of undici', { concurrency: true }, () => {
  const servers = [http.createServer(echo), http2.createServer(echo as never)] as const;
  let pools: [origin: string, Dispatcher][] = [];
  before(async () => {
    const [first, second] = [await listen(servers[0]), await listen(servers[1])];
    pools = [
      [first, new Pool(first)],
      [second, new Http2Pool(second, undefined)],
    ];
  });
  after(async () => {
    for (const [, pool] of pools) await pool.close();
    for (const server of servers) server.close();
  });

  const form = new FormData();
  form.append('a', new Blob(['b']), 'c.txt');
  const CASES: Record<string, [options: object, expected: RegExp]> = {
    'a query': [{ method: 'DELETE', query: { id: [4, 2], to: 'a b' } }, /^\["\/\?id=4&id=2&to=a%20b",null/],
    'two queries': [{ path: '/?a', query: { b: 1 } }, /^failed/],
    'no body': [{}, /^\["\/","0"/],
    'a string': [{ body: 'ü' }, /"2",null,"ü"/],
    'an ArrayBuffer': [{ body: new TextEncoder().encode('abc').buffer }, /"3",null,"abc"/],
    'a view of wide numbers': [{ body: new Uint16Array([0, 0x6161]).subarray(1) }, /"2",null,"aa"/],
    'a Blob': [{ body: new Blob(['abc'], { type: 'text/csv' }) }, /"3","text\/csv","abc"/],
    "Node's FormData": [{ body: form }, /"\d+","multipart.*filename=\\"c.txt/],
    'an object as its body': [{ body: {} }, /^failed/],
    'a wrong length': [{ body: 'abc', headers: ['content-length', '2'] }, /^failed/],
    headersTimeout: [{ path: '/no-head', headersTimeout: 50 }, /^failed.*Headers Timeout/],
    bodyTimeout: [{ path: '/no-end', bodyTimeout: 50 }, /^failed.*Body Timeout/],
  };
  for (const [name, [given, expected]] of Object.entries(CASES))
    test(`with ${name} has one outcome in both versions`, async () => {
      const body = new ReplayableBody((given as Dispatcher.RequestOptions).body).forAttempt() ?? null;
      const send = ([origin, pool]: [string, Dispatcher]) =>
        pool
          .request({ origin, method: 'POST', path: '/', headers: [], ...given, body })
          .then((response) => response.body.text())
          .catch((error) => `failed: ${error.message}`);

      const outcomes = await Promise.all(pools.map(send));
      for (const outcome of outcomes) assert.match(outcome, expected);
      if (!outcomes[0]?.startsWith('failed')) assert.equal(outcomes[1], outcomes[0]);
    });

  test('does not time out over HTTP/2 while its own reader is slow', async () => {
    const [origin, pool] = pools[1] as [string, Dispatcher];
    const { body } = await pool.request({
      origin,
      method: 'GET',
      path: '/large',
      headers: [],
      bodyTimeout: 1000,
    });
    await pause(1200);
    assert.equal((await body.arrayBuffer()).byteLength, 2 ** 20);
  });
});

/** Lists the DATA frames in all that a client has sent, as their length and whether they end the stream. */
function listData(bytes: Buffer): [length: number, isLast: boolean][] {
  const frames: [number, boolean][] = [];
  for (let at = PREFACE_BYTES; at < bytes.length; at += FRAME_HEAD_BYTES + bytes.readUIntBE(at, 3))
    if (bytes[at + 3] === 0) frames.push([bytes.readUIntBE(at, 3), bytes[at + 4] === 1]);
  return frames;
}

test('a small body leaves as one frame that ends its stream, as Tomcat demands', async (t) => {
  const server = http2.createServer(echo as never);
  const received: Buffer[] = [];
  const sockets = new Set<Socket>();
  const tap = createServer((socket) => {
    const inner = new Duplex({ read() {}, write: (chunk, _, done) => socket.write(chunk, done) });
    sockets.add(socket.on('data', (chunk: Buffer) => received.push(chunk) && inner.push(chunk)));
    server.emit('connection', inner);
  });
  const origin = await listen(tap);
  const pool = new Http2Pool(origin, undefined);
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    tap.close();
  });
  const dispatcher = pool.compose(
    (dispatch) => (options, handler) =>
      dispatch({ ...options, headers: Object.entries(options.headers ?? {}).flat() }, handler),
  );

  await (await fetch(origin, { method: 'POST', body: '{}', dispatcher })).text();
  const body = Readable.from(['{', '"a":1', '}']);
  await (await pool.request({ origin, method: 'POST', path: '/', headers: [], body })).body.text();

  assert.deepEqual(listData(Buffer.concat(received)), [
    [2, true],
    [7, true],
  ]);
});

test('a grpc-timeout keeps to eight digits and stays positive', () => {
  const left = ['5S', '1m', '99999999H', '300S', 'soon'].map((value) => deductFromGrpcTimeout(value, 1000));
  assert.deepEqual(left, ['4000000u', '1n', '99999998H', '299000m', 'soon']);
});
