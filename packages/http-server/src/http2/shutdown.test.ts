import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { NodeClock } from '@muster/process';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../../test/support/http2-frames.ts';
import { GrpcServer } from '../../../etcd/src/grpc-server/index.ts';
import { createConcurrency } from '../../../kv/src/index.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ClientPort } from '../client-port.ts';
import { ConnectionLimiter } from '../connections/connection-limiter.ts';

const [DATA, HEADERS, SETTINGS, PING, GOAWAY] = [0, 1, 4, 6, 7];
const [ACK, END_STREAM, END_HEADERS] = [1, 1, 4];
const ALL_STREAMS = 2 ** 31 - 1;
const GREETING = Buffer.concat([HTTP2_PREFACE, http2Frame(SETTINGS, 0)]);

type Frame = { readonly type: number; readonly stream: number; readonly payload: Buffer };

/** A gRPC put of the key "a". */
function put(stream: number): Buffer {
  const fields = http2Fields([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', '/etcdserverpb.KV/Put'],
    [':authority', 'a'],
    ['content-type', 'application/grpc'],
  ]);
  return Buffer.concat([
    http2Frame(HEADERS, END_HEADERS, stream, fields),
    http2Frame(DATA, END_STREAM, stream, Buffer.from([0, 0, 0, 0, 3, 0x0a, 1, 0x61])),
  ]);
}

/** Collects the server's frames. Like a proxy, and unlike a client library, it never repeats a request. */
function record(socket: Socket) {
  const frames: Frame[] = [];
  let rest = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3)) {
      const end = 9 + rest.readUIntBE(0, 3);
      frames.push({ type: rest.readUInt8(3), stream: rest.readUInt32BE(5), payload: rest.subarray(9, end) });
      rest = rest.subarray(end);
    }
  });
  const ended = once(socket, 'close');
  const goaways = () => [
    ...new Set(frames.filter(({ type }) => type === GOAWAY).map(({ payload }) => payload.readUInt32BE(0))),
  ];
  async function received(type: number, stream = 0): Promise<Frame> {
    for (;;) {
      const frame = frames.find((one) => one.type === type && one.stream === stream);
      if (frame) return frame;
      assert.ok(!socket.destroyed, `no frame of type ${type} on stream ${stream}; GOAWAY ${goaways()}`);
      await Promise.race([once(socket, 'data'), ended]);
    }
  }
  async function acknowledge(): Promise<void> {
    socket.write(http2Frame(PING, ACK, 0, (await received(PING)).payload));
    await ended;
  }
  return { frames, ended, goaways, received, acknowledge };
}

async function connected(t: TestContext) {
  const clock = new NodeClock();
  const api = new StoreApi(clock);
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: undefined,
    grpc: new GrpcServer({ api, concurrency: createConcurrency(api), clock }),
    tls: undefined,
    connectionLimiter: new ConnectionLimiter(1),
    limits: { headerBytes: 2048, headersTimeoutMs: 3_600_000 },
  });
  t.after(() => port.destroy());
  const socket = connect(Number(port.addresses[0]?.split(':')[1]), '127.0.0.1');
  await once(socket, 'connect');
  await port.acceptBacklog();
  return { close: () => void port.close(3_600_000), socket, ...record(socket) };
}

describe('HTTP/2 on a port that closes', () => {
  it('answers a request that crosses the first GOAWAY', async (t) => {
    const { close, socket, received, acknowledge, goaways } = await connected(t);
    socket.write(Buffer.concat([GREETING, put(1)]));
    await received(DATA, 1);
    close();
    await received(GOAWAY);
    socket.write(put(3));
    await received(DATA, 3);
    await acknowledge();
    assert.deepEqual(goaways(), [ALL_STREAMS, 3]);
  });

  it('answers the first request of a connection that had sent nothing yet', async (t) => {
    const { close, socket, received, acknowledge, goaways, frames } = await connected(t);
    close();
    socket.write(Buffer.concat([GREETING, put(1)]));
    await received(DATA, 1);
    await acknowledge();
    assert.equal(frames[0]?.type, SETTINGS);
    assert.deepEqual(goaways(), [ALL_STREAMS, 1]);
  });

  it('sends no GOAWAY to a client that waits for the settings before its first request', async (t) => {
    const { close, socket, received, goaways } = await connected(t);
    close();
    socket.write(Buffer.concat([GREETING, http2Frame(PING, 0, 0, Buffer.alloc(8))]));
    await received(PING);
    assert.deepEqual(goaways(), []);
    socket.write(put(1));
    await received(DATA, 1);
  });

  it('does not wait out the grace period for a silent client', async (t) => {
    const { close, socket, received, ended, goaways } = await connected(t);
    socket.write(GREETING);
    await received(SETTINGS);
    close();
    await ended;
    assert.deepEqual(goaways(), [ALL_STREAMS, 0]);
  });
});
