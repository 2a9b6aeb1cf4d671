/** Some clients read one message per HTTP chunk and lose anything after it. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { afterEach, test } from 'node:test';
import type { Timer } from '@muster/base';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ask, RawStream, startServer, type TestServer } from '../../test/gateway-harness.ts';

let server: TestServer;
const streams: RawStream[] = [];

afterEach(async () => {
  for (const stream of streams.splice(0)) stream.close();
  await server.stop();
});

const b64 = (text: string): string => Buffer.from(text).toString('base64');

async function startWithHistory(): Promise<void> {
  server = await startServer();
  for (const key of ['a', 'b', 'c']) {
    await ask(server.port, '/v3/kv/put', { body: JSON.stringify({ key: b64(key), value: b64('v') }) });
  }
}

function open(path: string, method = 'POST', headers = ''): RawStream {
  const stream = new RawStream(server.port, path, headers, method);
  streams.push(stream);
  return stream;
}

function assertOneMessageEach(stream: RawStream, end = '\n'): void {
  for (const chunk of stream.chunks) {
    const text = JSON.stringify(chunk);
    if (chunk !== '')
      assert.equal(chunk.indexOf(end), chunk.length - end.length, `one message a chunk: ${text}`);
  }
}

const WATCHES = ['a', 'b', 'c'].map((key) =>
  JSON.stringify({ create_request: { key: b64(key), start_revision: 1 } }),
);

test('a watch that finds history answers `created` and the events in chunks of their own', async () => {
  await startWithHistory();
  const stream = open('/v3/watch');
  stream.send(WATCHES.join(''));
  await stream.count(6);
  assertOneMessageEach(stream);
});

/** Short timers fire when the test says so. */
class HeldTimers extends RealClock {
  readonly held: (() => void)[] = [];

  override schedule(delayMs: number, run: () => void): Timer {
    if (delayMs > 5) return super.schedule(delayMs, run);
    this.held.push(run);
    return { cancelled: false };
  }
}

test('the events leave later than `created`, or a proxy makes one chunk of both', async () => {
  const clock = new HeldTimers();
  const api = new StoreApi(new RealClock());
  server = await startServer({ api, clock });
  await api.put({ key: Buffer.from('a'), value: Buffer.from('v') });
  const stream = open('/v3/watch');
  stream.send(WATCHES[0] as string);
  await stream.until(() => api.hub.stats().eventsSent > 0 && stream.lines.length > 1);
  assert.equal(stream.results.length, 1);
  for (const run of clock.held.splice(0)) run();
  await stream.count(2);
});

test('renewals are answered in chunks of their own', async () => {
  await startWithHistory();
  const renewals = open('/v3/lease/keepalive');
  renewals.send('{"ID":1}{"ID":2}{"ID":3}');
  renewals.endInput();
  await renewals.until((stream) => stream.complete);
  assert.equal(renewals.lines.length, 4);
  assertOneMessageEach(renewals);
});

test('so does a watch that waits behind the answer to a request before it on its connection', async () => {
  await startWithHistory();
  const socket = connect(server.port, '127.0.0.1');
  const head = 'HTTP/1.1\r\nHost: test\r\nContent-Length:';
  const body = WATCHES.join('');
  socket.write(
    `POST /v3/kv/range ${head} 14\r\n\r\n{"key":"YQ=="}POST /v3/watch ${head} ${body.length}\r\n\r\n${body}`,
  );
  let text = '';
  for await (const piece of socket) {
    text += piece;
    if (text.includes('"watch_id":"2","events"')) break;
  }
  const stream = text.slice(text.lastIndexOf('HTTP/1.1 200 OK'));
  const chunks = stream
    .slice(stream.indexOf('\r\n\r\n') + 4)
    .matchAll(/([0-9a-f]+)\r\n(\{"result".*\})\n\r\n/g);
  const sizes = [...chunks].map(([, size = '', line = '']) => [Number.parseInt(size, 16), line.length + 1]);
  assert.equal(sizes.length, 6);
  for (const [size, length] of sizes) assert.equal(size, length);
});

test('so do the streams under /v1, as lines and as Server-Sent Events', async () => {
  await startWithHistory();
  const { headers } = await ask(server.port, '/v1/kv/a', { method: 'GET' });
  const [epoch] = String(headers['x-store-cursor']).split('.');
  for (const [accept, end] of [
    ['application/x-ndjson', '\n'],
    ['text/event-stream', '\n\n'],
  ] as const) {
    const stream = open(`/v1/watch?start=a&since=${epoch}.1`, 'GET', `Accept: ${accept}\r\n`);
    stream.endInput();
    await stream.until(({ chunks }) => chunks.join('').includes('"key":"c"'));
    assertOneMessageEach(stream, end);
    assert.ok(stream.chunks.length >= 4);
  }
});
