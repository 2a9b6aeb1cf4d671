/** Tests what `h2spec` cannot see: memory, fairness and the known kinds of abuse. It runs in `test/interop`. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { describe, it, type TestContext } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../test/support/http2-frames.ts';
import {
  data,
  headers,
  POST,
  RawClient,
  type Served,
  STREAM_WINDOW,
  setting,
  windowUpdate,
} from '../test/raw-client.ts';
import { encodeFields, HpackDecoder } from './hpack.ts';
import { Flag, FrameType, Http2Code, Setting, UINT31_MAX, uint32s } from './protocol.ts';
import type { Http2ServerOptions } from './server-connection.ts';

const OK = encodeFields([':status', '200']);
const PING = http2Frame(FrameType.PING, 0, 0, Buffer.alloc(8));
const FULL_FRAME = Buffer.alloc(16_384);
const WIDE_OPEN = [setting(Setting.INITIAL_WINDOW_SIZE, 2 ** 30), windowUpdate(0, 2 ** 30)];
const { NO_ERROR, PROTOCOL_ERROR, ENHANCE_YOUR_CALM } = Http2Code;

const ids = (count: number): number[] => Array.from({ length: count }, (_, i) => 1 + 2 * i);
const times = (count: number, frame: Buffer): Buffer => Buffer.concat(Array<Buffer>(count).fill(frame));
const cancel = (id: number): Buffer => http2Frame(FrameType.RST_STREAM, 0, id, uint32s(8));

/** Every test also shows that a closed connection leaves nothing in the budget, and no stream open. */
function open(t: TestContext, options: Partial<Http2ServerOptions> = {}): RawClient {
  const client = new RawClient(options);
  t.after(() => {
    client.connection.destroy();
    assert.equal(client.budget.used, 0);
    for (const { events } of client.served) assert.equal(events.at(-1), 'close');
  });
  return client;
}

describe('requests', () => {
  it('arrive the same however their bytes are split', async (t) => {
    const fields = http2Fields([...POST, ['cookie', 'a=1'], ['cookie', 'b=2'], ['__proto__', 'x']]);
    const padded = Buffer.concat([Buffer.from([2, 0, 0, 0, 0, 9]), fields.subarray(0, 7), Buffer.alloc(2)]);
    const bytes = Buffer.concat([
      HTTP2_PREFACE,
      http2Frame(FrameType.SETTINGS, 0),
      http2Frame(FrameType.HEADERS, Flag.PADDED | Flag.PRIORITY, 1, padded),
      http2Frame(FrameType.CONTINUATION, Flag.END_HEADERS, 1, fields.subarray(7)),
      data(1, Buffer.from('\x03hel\0\0\0'), Flag.PADDED),
      data(1, Buffer.from('lo')),
      headers(1, Flag.END_STREAM, http2Fields([['checksum', '1']])),
    ]);
    for (let size = 1; size <= bytes.length; size++) {
      const client = open(t);
      for (let at = 0; at < bytes.length; at += size)
        client.socket.emit('data', bytes.subarray(at, at + size));
      const [{ stream, body, events }] = client.served as [Served];
      assert.deepEqual([stream.headers.cookie, String(body), events], ['a=1; b=2', 'hello', ['end']]);
      assert.ok(Object.hasOwn(stream.headers, '__proto__'));
    }
  });

  it("keep the authorities of etcd's Go clients 3.4 and 3.5.0, and need none", async (t) => {
    const client = open(t);
    const authorities = ['http://10.0.0.1:2379', '#initially=[10.0.0.1:2379]', '/run/etcd.sock', ''];
    const requests = authorities.map((one, i) =>
      headers(1 + 2 * i, 0, http2Fields([[':authority', one], ...POST])),
    );
    await client.greet(...requests, headers(99));
    assert.deepEqual(
      client.served.map(({ stream }) => stream.headers[':authority']),
      [...authorities, undefined],
    );
  });

  it('are reset alone if an HTTP/1.1 server would read them differently', async (t) => {
    const malformed: (readonly [string, string])[][] = [
      [...POST, ['note', 'a\r\nb: c']],
      [...POST, ['no te', 'a']],
      [...POST, ['transfer-encoding', 'chunked']],
      [...POST, ['content-length', '1'], ['content-length', '2']],
      [...POST, ['content-length', '-1']],
      [POST[0], POST[1], [':path', '/a b']],
      [POST[0], POST[1], [':path', 'http://a/']],
      [[':method', 'GET /'], POST[1], POST[2]],
    ];
    const client = open(t);
    await client.greet(
      ...malformed.map((fields, i) => headers(1 + 2 * i, 0, http2Fields(fields))),
      headers(99),
    );
    for (const id of ids(malformed.length)) assert.deepEqual(client.resets(id), [PROTOCOL_ERROR], `${id}`);
    assert.equal(client.served.length, 1);
  });

  it('may go on for a while after the server has reset them', async (t) => {
    const client = open(t, { onStream: (stream) => stream.end(OK) });
    await client.greet(headers(1));
    await client.send(times(5000, data(1, Buffer.alloc(20))), headers(1, Flag.END_STREAM, Buffer.alloc(0)));
    assert.deepEqual([client.resets(1), client.goAway], [[NO_ERROR], undefined]);
  });

  it('are buffered up to their window while paused, and then delivered in order', async (t) => {
    const client = open(t);
    await client.greet(headers(1));
    const [served] = client.served as [Served];
    served.stream.pause();
    const body = randomBytes(STREAM_WINDOW);
    const frames: Buffer[] = [];
    for (let at = 0; at < body.length; at += 999) frames.push(data(1, body.subarray(at, at + 999)));
    await client.send(...frames, data(1, Buffer.alloc(0), Flag.END_STREAM));
    assert.deepEqual([served.body.length, served.events, client.budget.used], [0, [], STREAM_WINDOW]);
    served.stream.resume();
    await client.send();
    assert.ok(served.body.equals(body));
    assert.deepEqual([served.events, client.budget.used], [['end'], 0]);
  });

  it('are reset beyond their window, which grows only as they are read', async (t) => {
    const client = open(t);
    await client.greet(headers(1), headers(3));
    client.served[0]?.stream.pause();
    const frames = STREAM_WINDOW / FULL_FRAME.length + 1;
    await client.send(times(frames, data(1, FULL_FRAME)), times(frames, data(3, FULL_FRAME)));
    assert.deepEqual([client.resets(1), client.resets(3)], [[Http2Code.FLOW_CONTROL_ERROR], []]);
    assert.equal(client.of(FrameType.WINDOW_UPDATE, 1).length, 0);
    assert.equal(client.of(FrameType.WINDOW_UPDATE, 3).length, 4);
    // The paused stream does not use up the window of the connection.
    assert.equal(client.of(FrameType.WINDOW_UPDATE, 0).length, 2);
  });
});

describe('responses', () => {
  it('of one event-loop iteration leave in one write', async (t) => {
    const client = open(t);
    await client.greet(...ids(50).map((id) => headers(id, Flag.END_STREAM)));
    const before = client.writes;
    for (const { stream } of client.served) {
      await Promise.resolve();
      stream.respond(OK);
      stream.write(Buffer.from('hello'));
      stream.end(OK);
    }
    await client.send();
    assert.equal(client.writes - before, 1);
    assert.equal(client.of(FrameType.HEADERS).length, 100);
  });

  it('obey both windows, and a change of the initial one', async (t) => {
    const client = open(t);
    await client.greet(setting(Setting.INITIAL_WINDOW_SIZE, 10), headers(1, Flag.END_STREAM));
    const [{ stream, events }] = client.served as [Served];
    const body = randomBytes(100_000);
    stream.respond(OK);
    for (let at = 0; at < body.length; at += 50) stream.write(body.subarray(at, at + 50));
    stream.end();
    const steps = [
      [PING, 10],
      [Buffer.concat([setting(Setting.INITIAL_WINDOW_SIZE, 0), windowUpdate(1, 15)]), 15],
      [setting(Setting.INITIAL_WINDOW_SIZE, 1_000_000), 65_535],
      [windowUpdate(0, 34_464), 99_999],
    ] as const;
    for (const [frame, length] of steps) {
      await client.send(frame);
      assert.equal(client.body(1).length, length);
      // A piece stays in memory until its last byte has been sent. Those after the first are joined in twenties.
      const freed = length < 50 ? 0 : 50 + 1000 * Math.floor((length - 50) / 1000);
      assert.equal(stream.unsentBytes, body.length - freed);
    }
    assert.deepEqual(events, ['end']);
    await client.send(windowUpdate(0, 1));
    assert.ok(client.body(1).equals(body));
    assert.deepEqual(events, ['end', 'close']);
  });

  it('are not kept as one buffer for each tiny write while they wait', async (t) => {
    const client = open(t);
    await client.greet(...WIDE_OPEN, headers(1));
    const [{ stream }] = client.served as [Served];
    stream.write(Buffer.alloc(1_000_000));
    const tail = Buffer.from(Array.from({ length: 5000 }, (_, i) => i));
    for (const byte of tail) stream.write(Buffer.of(byte));
    await client.send();
    assert.deepEqual(client.body(1).subarray(1_000_000), tail);
    assert.ok(client.of(FrameType.DATA).length < 200);
  });

  it('are sent round-robin, so that a short one does not wait for a long one', async (t) => {
    const client = open(t);
    await client.greet(...WIDE_OPEN, headers(1), headers(3));
    const [long, short] = client.served as [Served, Served];
    assert.equal(long.stream.write(Buffer.alloc(20_000_000)), false);
    short.stream.write(Buffer.alloc(10));
    await client.send();
    assert.ok(client.of(FrameType.DATA).findIndex(({ streamId }) => streamId === 3) < 12);
    assert.ok(client.writes > 100, 'the long one is copied in many event-loop iterations');
    assert.deepEqual([client.body(1).length, long.events], [20_000_000, ['drain']]);
  });

  it('may have headers longer than a frame, and state a table size after the client has set one', async (t) => {
    const fields = ['grpc-message', 'x'.repeat(40_000)];
    const client = open(t, { onStream: (stream) => stream.end(encodeFields(fields)) });
    await client.greet(setting(Setting.HEADER_TABLE_SIZE, 0), headers(1, Flag.END_STREAM));
    const frames = client.frames.filter(({ streamId }) => streamId === 1);
    assert.deepEqual(
      frames.map(({ flags }) => flags),
      [Flag.END_STREAM, 0, Flag.END_HEADERS],
    );
    const block = Buffer.concat(frames.map(({ payload }) => payload));
    assert.equal(block[0], 0x20);
    assert.equal(new HpackDecoder().decode(block, 50_000)?.[0]?.value, fields[1]);
  });
});

describe('abuse', () => {
  const FLOODS: Record<string, readonly Buffer[]> = {
    'streams that are cancelled at once': ids(3000).flatMap((id) => [headers(id), cancel(id)]),
    'streams that the server is made to reset': ids(3000).flatMap((id) => [headers(id), windowUpdate(id, 0)]),
    'malformed requests': ids(3000).map((id) => headers(id, 0, Buffer.alloc(0))),
    'empty CONTINUATION frames': [
      http2Frame(FrameType.HEADERS, 0, 1),
      times(3000, http2Frame(FrameType.CONTINUATION, 0, 1)),
    ],
    'headers that never end': [
      http2Frame(FrameType.HEADERS, 0, 1),
      times(5, http2Frame(FrameType.CONTINUATION, 0, 1, FULL_FRAME)),
    ],
    pings: [times(3000, PING)],
    'changes of the initial window': [times(200, setting(Setting.INITIAL_WINDOW_SIZE, 1))],
  };
  for (const [name, frames] of Object.entries(FLOODS)) {
    it(`a flood of ${name} ends the connection`, async (t) => {
      t.mock.method(performance, 'now', () => 0);
      const client = open(t);
      await client.greet(...frames);
      assert.equal(client.goAway, ENHANCE_YOUR_CALM);
      assert.ok(client.served.length <= 1000);
    });
  }

  it('a header name that is too long to be hashed gets 431', async (t) => {
    const client = open(t);
    const block = Buffer.concat([http2Fields(POST), encodeFields(['n'.repeat(16_384), 'a'])]);
    await client.greet(
      http2Frame(FrameType.HEADERS, 0, 1, block.subarray(0, 10_000)),
      http2Frame(FrameType.CONTINUATION, Flag.END_HEADERS, 1, block.subarray(10_000)),
    );
    assert.deepEqual(client.of(FrameType.HEADERS, 1)[0]?.payload, encodeFields([':status', '431']));
    assert.deepEqual(client.served, []);
  });

  it('headers that expand beyond the limit get 431, and the table stays in step', async (t) => {
    const client = open(t);
    const indexed = Buffer.from(encodeFields(['note', 'n'.repeat(3000)])).fill(0x40, 0, 1);
    const newest = (count: number) => Buffer.alloc(count, 0x80 | 62);
    await client.greet(
      headers(1, 0, Buffer.concat([http2Fields(POST), indexed, newest(30)])),
      headers(3, 0, Buffer.concat([http2Fields(POST), newest(3)])),
      headers(5, 0, Buffer.concat([http2Fields(POST), newest(1)])),
    );
    for (const id of [1, 3])
      assert.deepEqual(client.of(FrameType.HEADERS, id)[0]?.payload, encodeFields([':status', '431']));
    assert.deepEqual(
      client.served.map(({ stream }) => stream.headers.note?.length),
      [3000],
    );
  });

  it('a client that reads nothing is sent little, is charged for it, and is not read any more', async (t) => {
    const client = open(t, { onStream: (stream) => stream.end(encodeFields(['note', 'n'.repeat(1000)])) });
    await client.greet();
    client.stopReading();
    for (let round = 0; round < 10; round++) {
      await client.send(...ids(500).map((id) => headers(id + 1000 * round, Flag.END_STREAM)));
    }
    assert.ok(client.budget.used > 1_000_000 && client.budget.used < 1_600_000, `${client.budget.used}`);
    await client.readAgain();
    assert.deepEqual([client.of(FrameType.HEADERS).length, client.budget.used], [5000, 0]);
  });

  it('wide windows do not move a body into the socket of a client that reads nothing', async (t) => {
    const client = open(t);
    await client.greet(...WIDE_OPEN, headers(1));
    client.stopReading();
    client.served[0]?.stream.write(Buffer.alloc(10_000_000));
    await client.send();
    assert.ok(client.socket.writableLength < 150_000);
  });

  it('partial frames, partial headers and paused bodies are evicted when the budget is full', async (t) => {
    const partials = [
      data(1, FULL_FRAME).subarray(0, 20),
      http2Frame(FrameType.HEADERS, 0, 3, FULL_FRAME),
      data(1, Buffer.alloc(5)),
    ];
    for (const partial of partials) {
      const client = open(t, { budget: new MemoryBudget(10_000) });
      await client.greet(headers(1));
      client.served[0]?.stream.pause();
      await client.send(partial);
      assert.deepEqual([client.served[0]?.events, client.budget.used], [['close'], 0]);
    }
  });
});

describe('the end of a connection', () => {
  it('comes when the preface or the settings do not', async (t) => {
    for (const beginning of [HTTP2_PREFACE.subarray(0, 10), HTTP2_PREFACE]) {
      const { socket } = open(t, { prefaceTimeoutMs: 20 });
      socket.push(beginning);
      await once(socket, 'close');
    }
  });

  it('is explained, and does not wait for a client that goes on', async (t) => {
    const client = open(t);
    const closed = once(client.socket, 'close');
    await client.greet(headers(1), windowUpdate(0, UINT31_MAX), headers(3));
    assert.equal(String(client.frames.at(-1)?.payload.subarray(8)), 'a window exceeds 2^31-1');
    assert.equal(client.served.length, 1);
    await closed;
  });

  it('drops the requests that were read before the socket was destroyed', async (t) => {
    const onStream = t.mock.fn((): void => void client.socket.destroy());
    const client = open(t, { onStream });
    await client.greet();
    client.socket.emit('data', Buffer.concat([headers(1), headers(3)]));
    client.socket.emit('data', headers(5));
    await once(client.connection, 'close');
    assert.equal(onStream.mock.callCount(), 1);
  });

  it('comes when a write fails', async (t) => {
    const client = open(t);
    await client.greet(headers(1));
    client.socket.destroy(new Error('write EPIPE'));
    await once(client.connection, 'close');
  });

  it('waits for the open streams after the last GOAWAY, and ignores new ones', async (t) => {
    const client = open(t);
    await client.greet(headers(1, Flag.END_STREAM));
    client.connection.drain();
    await client.send(headers(3), data(3, FULL_FRAME));
    assert.deepEqual([client.served.length, client.resets(3), client.socket.writableEnded], [1, [], false]);
    client.served[0]?.stream.end(OK);
    await client.send();
    assert.deepEqual([client.frames.at(-1)?.payload, client.socket.writableEnded], [OK, true]);
  });
});

it('closes the many streams of a lost connection over several event-loop iterations', (t) => {
  const deferredWork: (() => void)[] = [];
  const later = (work: () => void) => {
    deferredWork.push(work);
    return () => {};
  };
  const client = open(t, { later, concurrentStreams: 1000 });
  const requests = ids(1000).map((id) => headers(id, 0));
  client.socket.emit('data', Buffer.concat([HTTP2_PREFACE, http2Frame(FrameType.SETTINGS, 0), ...requests]));
  let closed = 0;
  deferredWork.push(() => client.connection.destroy());
  for (const work of deferredWork) {
    work();
    const before = closed;
    closed = client.served.filter(({ stream }) => stream.closed).length;
    assert.ok(closed - before <= 64, `${closed - before} streams in one event-loop iteration`);
  }
  assert.equal(closed, 1000);
});
