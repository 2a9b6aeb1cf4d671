/** The client's side against a server of nothing but frames. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { MemoryBudget } from '@muster/admission';
import { http2Frame } from '../../../test/support/http2-frames.ts';
import { until } from '../../../test/support/until.ts';
import { data, headers, setting } from '../test/raw-client.ts';
import { ClientConnection } from './client-connection.ts';
import { connectHttp2 } from './connect.ts';
import { DEFAULT_LIMITS } from './default-limits.ts';
import { Http2FrameReader } from './frame-reader.ts';
import { encodeHeaders, InvalidHeaderError } from './headers.ts';
import { encodeFields } from './hpack.ts';
import { Flag, FrameType, Http2Code, type Http2Frame, Setting, uint32s } from './protocol.ts';

const END = Flag.END_STREAM;
const FULL_FRAME = Buffer.alloc(16_384);
const head = (id: number, status: number, flags = 0, ...fields: string[]) =>
  headers(id, flags, encodeFields([':status', String(status), ...fields]));
const reset = (id: number, code: number) => http2Frame(FrameType.RST_STREAM, 0, id, uint32s(code));

async function connect(t: TestContext) {
  const frames: Http2Frame[] = [];
  const reader = new Http2FrameReader('server');
  const write = (chunk: Buffer, _: string, done: () => void) => {
    reader.push(Buffer.from(chunk));
    for (let frame = reader.next(); frame; frame = reader.next()) frames.push(frame);
    done();
  };
  const socket = Object.assign(new Duplex({ read() {}, write }), { setNoDelay() {} }) as unknown as Socket;
  const budget = new MemoryBudget();
  const connection = new ClientConnection(socket, { ...DEFAULT_LIMITS, budget, prefaceTimeoutMs: 60_000 });
  t.after(() => connection.destroy());

  const send = (...bytes: Buffer[]) => {
    socket.push(Buffer.concat(bytes));
    return nextIteration();
  };
  const request = (options = {}) => {
    const events: unknown[] = [];
    const stream = connection.request(
      { fields: encodeFields([':method', 'GET']), hasBody: false, isHead: false, ...options },
      {
        onHead: (status) => events.push(status),
        onData: (chunk) => events.push(String(chunk)),
        onEnd: () => events.push('end'),
        onDrain() {},
        onClose: () => events.push('close'),
      },
    );
    return { stream, events };
  };
  await send(http2Frame(FrameType.SETTINGS, 0));
  return { connection, budget, frames, send, request };
}

const MALFORMED: Record<string, Buffer[]> = {
  'data before the head': [data(1, Buffer.from('a'), END)],
  'no status': [headers(1, END, encodeFields(['a', 'b']))],
  'the status 101': [head(1, 101)],
  'only an interim status': [head(1, 103, END)],
  'endless interim statuses': Array(101).fill(head(1, 102)),
  'a line feed in a value': [head(1, 200, END, 'a', 'b\n')],
  'a header of HTTP/1.1': [head(1, 200, END, 'transfer-encoding', 'chunked')],
  'two lengths': [head(1, 200, END, 'content-length', '1', 'content-length', '0')],
  'less than its length': [head(1, 200, 0, 'content-length', '2'), data(1, Buffer.from('a'), END)],
  'more than its length': [head(1, 200, 0, 'content-length', '1'), data(1, Buffer.from('ab'))],
  'a body after 204': [head(1, 204), data(1, Buffer.from('a'), END)],
  'a second head': [head(1, 200), head(1, 200, END)],
  'more than its window': [head(1, 200), ...Array(4).fill(data(1, FULL_FRAME))],
  'a reset without an error before its end': [head(1, 200), reset(1, Http2Code.NO_ERROR)],
};
for (const [what, frames] of Object.entries(MALFORMED))
  test(`a response with ${what} fails alone`, async (t) => {
    const { send, request, budget } = await connect(t);
    const broken = request();
    const sound = request();
    broken.stream.pause();
    await send(...frames, head(3, 200), data(3, Buffer.from('ok'), END));

    assert.deepEqual([broken.events.at(-1), broken.events.includes('end')], ['close', false]);
    assert.deepEqual(sound.events, [200, 'ok', 'end', 'close']);
    assert.equal(budget.used, 0);
  });

test('the responses to HEAD and with 304 have a length and no body', async (t) => {
  const { send, request } = await connect(t);
  const calls = [request({ isHead: true }), request()];
  await send(head(1, 200, END, 'content-length', '5'), head(3, 304, END, 'content-length', '5'));
  for (const { events } of calls) assert.deepEqual(events.slice(1), ['end', 'close']);
});

test('a slow reader gets a complete response after a reset, or after the end of the connection', async (t) => {
  const { connection, send, request, budget } = await connect(t);
  const calls = [request(), request({ hasBody: true }), request({ hasBody: true })];
  for (const { stream } of calls) {
    stream.pause();
    await send(head(stream.id, 200), data(stream.id, Buffer.from('all'), END));
  }
  await send(reset(3, Http2Code.NO_ERROR));
  connection.destroy();

  for (const { stream, events } of calls) {
    assert.deepEqual([...events], [200]);
    stream.resume();
    await until(() => stream.closed);
    assert.deepEqual(events, [200, 'all', 'end', 'close']);
  }
  assert.equal(budget.used, 0);
});

// grpcio does this at its `max_connection_age_ms`.
test('a response that a server sends just before it closes survives a failed write', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const connection = connectHttp2(
    { host: '127.0.0.1', port: (server.address() as AddressInfo).port },
    60_000,
  );
  t.after(() => connection.destroy());
  const [peer] = (await once(server, 'connection')) as [Socket];
  peer.write(http2Frame(FrameType.SETTINGS, 0));
  await once(connection, 'ready');

  const events: string[] = [];
  const listener = {
    onHead() {},
    onData() {},
    onDrain() {},
    onEnd: () => events.push('end'),
    onClose: () => events.push('close'),
  };
  connection.request({ fields: encodeFields([':method', 'GET']), hasBody: false, isHead: false }, listener);
  await nextIteration();

  // All of this happens before the client reads again.
  peer.write(head(1, 200, END));
  peer.destroy();
  for (let i = 0; i < 2; i++) connection.socket.write(http2Frame(FrameType.PING, 0, 0, Buffer.alloc(8)));

  await until(() => events.includes('close'));
  assert.deepEqual(events, ['end', 'close']);
});

test('a GOAWAY refuses only the later streams, and the connection closes after the others', async (t) => {
  const { connection, send, request } = await connect(t);
  const calls = [request(), request(), request()];
  await send(head(5, 200), http2Frame(FrameType.GOAWAY, 0, 0, uint32s(1, 0)));
  // The third has been answered, whatever the server says now.
  assert.deepEqual(
    calls.map(({ stream }) => stream.isRefused),
    [false, true, false],
  );
  assert.deepEqual([connection.hasRoom, connection.socket.writable], [false, true]);

  await send(head(1, 200, END));
  assert.deepEqual([calls[0]?.events, connection.socket.writable], [[200, 'end', 'close'], false]);
});

test("a connection has no room at the server's limit, or while the server reads nothing", async (t) => {
  const { connection, send, request } = await connect(t);
  const { stream } = request({ hasBody: true });
  await send(setting(Setting.MAX_CONCURRENT_STREAMS, 1));
  assert.equal(connection.hasRoom, false);
  await send(setting(Setting.MAX_CONCURRENT_STREAMS, 2));
  assert.equal(connection.hasRoom, true);

  stream.write(Buffer.alloc(100_000));
  await until(() => !connection.hasRoom);
});

test('a connection never carries more than the 200 resets that Netty allows', async (t) => {
  const { connection, frames, send, request } = await connect(t);
  const patient = request();
  while (connection.hasRoom) {
    const streams = [];
    for (let count = 0; count < 90 && connection.hasRoom; count++) streams.push(request().stream);
    for (const stream of streams) stream.reset(Http2Code.CANCEL);
  }
  await send(head(1, 200, END));

  assert.equal(frames.filter(({ type }) => type === FrameType.RST_STREAM).length, 180);
  assert.deepEqual(patient.events, [200, 'end', 'close']);
  assert.equal(frames.at(-1)?.type, FrameType.GOAWAY);

  const crowded = await connect(t);
  let open = 0;
  for (; crowded.connection.hasRoom && open < 1000; open++) crowded.request();
  assert.equal(open, 200);
});

test('a flood of pings ends the connection, and a body of single bytes does not', async (t) => {
  t.mock.method(performance, 'now', () => 0);
  const { connection, send, request } = await connect(t);
  const { events } = request();
  await send(head(1, 200), ...Array(5000).fill(data(1, Buffer.from('a'))));
  assert.equal(events.length, 5001);

  await send(...Array(5000).fill(http2Frame(FrameType.PING, 0, 0, Buffer.alloc(8))));
  assert.match(connection.violation ?? '', /too many control frames/);
});

test('a small request leaves as two frames', async (t) => {
  const { frames, request } = await connect(t);
  const { stream } = request({ hasBody: true });
  stream.write(Buffer.from('order'));
  stream.end();
  await nextIteration();

  const flags = frames.filter(({ streamId }) => streamId === 1).map((frame) => frame.flags);
  assert.deepEqual(flags, [Flag.END_HEADERS, END]);
});

test('an empty body ends with a DATA frame, as gRPC demands', async (t) => {
  const { frames, request } = await connect(t);
  request({ hasBody: true }).stream.end();
  await nextIteration();

  assert.partialDeepStrictEqual(frames.at(-1), { type: FrameType.DATA, flags: END, streamId: 1 });
});

test("a program's headers are adapted to HTTP/2, or refused", () => {
  const given = ['X-A', ['1', 2], 'Connection', 'close', 'Host', 'a', 'TE', 'gzip', 'x-b', undefined];
  assert.deepEqual(
    encodeHeaders([':path', '/'], given),
    encodeFields([':path', '/', 'x-a', '1', 'x-a', '2']),
  );

  for (const header of [
    [':path', '/'],
    ['a b', ''],
    ['a', 'b\n'],
    ['a', '\u0100'],
  ])
    assert.throws(() => encodeHeaders([], header), InvalidHeaderError);
});
