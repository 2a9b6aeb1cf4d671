/** Connections share the memory of their input and output, and no stream may get another's bytes from it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { http2Frame } from '../../../../test/support/http2-frames.ts';
import { until } from '../../../../test/support/until.ts';
import { data, headers } from '../../test/raw-client.ts';
import type { ClientConnection } from '../client-connection.ts';
import type { ClientStream, ResponseListener } from '../client-stream.ts';
import { connectHttp2 } from '../connect.ts';
import { DEFAULT_LIMITS } from '../default-limits.ts';
import { FrameWriter } from '../frame-writer.ts';
import { encodeFields } from '../hpack.ts';
import { Flag, FrameType } from '../protocol.ts';
import { ServerConnection } from '../server-connection.ts';
import type { ServerStream } from '../server-stream.ts';
import { BLOCK_BYTES, recycleBuffer, takeBuffer } from './buffer-pool.ts';
import { lend } from './loan.ts';

const OK = encodeFields([':status', '200']);
const DEAF = { onHead() {}, onData() {}, onEnd() {}, onDrain() {}, onClose() {}, onEarlyResponse() {} };

async function connectTo(t: TestContext, serve: (socket: Socket) => void): Promise<ClientConnection> {
  const server = createServer(serve).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');

  const { port } = server.address() as AddressInfo;
  const connection = connectHttp2({ host: '127.0.0.1', port }, 60_000);
  t.after(() => connection.destroy());
  await once(connection, 'ready', { signal: AbortSignal.timeout(60_000) });
  return connection;
}

function connectToHandler(
  t: TestContext,
  onStream: (stream: ServerStream) => void,
): Promise<ClientConnection> {
  const options = { ...DEFAULT_LIMITS, concurrentStreams: 100, prefaceTimeoutMs: 60_000, onStream };
  return connectTo(t, (socket) => new ServerConnection(socket, options));
}

async function connectToRawPeer(t: TestContext): Promise<{ connection: ClientConnection; peer: Socket }> {
  const accepted = Promise.withResolvers<Socket>();
  const connection = await connectTo(t, (socket) => {
    socket.on('error', () => {}).write(http2Frame(FrameType.SETTINGS, 0));
    accepted.resolve(socket.resume());
  });
  return { connection, peer: await accepted.promise };
}

function get(connection: ClientConnection, path: string, listener: Partial<ResponseListener>): ClientStream {
  const fields = encodeFields([':method', 'GET', ':scheme', 'http', ':path', path]);
  return connection.request({ fields, hasBody: false, isHead: false }, { ...DEAF, ...listener });
}

function relay(from: ClientConnection, to: ServerStream): void {
  const source = get(from, to.headers[':path'] as string, {
    borrowsData: true,
    onHead: () => to.respond(OK),
    onData: (chunk) => to.write(chunk) || source.pause(),
    onEnd: () => to.end(),
  });
  to.listener = { ...DEAF, onDrain: () => source.resume() };
}

test('bodies pass a borrowing relay unchanged, to fast readers and to stopped ones', async (t) => {
  const bodies = [1, 900, 70_000, 300_001, 2 ** 20, 3 * 2 ** 20, 5 * 2 ** 20].map((size) =>
    randomBytes(size),
  );
  const instance = await connectToHandler(t, (stream) => {
    stream.respond(OK);
    stream.write(bodies[Number(stream.headers[':path']?.slice(1))] as Buffer);
    stream.end();
  });
  const proxy = await connectToHandler(t, (stream) => relay(instance, stream));
  const download = (index: number) => {
    const chunks: Buffer[] = [];
    const stream = get(proxy, `/${index}`, { onData: (chunk) => chunks.push(chunk) });
    return { index, chunks, stream };
  };

  const stopped = bodies.map((_, index) => download(index));
  for (const { stream } of stopped) stream.pause();
  const fast = bodies.map((_, index) => download(index));
  await until(() => fast.every(({ stream }) => stream.closed));
  for (const { stream } of stopped) stream.resume();
  await until(() => stopped.every(({ stream }) => stream.closed));

  for (const { index, chunks } of [...fast, ...stopped])
    assert.ok(Buffer.concat(chunks).equals(bodies[index] as Buffer), `body ${index}`);
});

test('a borrower gets all reads in the same memory', async (t) => {
  const { connection, peer } = await connectToRawPeer(t);
  const memory: ArrayBufferLike[] = [];
  get(connection, '/', { borrowsData: true, onData: (chunk) => memory.push(chunk.buffer) });

  peer.write(Buffer.concat([headers(1, 0, OK), data(1, Buffer.from('a'))]));
  await until(() => memory.length === 1);
  peer.write(data(1, Buffer.from('b')));
  await until(() => memory.length === 2);

  assert.equal(memory[0], memory[1]);
});

test('headers that span two reads survive the second one, also after an empty frame', async (t) => {
  const { connection, peer } = await connectToRawPeer(t);
  const heads: string[][] = [];
  get(connection, '/', { onHead: (_, list) => heads.push(list) });
  const block = encodeFields([':status', '200', 'owner', 'first']);
  const first = Buffer.concat([
    http2Frame(FrameType.HEADERS, 0, 1),
    http2Frame(FrameType.CONTINUATION, 0, 1, block),
  ]);

  const readBefore = connection.socket.bytesRead;
  peer.write(first);
  await until(() => connection.socket.bytesRead === readBefore + first.length);
  const rest = encodeFields(['padding', 'x'.repeat(100)]);
  peer.write(http2Frame(FrameType.CONTINUATION, Flag.END_HEADERS, 1, rest));
  await until(() => heads.length === 1);

  assert.deepEqual(heads[0]?.slice(0, 2), ['owner', 'first']);
});

test('a writer is done with a lent payload when the loan ends', () => {
  const socket = new PassThrough();
  const writer = new FrameWriter(socket as unknown as Socket, () => {});
  const block = takeBuffer(BLOCK_BYTES).fill('a');

  lend(() => writer.write(FrameType.DATA, 0, 1, block.subarray(0, 3)));
  block.fill('b');
  writer.flush();

  assert.deepEqual(socket.read(), data(1, Buffer.from('aaa')));
});

test('the pool hands a recycled buffer out once, and takes none that it has not made', () => {
  const own = takeBuffer(15 * BLOCK_BYTES);
  const foreign = Buffer.alloc(15 * BLOCK_BYTES);
  recycleBuffer(own);
  recycleBuffer(foreign);

  assert.equal(takeBuffer(15 * BLOCK_BYTES - 1).buffer, own.buffer);
  const next = takeBuffer(15 * BLOCK_BYTES).buffer;
  assert.ok(next !== own.buffer && next !== foreign.buffer);
});
