import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { type AddressInfo, connect, type Server, Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import type { AnswerRow } from '@muster/contract';
import { CountedServer } from './counted-server.ts';
import { InstanceCounter } from './instance-counter.ts';

/** Makes a server listen, and count for the services, of which the first is checked at `/alive`. */
async function count(t: TestContext, server: Server, services = ['orders']) {
  const sockets = new Set<Socket>();
  server.on('connection', (socket) => sockets.add(socket));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const counted = new CountedServer(server);
  const counters = services.map((service) => {
    const counter = new InstanceCounter(service, () => {});
    counted.add({ prefix: `default/${service}@`, checkPath: '/alive', counter });
    return counter;
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { port, url: `http://127.0.0.1:${port}`, counters, counter: counters[0] as InstanceCounter };
}

/** Describes each count of some rows in a line. */
function describe(rows: readonly AnswerRow[]): string[] {
  return rows.flatMap(({ operation, statuses = {}, bodies = {}, overlaps, trial, onTrial }) => {
    const marks = [...Object.keys(bodies), overlaps && 'overlaps', onTrial && 'onTrial'].filter(Boolean);
    const rest = [...marks, ...(trial === undefined ? [] : [`trial ${trial}`])];
    return Object.entries(statuses).flatMap(([status, times]) =>
      Array<string>(times).fill([operation, status, ...rest].join(' ')),
    );
  });
}

/** Takes a counter's rows until they have as many counts as are expected. */
async function expectCounts(counter: InstanceCounter, expected: readonly string[]): Promise<void> {
  const lines = describe(counter.take());
  for (let tries = 0; lines.length < expected.length && tries < 1000; tries++) {
    await pause(5);
    lines.push(...describe(counter.take()));
  }
  assert.deepEqual(lines.sort(), expected.toSorted());
}

const ask = (url: string, init?: RequestInit) =>
  fetch(url, init)
    .then((response) => response.text())
    .catch(() => {});

/** Lets three seconds pass for the requests that are open. */
function skipTime(t: TestContext): void {
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 3000);
}

const ANSWERS: Record<string, (response: http.ServerResponse) => unknown> = {
  '/short': (response) => response.end('ok'),
  '/failing': (response) => response.writeHead(500).end(),
  '/page': (response) => response.writeHead(200, { 'Content-Type': 'text/html' }).end('<p>'),
  '/empty': (response) => response.end(),
  '/chunkless': (response) => response.writeHead(200).end(),
  '/destroyed': (response) => response.destroy(),
  '/broken': (response) => response.write('part', () => response.destroy(new Error('broken'))),
};
const COUNTS = [
  'GET /short 200',
  'GET /failing 500',
  'GET /page 200 html',
  'GET /empty 200 empty',
  'GET /chunkless 200 empty',
  'GET /destroyed reset',
  'GET /broken reset',
];

test('HTTP/1.1 counts statuses, kinds of bodies and cut connections, at once or later', async (t) => {
  const server = http.createServer((request, response) => {
    const [path = '', query] = request.url?.split('?') ?? [];
    const ended = () => [request.socket.destroy(), response.end('never sent')];
    const answer = () => (ANSWERS[path] ?? ended)(response);
    if (query) setImmediate(answer);
    else answer();
  });
  const { url, counter } = await count(t, server);

  for (const query of ['', '?later']) {
    for (const path of [...Object.keys(ANSWERS), '/orders/7']) await ask(url + path + query);
    await expectCounts(counter, [...COUNTS, 'GET /orders/{id} reset']);
  }
});

test("HTTP/2's compatibility API counts the same, and each answer once", async (t) => {
  const server = http2.createServer((request, response) => ANSWERS[request.url]?.(response as never));
  const { url, counter } = await count(t, server);
  const session = http2.connect(url).on('error', () => {});

  for (const path of Object.keys(ANSWERS)) {
    const stream = session.request({ ':path': path }).on('error', () => {});
    await new Promise((resolve) => stream.resume().on('close', resolve));
  }
  await expectCounts(counter, COUNTS);
});

test("a raw stream counts with gRPC's status, and as cancelled if its client gives up", async (t) => {
  const server = http2.createServer().on('stream', (stream: http2.ServerHttp2Stream, headers) => {
    const method = headers[':path']?.split('/').at(-1);
    const head = { 'content-type': 'application/grpc' };
    if (method === 'Refused') return stream.respond({ ...head, 'grpc-status': 14 }, { endStream: true });
    if (method === 'Hanging') return;
    stream.respond(head, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': method === 'Failing' ? 13 : 0 }));
    if (method === 'Streaming') stream.write('message');
    else stream.end('message');
  });
  const { url, counter } = await count(t, server);
  const session = http2.connect(url).on('error', () => {});
  const call = (path: string) =>
    session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }).end().resume();

  for (const path of ['/grpc.health.v1.Health/Check', '/a.B/Fine', '/a.B/Failing', '/a.B/Refused'])
    await once(call(path), 'close');
  for (const path of ['/a.B/Hanging', '/a.B/Streaming']) {
    const stream = call(path);
    await once(server, 'stream');
    stream.close(http2.constants.NGHTTP2_CANCEL);
  }
  call('/a.B/Hanging').on('error', () => {});
  await once(server, 'stream');
  session.destroy();

  const statuses = ['Fine OK', 'Failing INTERNAL', 'Refused UNAVAILABLE', 'Streaming OK'];
  const expected = [...statuses, 'Hanging cancelled', 'Hanging cancelled'].map((line) => `/a.B/${line}`);
  await expectCounts(counter, expected);
});

test('a request that hangs is pending and then cancelled, but open streams are successes', async (t) => {
  const server = http.createServer((request, response) => {
    if (request.url === '/events')
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n');
  });
  server.on('upgrade', (request, socket) => {
    if (request.url === '/socket') socket.write('HTTP/1.1 101 Switching Protocols\r\n\r\n');
    else socket.end('HTTP/1.1 503 Service Unavailable\r\n\r\n');
  });
  const { port, counter } = await count(t, server);
  const open = async (path: string, isUpgrade = false) => {
    const upgrade = isUpgrade ? 'connection: upgrade\r\nupgrade: websocket\r\n' : '';
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    socket.resume().write(`GET ${path} HTTP/1.1\r\nhost: a\r\n${upgrade}\r\n`);
    await once(server, isUpgrade ? 'upgrade' : 'request');
    return socket;
  };

  const sockets = [await open('/hangs'), await open('/events'), await open('/socket', true)];
  const resetting = await open('/stuck');
  await open('/refused', true);
  await expectCounts(counter, ['GET /socket 101', 'GET /refused 503']);
  skipTime(t);
  await expectCounts(counter, ['GET /hangs pending', 'GET /stuck pending', 'GET /events 200']);
  await expectCounts(counter, []);
  for (const socket of sockets) socket.destroy();
  resetting.resetAndDestroy();
  await expectCounts(counter, ['GET /hangs cancelled', 'GET /stuck cancelled']);
});

test('health checks, scrapes and misdirected calls are no business', async (t) => {
  const server = http.createServer(({ url }, response) =>
    response.writeHead(url === '/other' ? 421 : 204).end(),
  );
  const { url, counter } = await count(t, server);

  for (const path of ['/healthz', '/api/v1/health', '/readyz?full', '/metrics', '/alive', '/other'])
    await ask(url + path);
  for (const agent of ['kube-probe/1.35', 'ELB-HealthChecker/2.0', 'Prometheus/3.9', 'muster-health-check'])
    await ask(url, { headers: { 'user-agent': agent } });
  await ask(url, { method: 'OPTIONS' });
  for (const path of ['/', '/patients/7/health']) await ask(url + path);
  await expectCounts(counter, ['GET / 204', 'GET /patients/{id}/health 204']);
});

test('a server of two services has each call once in the figures, and splits its rows at a trial', async (t) => {
  const server = http.createServer((_, response) => response.end('ok'));
  const { url, counter, counters } = await count(t, server, ['orders', 'carts']);
  const askFor = (service: string) =>
    ask(`${url}/${service}`, { headers: { 'muster-service': `default/${service}@a` } });

  await askFor('orders');
  counter.setTrial({ since: 5, isOnTrial: true });
  await askFor('carts');
  await askFor('gateway');
  await expectCounts(counter, ['GET /orders 200 overlaps trial 0', 'GET /gateway 200 onTrial trial 5']);
  await expectCounts(counters[1] as InstanceCounter, [
    'GET /carts 200 overlaps',
    'GET /gateway 200 overlaps',
  ]);
});

test('a very busy server samples its successes, but counts its calls and failures exactly, and all of a trial', (t) => {
  t.mock.method(performance, 'now', () => 1);
  const server = http.createServer(({ url }, response) =>
    response.writeHead(url === '/failing' ? 500 : 204).end(),
  );
  const counter = new InstanceCounter('orders', () => {});
  new CountedServer(server).add({ prefix: 'default/orders@', checkPath: undefined, counter });
  const socket = new Socket();
  const countCalls = (times: number) => {
    for (let at = 0; at < times; at++) {
      const url = at % 100 === 0 ? '/failing' : `/${at % 2 === 0 ? 'even' : 'odd'}`;
      const request = Object.assign(new http.IncomingMessage(socket), {
        method: 'GET',
        url,
        httpVersionMajor: 1,
      });
      const response = new http.ServerResponse(request);
      server.emit('request', request, response);
      Object.defineProperty(response, 'closed', { value: true }).emit('close');
    }
    return Object.fromEntries(counter.take().map(({ operation = '', calls }) => [operation.slice(5), calls]));
  };

  const { failing, even = 0, odd = 0 } = countCalls(20_000);
  assert.deepEqual([failing, even + odd], [200, 19_800]);
  assert.ok(Math.abs(odd - 10_000) < 3000, `${odd} of the successes count as odd`);
  counter.setTrial({ since: 5, isOnTrial: false });
  assert.deepEqual(countCalls(1000), { failing: 10, even: 490, odd: 500 });
});
