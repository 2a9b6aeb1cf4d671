/** Thousands of streams on one connection of HTTP/2: stopped readers, cancellations, floods, and an instance's limit. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import {
  type ClientHttp2Session,
  connect,
  createServer,
  type Http2Stream,
  type OutgoingHttpHeaders,
  type ServerHttp2Stream,
  type ServerOptions,
} from 'node:http2';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { crc32 } from 'node:zlib';
import { Flag, FrameType, Http2Code, uint32s } from '../../../packages/http2/src/protocol.ts';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../support/http2-frames.ts';
import { addInstance } from '../../support/musterd-proxy.ts';
import { IS_STRESS, stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { openSocket, setUpStage } from '../../system/proxy/stage.ts';

const stage = setUpStage();
const KIB = 2 ** 10;
const MIB = 2 ** 20;
const BOUNDED = { timeout: 120_000 };
/** Node's own limit on memory is out of the way, and its readers take little before they read. */
const NODE_OPTIONS = { maxSessionMemory: 2000, settings: { initialWindowSize: 16 * KIB } };
let services = 0;

/** Registers an instance that answers `/ping` and collects all other streams, and connects a client to the proxy. */
async function setUp(t: TestContext, options: ServerOptions = {}) {
  const arrived: ServerHttp2Stream[] = [];
  const server = createServer({ ...NODE_OPTIONS, ...options });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    stream.on('error', () => {});
    if (headers[':path'] === '/ping') stream.end('pong');
    else arrived.push(stream);
  });
  const name = `load-${++services}`;
  const { kill } = await addInstance(stage.muster, name, server, 'h2c');

  const host = `${name}.muster`;
  const session: ClientHttp2Session = connect(`http://127.0.0.1:${stage.proxy.port}`, NODE_OPTIONS);
  session.on('error', () => {});
  t.after(() => {
    session.destroy();
    kill();
  });

  const post = (headers?: OutgoingHttpHeaders) =>
    session.request({ ':authority': host, ':method': 'POST', ...headers }).on('error', () => {});
  const checkServed = async () => assert.equal(await text(post({ ':path': '/ping' }).end()), 'pong');
  const awaitStream = (index: number) => until(() => arrived[index] ?? false);
  await checkServed();
  return { host, arrived, post, checkServed, awaitStream };
}

const repeat = <T>(length: number, create: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => create(index));

function measureResidentMib(): number {
  const status = readFileSync(`/proc/${stage.proxy.child.process.pid}/status`, 'utf8');
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) / KIB);
}

/** Writes numbered chunks as fast as the stream takes them, until it is ended. The result follows what has been written. */
function keepWriting(stream: Http2Stream, index: number) {
  const written = { bytes: 0, checksum: 0 };
  const writeNext = (error?: Error | null) => {
    if (error || !stream.writable) return;
    const chunk = Buffer.alloc(16 * KIB, `${index}:${written.bytes} `);
    written.bytes += chunk.length;
    written.checksum = crc32(chunk, written.checksum);
    stream.write(chunk, writeNext);
  };
  writeNext();
  return written;
}

const sumBytes = (streams: readonly { bytes: number }[]) =>
  streams.reduce((sum, { bytes }) => sum + bytes, 0);

/** A stream has the proxy's window, and a chunk each at its writer, in the proxy and at its reader. A connection's windows share a reserve. */
function checkHeldBack(streams: readonly { bytes: number }[]) {
  const bytesMax = streams.length * (64 + 3 * 16) * KIB + 16 * MIB;
  const bytes = sumBytes(streams);
  assert.ok(bytes <= bytesMax, `${streams.length} writers on one connection have sent ${bytes} bytes`);
}

async function readAll(stream: Http2Stream) {
  const read = { bytes: 0, checksum: 0 };
  stream.on('data', (chunk: Buffer) => {
    read.bytes += chunk.length;
    read.checksum = crc32(chunk, read.checksum);
  });
  await once(stream, 'end');
  return read;
}

for (const direction of ['downloads', 'uploads']) {
  test(
    `1,000 ${direction} whose readers have stopped hold back only their writers, and lose nothing`,
    BOUNDED,
    async (t) => {
      const { arrived, post, checkServed, awaitStream } = await setUp(t);
      const calls = repeat(1000, () => post());
      await awaitStream(999);
      const [writers, readers] = direction === 'uploads' ? [calls, arrived] : [arrived, calls];

      const written = writers.map(keepWriting);
      // Uploads come on the client's one connection, and downloads on several from the instance.
      const connections = Map.groupBy(written, (_, index) => writers[index]?.session);
      for (let [before, stillCalls] = [0, 0]; stillCalls < 10;) {
        await checkServed();
        for (const streams of connections.values()) checkHeldBack(streams);

        const total = sumBytes(written);
        stillCalls = total === before ? stillCalls + 1 : 0;
        before = total;
      }
      if (IS_STRESS) {
        const residentMib = measureResidentMib();
        t.diagnostic(`the proxy holds ${residentMib} MiB`);
        assert.ok(residentMib < 400);
      }

      for (const writer of writers) writer.end();
      assert.deepEqual(await Promise.all(readers.map(readAll)), written);
    },
  );
}

test('an instance that takes one stream on a connection gets 100 calls at once', BOUNDED, async (t) => {
  const { arrived, post, awaitStream } = await setUp(t, { settings: { maxConcurrentStreams: 1 } });
  const bodies = repeat(100, String);
  const responses = bodies.map((body) => text(post().end(body)));
  await awaitStream(99);

  for (const stream of arrived) stream.pipe(stream);
  assert.deepEqual(await Promise.all(responses), bodies);
  assert.equal(arrived.length, 100);
});

/** Resolves with a call that its instance has refused after it had received `beginning`. */
async function refuseUpload(t: TestContext, beginning: string) {
  const service = await setUp(t);
  const call = service.post();
  call.write(beginning);

  const first = await service.awaitStream(0);
  let bytes = 0;
  first.on('data', (chunk) => (bytes += chunk.length));
  await until(() => bytes === beginning.length);
  first.close(Http2Code.REFUSED_STREAM);
  return { ...service, call };
}

test('an upload that is refused midway is sent again from its start', BOUNDED, async (t) => {
  const [beginning, rest] = ['a'.repeat(64 * KIB), 'b'.repeat(200 * KIB)];
  const { call, awaitStream } = await refuseUpload(t, beginning);

  const second = await awaitStream(1);
  call.end(rest);
  assert.equal(await text(second), beginning + rest);
});

test(
  'an upload that is refused after more than 64 KiB fails, and no instance gets only its rest',
  BOUNDED,
  async (t) => {
    const { call, arrived, checkServed } = await refuseUpload(t, 'a'.repeat(64 * KIB + 1));

    const [headers] = await once(call, 'response');
    await checkServed();
    assert.deepEqual([headers[':status'], arrived.length], [502, 1]);
  },
);

test('a connection that has reached a limit of its instance gets no further calls', BOUNDED, async (t) => {
  const { post, awaitStream } = await setUp(t);
  const failed = once(post(), 'error');
  const first = await awaitStream(0);
  const { session } = first;
  first.close(Http2Code.ENHANCE_YOUR_CALM);
  await failed;

  post();
  assert.ok((await awaitStream(1)).session !== session);
});

test(
  "a download whose reader has stopped fails no other GET at Node's default limit on memory",
  BOUNDED,
  async (t) => {
    const { post, awaitStream } = await setUp(t, { maxSessionMemory: 10 });
    post().end().pause();
    const download = await awaitStream(0);
    await new Promise((resolve) => download.write('begun', resolve));
    download.end(Buffer.alloc(20 * MIB));

    const answers = repeat(3, () => text(post({ ':method': 'GET', ':path': '/ping' })));
    assert.deepEqual(await Promise.all(answers), ['pong', 'pong', 'pong']);
  },
);

test('a response with oversized headers ends no other call', BOUNDED, async (t) => {
  const { post, awaitStream } = await setUp(t, { maxSendHeaderBlockLength: MIB });
  const bystander = text(post().end());
  const waiting = await awaitStream(0);

  const refused = once(post().end(), 'response');
  (await awaitStream(1)).respond({ 'stack-trace': repeat(3, () => '~'.repeat(30 * KIB)) });
  assert.equal((await refused)[0][':status'], 502);

  waiting.end('done');
  assert.equal(await bystander, 'done');
});

test(
  "headers above an instance's announced limit do not go over the shared connection",
  BOUNDED,
  async (t) => {
    const { post, awaitStream } = await setUp(t);
    post();
    const { session } = await awaitStream(0);
    await new Promise((resolve) => session?.settings({ maxHeaderListSize: 8 * KIB }, resolve));

    post({ metadata: 'm'.repeat(9 * KIB) });
    assert.ok((await awaitStream(1)).session !== session);
    post();
    assert.ok((await awaitStream(2)).session === session);
  },
);

const frameRequest = (id: number, host: string, path = '/') => {
  const fields = { ':method': 'POST', ':scheme': 'http', ':authority': host, ':path': path };
  return http2Frame(FrameType.HEADERS, Flag.END_HEADERS, id, http2Fields(Object.entries(fields)));
};
const frameCancel = (id: number) => http2Frame(FrameType.RST_STREAM, 0, id, uint32s(Http2Code.CANCEL));

/** Connects a client that sends frames, so that a test decides which of them arrive together. */
function openRawClient(t: TestContext) {
  const client = openSocket(stage.proxy.port);
  t.after(() => client.socket.destroy());
  const send = (frames: Buffer[]) =>
    new Promise((resolve) => client.socket.write(Buffer.concat(frames), resolve));
  void send([HTTP2_PREFACE, http2Frame(FrameType.SETTINGS, 0)]);
  return { ...client, send };
}

test(
  'a client may widen the windows of 2,000 new calls, and cancel them all together',
  BOUNDED,
  async (t) => {
    const [slow, other] = [await setUp(t, { streamResetBurst: 10_000 }), await setUp(t)];
    const { send, receive } = openRawClient(t);
    const ids = repeat(2000, (index) => 2 * index + 1);

    await send([
      ...ids.map((id) => frameRequest(id, slow.host)),
      ...ids.map((id) => http2Frame(FrameType.WINDOW_UPDATE, 0, id, uint32s(5))),
      ...ids.map(frameCancel),
      frameRequest(4001, other.host, '/ping'),
    ]);
    await receive(/pong/);
  },
);

test("a client's frames may cross an instance's resets of 2,000 calls", BOUNDED, async (t) => {
  const { host, arrived, awaitStream, checkServed } = await setUp(t);
  const { send, receive } = openRawClient(t);
  const ids = repeat(2000, (index) => 2 * index + 1);
  await send(ids.map((id) => frameRequest(id, host)));
  await awaitStream(1999);

  for (const stream of arrived) stream.close(Http2Code.CANCEL);
  await until(() => arrived.every(({ destroyed }) => destroyed));
  await checkServed();

  const trailers = http2Fields([['checksum', '7']]);
  await send([
    ...ids.map((id) => http2Frame(FrameType.DATA, 0, id, Buffer.from('late'))),
    ...ids.map((id) => http2Frame(FrameType.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, id, trailers)),
    frameRequest(4001, host, '/ping'),
  ]);
  await receive(/pong/);
});

test("one client's cancellations do not make an instance end the call of another", BOUNDED, async (t) => {
  const { host, post, awaitStream, checkServed } = await setUp(t);
  const response = text(post().end());
  const waiting = await awaitStream(0);

  const { send, receive } = openRawClient(t);
  const ids = repeat(1500, (index) => 2 * index + 1);
  await send([
    ...ids.flatMap((id) => [frameRequest(id, host), frameCancel(id)]),
    frameRequest(3001, host, '/ping'),
  ]);
  await receive(/pong/);
  await checkServed();

  waiting.end('done');
  assert.equal(await response, 'done');
});

/** Sends the frames of `createFrames` until the proxy hangs up. A call of another client to the same instance must go on. */
async function checkFlood(t: TestContext, createFrames: (id: number, host: string) => Buffer[]) {
  const { host, post, awaitStream, checkServed } = await setUp(t);
  const response = text(post().end());
  const waiting = await awaitStream(0);

  const { socket, send, ended } = openRawClient(t);
  let count = 0;
  await until(async () => {
    await send(repeat(2000, () => createFrames(2 * count++ + 1, host)).flat());
    return !socket.readable;
  });
  assert.match(await ended, /too many control frames|headers exceed/);

  await checkServed();
  waiting.end('done');
  assert.equal(await response, 'done');
}

test('a flood of pings ends only its own connection', BOUNDED, (t) =>
  checkFlood(t, () => [http2Frame(FrameType.PING, 0, 0, Buffer.alloc(8))]),
);

test('a flood of malformed requests ends only its own connection', BOUNDED, (t) =>
  checkFlood(t, (id) => [http2Frame(FrameType.HEADERS, Flag.END_HEADERS, id)]),
);

test('an endless block of headers ends only its own connection', BOUNDED, (t) =>
  checkFlood(t, (id) => [
    http2Frame(id === 1 ? FrameType.HEADERS : FrameType.CONTINUATION, 0, 1, http2Fields([['a', 'b']])),
  ]),
);

// A busy machine may relay the calls so slowly that their rate is allowed.
stressTest('a flood of resets ends only its own connection', BOUNDED, (t) =>
  checkFlood(t, (id, host) => [frameRequest(id, host), frameCancel(id)]),
);

stressTest('the large headers of waiting calls count against the budget of memory', BOUNDED, async (t) => {
  const { post, checkServed } = await setUp(t);
  const headers = { ticket: '~'.repeat(60_000) };

  let isEvicted = false;
  for (let count = 0; !isEvicted; count++) {
    assert.ok(count < 5000, 'the proxy keeps the headers of any number of calls');
    const call = post(headers);
    call.on('close', () => (isEvicted ||= call.rstCode === Http2Code.ENHANCE_YOUR_CALM));
    if (count % 50 === 0) await checkServed();
  }
  t.diagnostic(`the proxy holds ${measureResidentMib()} MiB`);
  await checkServed();
});
