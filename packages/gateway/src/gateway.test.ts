import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { afterEach, test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { EtcdCallOptions, RangeRequest } from '@muster/kv';
import { WebSocket } from 'ws';
import { RealClock } from '../../../test/support/real-clock.ts';
import { until } from '../../../test/support/until.ts';
import { ClientPort, ConnectionLimiter } from '../../http-server/src/index.ts';
import { StoreApi } from '../../kv/test/store-api.ts';
import { ask, startServer, type TestServer, testGateway } from '../test/gateway-harness.ts';
import { OriginPolicy } from './http/origin-policy.ts';
import { gatewayLimits } from './limits/gateway-limits.ts';
import type { RatePolicy } from './rate/rate-policy.ts';

let server: TestServer | undefined;

afterEach(async () => {
  await server?.stop();
  server = undefined;
});

const SMALL = gatewayLimits({ bodyBytes: 4000, valueBytes: 2000, keyBytes: 1000 });

/** Headers that may differ between two equal requests. */
const TRANSPORT = new Set(['date', 'connection', 'keep-alive', 'transfer-encoding', 'content-length']);

function headersOf(headers: Iterable<readonly [string, unknown]>): Record<string, unknown> {
  return Object.fromEntries([...headers].filter(([name]) => !TRANSPORT.has(name)));
}

test('each kind of request gets its status, and the same response when its path has dot segments', async () => {
  server = await startServer({
    limits: SMALL,
    originPolicy: new OriginPolicy({ origins: ['https://a.example'] }),
  });
  const origin = { Origin: 'https://a.example' };
  await ask(server.port, '/v3/kv/put', { body: '{"key":"YQ==","value":"YQ=="}' });
  await ask(server.port, '/v3/lease/grant', { body: '{"ID":7,"TTL":60}' });
  const requests: readonly (readonly [
    status: number,
    method: string,
    path: string,
    body?: string | undefined,
    headers?: Record<string, string>,
  ])[] = [
    [200, 'POST', '/v3/kv/put', '{"key":"YQ==","value":"YQ==","prev_kv":true}'],
    [200, 'POST', '/v3/kv/range', '{"key":"YQ=="}'],
    [200, 'POST', '/v3/kv/range?a=b', '{"key":"YQ=="}', origin],
    [200, 'POST', '/v3beta/kv/%72ange', '{"key":"YQ=="}'],
    [400, 'POST', '/v3/kv/range', ''],
    [400, 'POST', '/v3/kv/range', '{x'],
    [413, 'POST', '/v3/kv/range', `{"key":"${'A'.repeat(5000)}"}`],
    [400, 'POST', '/v3/kv/range', '{"key":"YQ=="}', { 'Grpc-Timeout': '1x' }],
    [
      200,
      'POST',
      '/v3/kv/txn',
      '{"success":[{"request_put":{"key":"YQ=="}},{"request_range":{"key":"YQ=="}}]}',
    ],
    [501, 'GET', '/v3/kv/range'],
    [501, 'DELETE', '/v3/kv/range'],
    [200, 'OPTIONS', '/v3/kv/range', undefined, origin],
    [403, 'OPTIONS', '/v3/kv/range', undefined, { Origin: 'https://b.example' }],
    [404, 'POST', '/v3/nothing', '{}'],
    [404, 'POST', '/v3/', '{}'],
    [307, 'GET', '/v3'],
    [307, 'POST', '/v3beta', '{}', origin],
    [501, 'POST', '/v3/auth/enable', '{}'],
    [400, 'POST', '/v3/lease/grant', '{"ID":7,"TTL":60}'],
    [200, 'POST', '/v3/lease/keepalive', '{"ID":7}{"ID":8}', origin],
    [200, 'POST', '/v3/lease/keepalive', ''],
    [400, 'POST', '/v3/lease/keepalive', '{x'],
    [400, 'POST', '/v3/lease/keepalive', '{"ID":7}', { 'Grpc-Timeout': 'x' }],
    [400, 'POST', '/v3/watch', '{x'],
    [200, 'POST', '/v3/cluster/member/list', ''],
    [200, 'POST', '/v3/maintenance/status', 'null'],
    [404, 'GET', '/nope'],
    [200, 'GET', '/version', undefined, origin],
  ];
  for (const [status, method, path, body, headers = {}] of requests) {
    const what = `${method} ${path} ${body?.slice(0, 100)}`;
    const request = { method, headers, ...(body === undefined ? {} : { body }) };
    const plain = await ask(server.port, path, request);
    const dotted = await ask(server.port, `/x/..${path}`, request);
    assert.deepEqual([plain.status, dotted.status], [status, status], what);
    const revision = /"(mod_|)revision":"\d+"|"version":"\d+"/g;
    assert.equal(dotted.text.replace(revision, ''), plain.text.replace(revision, ''), what);
    assert.deepEqual(
      headersOf(Object.entries(dotted.headers)),
      headersOf(Object.entries(plain.headers)),
      what,
    );
  }
  assert.deepEqual(server.errors, []);
});

test('a path with dot segments counts against the rate limit', async () => {
  const rate = { take: () => ({ ok: false, resetMs: 1000 }), close() {} };
  server = await startServer({ rate: rate as unknown as RatePolicy });
  for (const path of ['/v3/kv/range', '/./v3/kv/range', '/x/%2e%2e/v3/kv/range']) {
    assert.equal((await ask(server.port, path, { body: '{"key":"YQ=="}' })).status, 429, path);
  }
});

test('a watch over fetch: lines as they come, and an end when its reader goes', async () => {
  server = await startServer();
  const { gateway, port } = server;
  const post = (path: string, body: string) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', body });
  const response = await post('/v3/watch', '{"create_request":{"key":"YQ=="}}');
  assert.equal(response.status, 200);
  const reader = (response.body as ReadableStream<Uint8Array>).getReader();
  const line = async () =>
    JSON.parse(Buffer.from((await reader.read()).value as Uint8Array).toString()).result;
  assert.equal((await line()).created, true);
  await post('/v3/kv/put', '{"key":"YQ==","value":"YQ=="}');
  assert.equal((await line()).events[0].kv.value, 'YQ==');
  await reader.cancel();
  await gateway.drain();
});

test('all requests on one HTTP/2 connection are scheduled as one client', async () => {
  const connections = new Set<unknown>();
  class Api extends StoreApi {
    override range(request: RangeRequest, options?: EtcdCallOptions): ReturnType<StoreApi['range']> {
      connections.add(options?.caller?.connection);
      return super.range(request);
    }
  }
  const { gateway } = testGateway({ api: new Api(new RealClock()) });
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: { request: gateway.listener, upgrade: gateway.upgrade, shouldUpgrade: () => false },
    connectionLimiter: new ConnectionLimiter(1),
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
  });
  const session = connectHttp2(`http://${port.addresses[0]}`);
  for (const path of ['/v3/kv/range', '/v3/kv/range', '/v1/kv/a', '/v1/kv/a']) {
    const isEtcd = path.startsWith('/v3');
    const stream = session.request({ ':path': path, ':method': isEtcd ? 'POST' : 'GET' });
    stream.resume().end(isEtcd ? '{"key":"YQ=="}' : undefined);
    await once(stream, 'end');
  }
  assert.equal(connections.size, 1);
  assert.ok(!connections.has(undefined));
  session.destroy();
  port.destroy();
  await gateway.drain();
});

test('health checks do not queue with the snapshots of watches', async () => {
  const connections = new Set<unknown>();
  class Api extends StoreApi {
    override range(request: RangeRequest, options?: EtcdCallOptions): ReturnType<StoreApi['range']> {
      connections.add(options?.caller?.connection);
      return super.range(request);
    }
  }
  const { gateway } = testGateway({ api: new Api(new RealClock()) });
  for (const path of ['/health', '/livez', '/readyz']) await gateway.app.request(`http://x${path}`);
  assert.equal(connections.size, 1);
  assert.ok(!connections.has(undefined));
  await gateway.drain();
});

test('what the store behind does not do is said so', async () => {
  server = await startServer();
  const paths = ['/v3/auth/authenticate', '/v3/auth/role/grant', '/v3beta/cluster/member/add'];
  for (const path of [...paths, '/v3/maintenance/defragment', '/v3/maintenance/downgrade']) {
    const { status, json } = await ask(server.port, path, { body: '{}' });
    assert.deepEqual(
      [status, json],
      [501, { error: 'not implemented', message: 'not implemented', code: 12 }],
    );
  }
  const { status, json } = await ask(server.port, '/v3/maintenance/snapshot', { body: '{}' });
  assert.equal(status, 501);
  assert.equal((json as { error: { grpc_code: number } }).error.grpc_code, 12);
});

test('bodies are limited whether their length is announced or not', async () => {
  server = await startServer({ limits: SMALL });
  const body = `{"key":"YQ==","value":"${'A'.repeat(5000)}"}`;
  const announced = await ask(server.port, '/v3/kv/put', { body });
  const chunked = await ask(server.port, '/v3/kv/put', { body, headers: { 'Transfer-Encoding': 'chunked' } });
  for (const answer of [announced, chunked]) {
    assert.equal(answer.status, 413);
    assert.match(
      answer.text,
      /"message":"grpc: received message larger than max \(\d+ vs. 4000\)","code":8}$/,
    );
  }
  const rest = await ask(server.port, '/v1/kv/a', { method: 'PUT', body: 'x'.repeat(5000) });
  assert.equal(rest.status, 413);
  assert.equal(rest.headers['content-type'], 'application/problem+json');
});

test('doubled slashes of a path are taken out by a redirect that keeps the body', async () => {
  server = await startServer();
  const range = await ask(server.port, '//v3/kv//range?a=b', { body: '{"key":"YQ=="}' });
  assert.deepEqual([range.status, range.headers.location], [307, '/v3/kv/range?a=b']);
  const health = await ask(server.port, '//health', { method: 'GET' });
  assert.deepEqual([health.status, health.headers.location], [307, '/health']);
  const key = await ask(server.port, '/v1/kv/a//b', { method: 'PUT', body: 'x' });
  assert.equal(key.status, 201, 'a key may have them');
});

test('a path that parsing would turn into another is refused with a reason', async () => {
  server = await startServer();
  for (const path of ['kv/a\\c', 'kv/a#b', 'kv?key=a#b', 'kv/a/../b', 'kv/a/%2E%2e/b', 'kv/a/.?ttl=5']) {
    const { status, text } = await ask(server.port, `/v1/${path}`, { method: 'PUT', body: 'x' });
    assert.equal(status, 400, path);
    assert.match(JSON.parse(text).detail, /%5C|%23|\?key=/, path);
  }
  for (const path of ['services/../instances/a', 'services/a/instances/%2e']) {
    const { status, text } = await ask(server.port, `/v1/${path}`, { method: 'PUT', body: 'x' });
    assert.equal(status, 400, path);
    assert.match(JSON.parse(text).detail, /begin with a letter or a digit/, path);
  }
  for (const path of ['kv/a%5Cc%23', 'kv/.../..a', 'kv?key=a/../b\\c'])
    assert.equal((await ask(server.port, `/v1/${path}`, { method: 'PUT', body: 'x' })).status, 201, path);
});

test('headers are limited', async () => {
  server = await startServer({ limits: gatewayLimits({ headerBytes: 2000 }) });
  const { status } = await ask(server.port, '/v3/kv/range', { headers: { 'x-long': 'a'.repeat(4000) } });
  assert.equal(status, 431);
});

test('hosts that are not on the list are refused everywhere', async () => {
  server = await startServer({ originPolicy: new OriginPolicy({ hosts: ['muster.example', '::1'] }) });
  const get = (path: string, host: string, method = 'GET') =>
    ask((server as TestServer).port, path, { method, headers: { Host: host } });
  for (const path of ['/v3/kv/range', '/version', '/v1/kv/a', '/nope']) {
    const { status, text, headers } = await get(path, 'evil.example:2379');
    assert.equal(status, 421, path);
    assert.match(text, /"evil\.example:2379"/);
    assert.equal(headers['content-type'], 'text/plain; charset=utf-8');
  }
  assert.equal((await get('/v3/kv/range', 'evil.example', 'POST')).status, 421);
  assert.equal((await get('/version', 'MUSTER.example:2379')).status, 200);
  assert.equal((await get('/version', '[::1]:2379')).status, 200);
});

test("etcd's JSON can be switched off, on every way to it", async () => {
  server = await startServer({ etcdJson: false });
  for (const path of ['/v3/kv/range', '/v3beta/kv/put', '/v3']) {
    assert.equal((await ask(server.port, path, { body: '{}' })).status, 404, path);
    assert.equal((await ask(server.port, `/.${path}`, { body: '{}' })).status, 404, path);
  }
  const ws = new WebSocket(`ws://127.0.0.1:${server.port}/v3/watch`);
  await assert.rejects(once(ws, 'open'), /404/);
  assert.equal((await ask(server.port, '/version', { method: 'GET' })).status, 200);
  assert.equal((await ask(server.port, '/v1/kv/a', { method: 'GET' })).status, 404);
});

test('no page of a foreign site gets in, by whatever way, unless it is listed', async () => {
  const refused = { origin: 'https://evil.example' };
  server = await startServer({ originPolicy: new OriginPolicy({ origins: ['https://a.example'] }) });
  const { port } = server;
  const ask = (method: string, path: string, headers: Record<string, string>) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method, headers });
  for (const [method, path] of [
    ['POST', '/v3/kv/put'],
    ['POST', '/v3/lease/keepalive'],
    ['POST', '/v3beta/kv/range'],
    ['POST', '/etcdserverpb.KV/Put'],
    ['OPTIONS', '/v3/kv/put'],
    ['OPTIONS', '/v1/kv/a'],
    ['POST', '/v1/batch'],
    ['GET', '/v1/kv/a'],
    ['GET', '/v1/watch?prefix=a'],
    ['GET', '/metrics'],
    ['GET', '/health'],
    ['GET', '/'],
    ['GET', '/nope'],
  ] as const) {
    const response = await ask(method, path, refused);
    assert.equal(response.status, 403, path);
    assert.equal(response.headers.get('access-control-allow-origin'), null, path);
    assert.match(await response.text(), /"https:\/\/evil\.example".*--cors=https:\/\/evil\.example/, path);
    const welcome = await ask(method, path, { ...refused, origin: 'https://a.example' });
    assert.notEqual(welcome.status, 403, path);
    assert.equal(welcome.headers.get('access-control-allow-origin'), 'https://a.example', path);
    await welcome.body?.cancel();
  }
});

test("etcd's CORS: every answer says so where every page may call", async () => {
  const { gateway } = testGateway({ originPolicy: new OriginPolicy({ origins: ['*'] }) });
  for (const path of ['/v3/kv/range', '/version', '/nope', '/metrics', '/v1/kv/a']) {
    const response = await gateway.app.request(`http://x${path}`);
    assert.equal(response.headers.get('access-control-allow-origin'), '*', path);
  }
});

test('a page that may call learns all that it needs to', async () => {
  const { gateway } = testGateway({ originPolicy: new OriginPolicy({ origins: ['https://a.example'] }) });
  const from = (path: string, method: string, headers: Record<string, string> = {}) =>
    gateway.app.request(`http://x${path}`, { method, headers: { Origin: 'https://a.example', ...headers } });
  const known = await from('/v1/kv/a', 'GET');
  assert.match(
    known.headers.get('access-control-expose-headers') as string,
    /ETag.*X-Store-Cursor.*X-Request-Id/,
  );
  assert.match(known.headers.get('vary') as string, /Origin/);
  for (const [path, status, method] of [
    ['/v1/kv/a', 204, /PATCH/],
    ['/v3/kv/range', 200, /POST/],
  ] as const) {
    const preflight = await from(path, 'OPTIONS', {
      'Access-Control-Request-Headers': 'authorization,if-match,traceparent,x-timeout',
      'Access-Control-Request-Private-Network': 'true',
    });
    const header = (name: string) => preflight.headers.get(`access-control-allow-${name}`);
    assert.equal(preflight.status, status);
    assert.match(header('methods') as string, method);
    assert.equal(header('headers'), 'authorization,if-match,traceparent,x-timeout');
    assert.equal(header('private-network'), 'true');
  }
});

test('without TLS browsers do not say who embeds an answer: they are told who may', async () => {
  const policy = async (originPolicy: OriginPolicy, headers: Record<string, string>) => {
    const { gateway } = testGateway({ originPolicy });
    const policies = ['/v1/kv/a', '/', '/version'].map(async (path) => {
      const answer = await gateway.app.request(`http://x${path}`, { headers });
      return ['cross-origin-resource-policy', 'x-frame-options'].map((name) => answer.headers.get(name));
    });
    return [...new Set((await Promise.all(policies)).flat())].join();
  };
  const listed = new OriginPolicy({ origins: ['https://a.example'] });
  assert.equal(await policy(listed, {}), 'same-origin,SAMEORIGIN');
  assert.equal(await policy(listed, { Referer: 'https://evil.example/' }), 'same-origin,SAMEORIGIN');
  assert.equal(await policy(listed, { Referer: 'https://a.example/page' }), '');
  assert.equal(await policy(listed, { Origin: 'https://a.example' }), '');
  assert.equal(await policy(new OriginPolicy({ origins: ['*'] }), {}), '');
});

test('every /v1 answer names its request', async () => {
  const { gateway } = testGateway();
  const ids = new Set<string>();
  for (const given of [undefined, 'client-7', 'bad id\u00e9', 'x'.repeat(65)]) {
    const headers: Record<string, string> = given === undefined ? {} : { 'X-Request-Id': given };
    const response = await gateway.app.request('http://x/v1/kv/missing', {
      headers: { Accept: 'application/json', ...headers },
    });
    const id = response.headers.get('x-request-id') as string;
    assert.match(id, given === 'client-7' ? /^client-7$/ : /^[0-9a-f]{16}$/);
    assert.equal(((await response.json()) as { requestId: string }).requestId, id);
    ids.add(id);
  }
  assert.equal(ids.size, 4);
});

test('the web page is served below everything else', async () => {
  const file = { body: Uint8Array.from(Buffer.from('<p>')), contentType: 'text/html; charset=utf-8' };
  const { gateway } = testGateway({ staticFiles: async (path) => (path === '/' ? file : undefined) });
  const page = await gateway.app.request('http://x/');
  assert.deepEqual(
    [page.status, await page.text(), page.headers.get('content-type'), page.headers.get('cache-control')],
    [200, '<p>', 'text/html; charset=utf-8', 'no-cache'],
  );
  const missing = await gateway.app.request('http://x/nope');
  assert.deepEqual([missing.status, await missing.text()], [404, '404 page not found\n']);
});

test('a file that the browser has already is not sent again', async () => {
  const file = { body: Uint8Array.from(Buffer.from('x')), contentType: 'text/javascript', etag: '"a1"' };
  const { gateway } = testGateway({ staticFiles: async () => file });
  const answer = (tags: string) =>
    gateway.app.request('http://x/sdk.js', { headers: { 'If-None-Match': tags } });
  for (const tags of ['"a1"', 'W/"a1"', '"a1-gzip"', '"b2", "a1"']) {
    const { status, headers } = await answer(tags);
    assert.deepEqual([status, headers.get('etag'), headers.get('cache-control')], [304, '"a1"', 'no-cache']);
  }
  const changed = await answer('"b2"');
  assert.deepEqual([changed.status, changed.headers.get('etag'), await changed.text()], [200, '"a1"', 'x']);
});

test('a file is compressed for those who accept that, and caches are told so', async () => {
  const [body, packed] = ['plain', 'packed'].map((text) => Uint8Array.from(Buffer.from(text)));
  assert.ok(body && packed);
  const file = { body, contentType: 'text/css', etag: '"a1"', gzipped: async () => packed };
  const { gateway } = testGateway({ staticFiles: async () => file });
  const answer = async (accepted: string) => {
    const asked = { 'Accept-Encoding': accepted, Origin: 'http://x', 'Sec-Fetch-Site': 'same-origin' };
    const response = await gateway.app.request('http://x/ui/a.css', { headers: asked });
    assert.equal(response.headers.get('vary'), 'Origin, Accept-Encoding');
    return [await response.text(), response.headers.get('content-encoding'), response.headers.get('etag')];
  };
  for (const accepted of ['gzip', 'br, GZIP, zstd', 'gzip;q=0.05', 'br;q=0, gzip; q=1.0'])
    assert.deepEqual(await answer(accepted), ['packed', 'gzip', '"a1-gzip"'], accepted);
  for (const accepted of ['', 'identity', 'br', 'gzip;q=0', 'gzip; q=0.0, br'])
    assert.deepEqual(await answer(accepted), ['plain', null, '"a1"'], accepted);
});

test('a body that does not arrive ends its connection, a watch may take its time', async () => {
  const clock = new ManualClock();
  server = await startServer({ clock, limits: gatewayLimits({ requestTimeoutMs: 1000 }) });
  const started = (path: string) => {
    const socket = connect((server as TestServer).port, '127.0.0.1');
    socket.write(`POST ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: 10\r\n\r\n{`);
    const closed = new Promise<void>((resolve) => socket.on('close', () => resolve()));
    socket.on('error', () => {}).resume();
    return { socket, closed };
  };
  const requests = ['/v3/kv/range', '/v1/kv/a?x', '/v3/watch'].map(started);
  const seen = new Promise<void>((resolve) => {
    let count = 0;
    server?.server.on('request', () => {
      if (++count === requests.length) resolve();
    });
  });
  await seen;
  clock.advance(2000);
  const [range, rest, watch] = requests as [
    ReturnType<typeof started>,
    ReturnType<typeof started>,
    ReturnType<typeof started>,
  ];
  await Promise.all([range.closed, rest.closed]);
  assert.equal(watch.socket.destroyed, false);
  watch.socket.destroy();
});

test('whatever is sent, the server goes on', async () => {
  server = await startServer({ limits: SMALL });
  const seed = process.env.SEED ?? 'gateway fuzz';
  const prng = new Prng(seed);
  const paths = [
    '/v3/kv/range',
    '/v3/kv/txn',
    '/v3/watch',
    '/v3/lease/keepalive',
    '/v3/%',
    '/v3/%ff',
    '/v3?',
    '//',
    '/v1/%',
  ];
  const words = [
    '{',
    '}',
    '[',
    ']',
    '"',
    ':',
    ',',
    'null',
    '1e999',
    '-',
    '"key"',
    '"YQ=="',
    '"success"',
    '\\u12',
    '\u0000',
    '\xff',
    '{"create_request":',
    '{"ID":7}',
  ];
  for (let i = 0; i < 300; i++) {
    const body = Array.from({ length: prng.int(0, 12) }, () => prng.pick(words)).join('');
    const path = prng.pick(paths);
    const length = prng.pick([body.length, body.length + 5, 0, 99_999_999, -1]);
    const socket = connect(server.port, '127.0.0.1');
    socket.on('error', () => {});
    const closed = new Promise<void>((resolve) => socket.on('close', () => resolve()));
    socket.write(
      `${prng.pick(['POST', 'GET', 'PUT', 'BREW'])} ${path} HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n\r\n`,
    );
    socket.write(Buffer.from(body, 'latin1'));
    socket.end();
    await Promise.race([closed, new Promise((resolve) => socket.once('data', resolve))]);
    socket.destroy();
  }
  const { status } = await ask(server.port, '/v3/kv/range', { body: '{"key":"YQ=="}' });
  assert.equal(status, 200, `seed ${seed}`);
  assert.deepEqual(server.errors, [], `seed ${seed}`);
});

test('requests that are legal and rare are answered as by etcd 3.7.4', async () => {
  server = await startServer();
  const { port } = server;
  const body = '{"key":"YQ=="}';
  const post = (target: string) =>
    `POST ${target} HTTP/1.1\r\nHost: x\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const get = (target: string) => `GET ${target} HTTP/1.1\r\nHost: x\r\n\r\n`;
  for (const [request, expected] of [
    ['OPTIONS * HTTP/1.0\r\n\r\n', 200],
    ['OPTIONS * HTTP/1.1\r\nHost: x\r\n\r\n', 200],
    [get('*'), 400],
    [get('http://muster.example:2379/health'), 200],
    [get('HTTPS://muster.example/version?a'), 200],
    [get('http://muster.example/nope'), 404],
    [post('http://muster.example/v3/kv/range'), 200],
    [get('/%68ealth'), 200],
    [post('/v3/%6bv/range'), 200],
    ['GET /health HTTP/1.1\r\nHost:\r\nConnection: close, TE\r\nTE: trailers\r\n\r\n', 200],
    ["GET /health HTTP/1.1\r\nHost: x\r\nX-!#$%&'*+-.^_`|~: \xe9\t\r\nX-Empty:\r\n\r\n", 200],
    ['GET /health HTTP/1.1\r\nHost: x\r\nUpgrade: h2c\r\nConnection: Upgrade\r\n\r\n', 200],
    ['GET /health HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n', 200],
    ['GET /v1/status HTTP/1.1\r\nHost: x\r\nConnection: upgrade\r\n\r\n', 200],
  ] as const) {
    const socket = connect(port, '127.0.0.1');
    socket.write(request, 'latin1');
    const [head] = (await once(socket, 'data')) as [Buffer];
    assert.match(head.toString('latin1'), new RegExp(`^HTTP/1.1 ${expected} `), request);
    socket.destroy();
  }
});

test('a health check over HTTP/1.0 without a host is answered', async () => {
  server = await startServer({ originPolicy: new OriginPolicy({ loopbackOnly: true }) });
  for (const path of ['/health', '/readyz', '/version', '/metrics', '/v1/status']) {
    const socket = connect(server.port, '127.0.0.1');
    socket.write(`GET ${path} HTTP/1.0\r\n\r\n`);
    const [head] = await once(socket, 'data');
    assert.match(String(head), /^HTTP\/1\.1 200 /, path);
    socket.destroy();
  }
});

test('a host that no URL can have is answered like any other, and checked', async () => {
  server = await startServer({ originPolicy: new OriginPolicy({ hosts: ['10.0.0.1'] }) });
  const status = async (host: string) =>
    (await ask((server as TestServer).port, '/version', { method: 'GET', headers: { host } })).status;
  assert.equal(await status('10.0.0.1:99999'), 200);
  assert.equal(await status('10.0.0.1:2379,10.0.0.2:2379'), 421);
  assert.equal(await status('#initially=[10.0.0.1:2379]'), 421);
  await server.stop();
  server = await startServer();
  for (const host of [
    '10.0.0.1:2379,10.0.0.2:2379',
    '#initially=[10.0.0.1:2379]',
    'a%20b',
    'a@b',
    '[::1]:80',
  ])
    assert.equal(await status(host), 200, host);
});

test('requests that come at once are answered over many event-loop iterations, and a health check does not wait for them', async () => {
  const api = new StoreApi(new RealClock());
  const range = api.range.bind(api);
  const perIteration = new Map<number, number>();
  let iteration = 0;
  let counting = true;
  const next = (): void => {
    iteration++;
    if (counting) setImmediate(next).unref();
  };
  next();
  let answered = 0;
  server = await startServer({
    api: Object.assign(api, {
      range: (...args: Parameters<typeof range>) => {
        perIteration.set(iteration, (perIteration.get(iteration) ?? 0) + 1);
        for (const until = performance.now() + 1; performance.now() < until;);
        return range(...args);
      },
    }),
  });
  const { port } = server;
  const sockets = await Promise.all(
    Array.from({ length: 100 }, async () => {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      return socket;
    }),
  );
  // They are accepted one per iteration.
  const connections = () => new Promise((resolve) => server?.server.getConnections((_, n) => resolve(n)));
  await until(async () => (await connections()) === 100);
  const answers = sockets.map(async (socket) => {
    socket.write('GET /v1/kv/a HTTP/1.1\r\nHost: x\r\n\r\n');
    await once(socket, 'data');
    answered++;
    socket.destroy();
  });
  assert.equal((await ask(port, '/version', { method: 'GET' })).status, 200);
  assert.ok(answered < 100, 'the health check waited for all of them');
  await Promise.all(answers);
  counting = false;
  assert.ok(
    Math.max(...perIteration.values()) <= 20,
    `reads in each iteration: ${[...perIteration.values()]}`,
  );
});

test('a fault while a request is routed ends its connection, and not the process', async (t) => {
  const originPolicy = new OriginPolicy();
  const { gateway, errors } = testGateway({ originPolicy });
  const { listener: request, fastPath, upgrade, shouldUpgrade } = gateway;
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: { request, fastPath, upgrade, shouldUpgrade },
    connectionLimiter: new ConnectionLimiter(100),
    limits: gatewayLimits(),
  });
  t.after(() => {
    gateway.close();
    port.destroy();
  });
  const number = Number(port.addresses[0]?.split(':')[1]);
  const check = t.mock.method(originPolicy, 'check', () => assert.fail('a fault'));
  for (const head of [
    'POST /v3/kv/range HTTP/1.1\r\nContent-Length: 0',
    'GET /v3/kv/range HTTP/1.1',
    'GET /v1/watch HTTP/1.1\r\nConnection: upgrade\r\nUpgrade: websocket',
  ]) {
    const socket = connect(number, '127.0.0.1');
    socket.write(`${head}\r\nHost: x\r\n\r\n`);
    await once(socket.resume(), 'close');
  }
  const session = connectHttp2(`http://127.0.0.1:${number}`);
  t.after(() => session.destroy());
  await assert.rejects(once(session.request({ ':path': '/v3/kv/range' }), 'response'), /INTERNAL_ERROR/);
  assert.equal(errors.length, 4);
  check.mock.restore();
  assert.equal((await ask(number, '/version', { method: 'GET' })).status, 200);
});
