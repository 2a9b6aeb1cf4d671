/** Tests bodies that arrive in small pieces, never complete, or are designed to keep the parser busy. */
import assert from 'node:assert/strict';
import { afterEach, mock, test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { GrpcCode } from '@muster/contract';
import { JsonScanner, METHODS } from '@muster/etcd';
import { WebSocket } from 'ws';
import { until } from '../../../../test/support/until.ts';
import { ask, RawStream, startServer, type TestServer } from '../../test/gateway-harness.ts';
import { gatewayLimits } from '../limits/gateway-limits.ts';
import { Metrics } from '../ops/metrics.ts';
import { JsonStream } from './streams.ts';

let server: TestServer | undefined;
const streams: RawStream[] = [];

afterEach(async () => {
  for (const stream of streams.splice(0)) stream.close();
  await server?.stop();
  server = undefined;
});

function open(path: string): RawStream {
  const stream = new RawStream((server as TestServer).port, path);
  streams.push(stream);
  return stream;
}

const CREATE = '{"create_request":{"key":"YQ=="}}';

test('a large message and then thousands of single bytes are looked at once, byte by byte', () => {
  const scan = mock.method(JsonScanner.prototype, 'scan');
  const messages: unknown[] = [];
  const output = { send: () => true, end() {}, refuse() {} };
  const session = {
    ready: true,
    message: (m: unknown) => messages.push(m),
    inputEnded() {},
    room() {},
    close() {},
  };
  const call = new JsonStream(
    {
      clock: new ManualClock(),
      limits: gatewayLimits(),
      budget: new MemoryBudget(),
      observer: new Metrics(),
      onFault() {},
    },
    {
      route: { type: 'stream', method: METHODS.watch, open: () => session },
      output,
      options: {},
      clientId: { address: '', connection: {} },
    },
    () => {},
  );
  const body = Buffer.from(`{"a":"${'x'.repeat(2_900_000)}"}{"b":1}\n`);
  const tail = 2_890_000;
  call.push(body.subarray(0, tail), () => {});
  for (let at = tail; at < body.length; at++) call.push(body.subarray(at, at + 1), () => {});
  const scanned = scan.mock.calls.reduce((sum, { arguments: [bytes, at] }) => sum + bytes.length - at, 0);
  scan.mock.restore();
  assert.equal(messages.length, 2);
  assert.ok(scanned <= 2 * body.length, `${scanned} bytes were looked at for ${body.length}`);
});

test('whatever its pieces, a stream reads the same messages', async () => {
  server = await startServer();
  const stream = open('/v3/watch');
  for (const c of ` ${CREATE}\n\n${CREATE} {"progress_request":{}}`) stream.send(c);
  await stream.count(3);
  assert.equal(stream.results.length, 3);
});

test('bodies that never come whole hold a bounded amount, and whoever sent them hears that it was too much', async () => {
  const budget = new MemoryBudget(1_000_000);
  server = await startServer({ budget });
  const half = `{"key":"YQ==","value":"${'x'.repeat(100_000)}`;
  const paths = ['/v3/kv/put', '/v3/watch', '/v3/lease/keepalive'];
  const unfinished = Array.from({ length: 30 }, (_, i) => open(paths[i % 3] as string));
  for (const stream of unfinished) stream.send(half);
  await Promise.any(unfinished.map((stream) => stream.until(({ status }) => status === 429)));
  assert.ok(budget.used <= 1_000_000, `${budget.used}`);
  const [refused] = unfinished.filter(({ status }) => status === 429);
  await refused?.until(({ lines }) => lines.join('') !== '');
  assert.match((refused as RawStream).lines.join(''), /etcdserver: too many requests/);
  // Another client's body is still accepted, even in pieces.
  const put = open('/v3/kv/put');
  for (const piece of ['{"key":"', 'YQ==","value":"', 'x'.repeat(50_000), '"}']) put.send(piece);
  put.endInput();
  await put.until(({ status }) => status !== undefined);
  for (const stream of streams) stream.close();
});

test('so do the messages of a socket that never make a whole body', async () => {
  const budget = new MemoryBudget(500_000);
  server = await startServer({ budget });
  const ws = new WebSocket(`ws://127.0.0.1:${server.port}/v3/kv/put`);
  ws.on('error', () => {});
  await new Promise((resolve) => ws.once('open', resolve));
  const answer = new Promise<string>((resolve) => ws.once('message', (data) => resolve(String(data))));
  // The server appends a newline to each message, so a message must not end inside a string.
  for (let i = 0; i < 8; i++) ws.send(`${i === 0 ? '[' : ','}"${'x'.repeat(100_000)}"`);
  assert.equal(JSON.parse(await answer).code, GrpcCode.RESOURCE_EXHAUSTED);
  assert.equal(budget.used, 0);
});

test('so do messages of which the last fragment never comes, on sockets of either kind', async () => {
  const budget = new MemoryBudget();
  server = await startServer({ budget });
  for (const [path, protocol] of [
    ['/v3/watch', 'Bearer'],
    ['/v1/watch', 'watch.v1+json'],
  ] as const) {
    const ws = new WebSocket(`ws://127.0.0.1:${server.port}${path}`, protocol);
    ws.on('error', () => {});
    await new Promise((resolve) => ws.once('open', resolve));
    for (let i = 0; i < 50; i++) ws.send('x'.repeat(1000), { fin: false });
    await until(() => budget.used >= 50_000);
    ws.terminate();
    await until(() => budget.used === 0);
  }
});

test('JSON that is nothing but brackets or short names is refused before it is parsed', async () => {
  server = await startServer();
  const { port } = server;
  const parse = mock.method(JSON, 'parse');
  const deep = `{"success":${'['.repeat(500_000)}${']'.repeat(500_000)}}`;
  const wide = `{"compare":[${'{},'.repeat(200_000)}{}]}`;
  const headers = { 'content-type': 'application/json' };
  const answers = [
    await ask(port, '/v3/kv/txn', { body: deep }),
    await ask(port, '/v3/kv/txn', { body: wide }),
    await ask(port, '/v1/txn', { body: deep, headers }),
    await ask(port, '/v1/txn', { body: wide, headers }),
  ];
  const longest = Math.max(...parse.mock.calls.map(({ arguments: [text] }) => text.length));
  parse.mock.restore();
  assert.deepEqual(
    answers.map(({ status }) => status),
    [400, 400, 400, 400],
  );
  assert.match(answers[0]?.text ?? '', /exceeded max depth/);
  for (const { text } of answers.slice(1)) assert.match(text, /deeper than 256|more than 100000/);
  assert.ok(longest < 10_000);
});
