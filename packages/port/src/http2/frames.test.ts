import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { HTTP2_PREFACE, http2Frame } from '../../../../test/support/http2-frames.ts';
import { Http2Frames } from './frames.ts';

const TYPE = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  ping: 6,
  window: 8,
  more: 9,
} as const;
const END_STREAM = 1;
const END_HEADERS = 4;
const frame = (type: number, flags: number, payload: Uint8Array, stream = 0) =>
  http2Frame(type, flags, stream, payload);
const SETTINGS = frame(TYPE.settings, 0, Buffer.alloc(0));
const string = (text: string) => Buffer.concat([Buffer.from([text.length]), Buffer.from(text, 'latin1')]);
/** A literal with a name of the static table; 0x40 keeps it in the table, 0 does not. */
const literal = (kind: number, name: number, text: string) =>
  Buffer.concat([Buffer.from([kind | name]), string(text)]);
/** POST, http, a path with a slash, and what follows. */
const fields = (...more: readonly Buffer[]) =>
  Buffer.concat([Buffer.from([0x83, 0x86]), literal(0x40, 4, '/a#b'), ...more]);
const request = (stream: number, ...more: readonly Buffer[]) =>
  frame(TYPE.headers, END_HEADERS, fields(...more), stream);
const reset = (stream: number, code: number) => frame(TYPE.reset, 0, Buffer.from([0, 0, 0, code]), stream);
/** Of etcd's client 3.5.0, and as Node is to see it. */
const [AUTHORITY, MENDED] = ['#initially=[127.0.0.1:2379]', '_initially=[127.0.0.1:2379]'];

function run(chunks: readonly Buffer[], bytesSent = 0) {
  const passed: Buffer[] = [];
  const replies: Buffer[] = [];
  const refusals: number[] = [];
  const frames = new Http2Frames({
    pass: (bytes) => void passed.push(bytes),
    reply: (bytes) => void replies.push(bytes),
    refuse: (code) => void refusals.push(code),
    bytesSent: () => bytesSent,
    nowMs: () => 0,
  });
  for (const chunk of [HTTP2_PREFACE, SETTINGS, ...chunks]) frames.push(chunk);
  const all = Buffer.concat(passed);
  return { frames, passed: all.subarray(HTTP2_PREFACE.length + SETTINGS.length), replies, refusals };
}

/** Reads what passed; throws where no frame begins. */
function framesOf(bytes: Buffer): { type: number; flags: number; payload: Buffer }[] {
  const frames = [];
  for (let at = 0; at < bytes.length; ) {
    const length = bytes.readUIntBE(at, 3);
    assert.ok(at + 9 + length <= bytes.length);
    frames.push({
      type: bytes[at + 3] as number,
      flags: bytes[at + 4] as number,
      payload: bytes.subarray(at + 9, at + 9 + length),
    });
    at += 9 + length;
  }
  return frames;
}

describe('the frames of a client on their way to Node', () => {
  const bad = request(1, literal(0x40, 1, AUTHORITY));
  const mended = request(1, literal(0x40, 1, MENDED));
  const data = frame(TYPE.data, END_STREAM, Buffer.from('#/#'), 1);

  it('have their authorities mended and nothing else, in whatever pieces they come', () => {
    const all = Buffer.concat([bad, data, request(3, Buffer.from([0xbf]))]);
    const expected = Buffer.concat([mended, data, request(3, Buffer.from([0xbf]))]);
    for (let cut = 1; cut < all.length; cut++) {
      const pieces: Buffer[] = [];
      for (let at = 0; at < all.length; at += cut) pieces.push(all.subarray(at, at + cut));
      assert.deepEqual(run(pieces).passed, expected, `pieces of ${cut}`);
    }
  });

  it('pass as the buffer that they came in where there is nothing to mend', () => {
    const passed: Buffer[] = [];
    const pass = (b: Buffer) => void passed.push(b);
    const outlet = { pass, reply() {}, refuse() {}, bytesSent: () => 0, nowMs: () => 0 };
    const frames = new Http2Frames(outlet);
    const chunk = Buffer.concat([HTTP2_PREFACE, SETTINGS, request(1, literal(0x40, 1, 'localhost')), data]);
    frames.push(chunk);
    assert.equal(passed.length, 1);
    assert.equal(passed[0]?.buffer, chunk.buffer);
    assert.deepEqual(passed[0], chunk);
  });

  it('may have the authority anywhere: never indexed, by name, Huffman-coded, behind padding, sent again', () => {
    const named = Buffer.concat([Buffer.from([0x10]), string(':authority'), string('/run/x')]);
    const namedMended = Buffer.concat([Buffer.from([0x10]), string(':authority'), string('_run_x')]);
    assert.deepEqual(run([request(1, named)]).passed, request(1, namedMended));
    // `http://127.0.0.1:2379`, as another program codes it; a name of the dynamic table refers to it.
    const huffman = Buffer.from('418f9d29aee30c044eae05c0b86e09975f', 'hex');
    const [first] = framesOf(run([request(1, huffman)]).passed);
    assert.equal(first?.payload.length, fields(huffman).length);
    assert.ok(!first?.payload.equals(fields(huffman)));
    const again = run([
      bad,
      request(3, literal(0x40, 5, '/'), Buffer.from([0x40 | 63]), string('a b')),
    ]).passed;
    // 62 is the newest: the path of this request, then that before it, the authority, and its path.
    assert.ok(again.includes('a b'), 'the name of a path');
    const byName = run([
      bad,
      frame(TYPE.headers, 5, Buffer.from([0x83, 0x86, 0x84, 0x7e, 1, 0x23]), 3),
    ]).passed;
    assert.ok(byName.subarray(-2).equals(Buffer.from([1, 0x5f])), 'the name of the authority before');
    const block = fields(literal(0x40, 1, AUTHORITY));
    const padded = Buffer.concat([Buffer.from([7, 0, 0, 0, 0, 200]), block, Buffer.alloc(7)]);
    const [frameMended] = framesOf(run([frame(TYPE.headers, 0x2c, padded, 1)]).passed);
    assert.equal(frameMended?.flags, 0x24);
    assert.ok(frameMended?.payload.subarray(5).equals(fields(literal(0x40, 1, MENDED))));
  });

  it('may be cut anywhere by CONTINUATION frames, which never end and cost nothing', () => {
    const block = fields(literal(0x40, 1, AUTHORITY), literal(0x40, 58, 'client'));
    const expected = fields(literal(0x40, 1, MENDED), literal(0x40, 58, 'client'));
    for (let cut = 0; cut <= block.length; cut++) {
      const { passed } = run([
        frame(TYPE.headers, 0, block.subarray(0, cut), 1),
        frame(TYPE.more, END_HEADERS, block.subarray(cut), 1),
      ]);
      assert.deepEqual(Buffer.concat(framesOf(passed).map((one) => one.payload)), expected, `cut at ${cut}`);
    }
    const endless = Buffer.concat([fields(), Buffer.from([0x40 | 58, 0x7f, 0xff, 0xff, 0xff, 0x7f])]);
    const more = frame(TYPE.more, 0, Buffer.alloc(16_384), 1);
    const { passed } = run([frame(TYPE.headers, 0, endless, 1), ...Array<Buffer>(100).fill(more)]);
    assert.equal(passed.length, 9 + endless.length + 100 * more.length, 'nothing is kept back');
    // What was kept back of one frame may be too much for the next.
    const late = frame(TYPE.headers, 0, Buffer.concat([fields(), Buffer.from([0x41, 27, 0x23])]), 1);
    const full = Buffer.concat([Buffer.from(AUTHORITY.slice(1)), literal(0, 58, 'x'), Buffer.alloc(16_355)]);
    const split = framesOf(run([late, frame(TYPE.more, END_HEADERS, full, 1)]).passed);
    assert.deepEqual(
      split.map(({ type, flags }) => `${type} ${flags}`),
      ['1 0', '9 0', '9 4'],
    );
    assert.ok(split.every(({ payload }) => payload.length <= 16_384));
  });

  it('get an authority where they have none, as Node wants one', () => {
    const none = Buffer.from([0x0f, 23, 1, 0x5f]);
    assert.deepEqual(run([request(1)]).passed, request(1, none));
    assert.deepEqual(run([request(1, Buffer.from([0x81]))]).passed, request(1, Buffer.from([1, 1, 0x5f])));
    const trailers = frame(TYPE.headers, 5, literal(0, 58, 'x'), 1);
    assert.deepEqual(run([bad, trailers]).passed, Buffer.concat([mended, trailers]));
  });

  it('are left for Node to refuse where they cannot be read', () => {
    const huge = Buffer.from([0xff, 0xff, 0xff, 1, 0, 0, 0, 0, 1]);
    assert.deepEqual(run([huge]).passed, huge);
    const broken = frame(
      TYPE.headers,
      0x2c,
      Buffer.from([0xff, 0x41, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]),
      1,
    );
    assert.deepEqual(run([broken]).passed, broken);
    const long = request(1, Buffer.from([0x41, 0x7f, 0x81, 0x10]), Buffer.alloc(2176, '#'));
    assert.deepEqual(run([long]).passed, long);
  });

  it('survive random bytes', () => {
    let state = 12345;
    const random = () => {
      state = (state * 1103515245 + 12345) & 0x7fffffff;
      return state >> 8;
    };
    for (let i = 0; i < 3000; i++) {
      const payload = Buffer.from(Array.from({ length: random() % 60 }, random));
      const bytes = frame(random() % 10, random(), payload, random() % 4);
      const cut = random() % bytes.length;
      framesOf(run([bytes.subarray(0, cut), bytes.subarray(cut), bytes]).passed);
    }
  });

  it('end streams and connections that Node would go on with, or the reverse', () => {
    const closed = run([bad, data, data]);
    assert.deepEqual([closed.replies, closed.refusals], [[reset(1, 5)], []], 'data after the end');
    assert.equal(closed.passed.length, bad.length + 2 * data.length, 'which count for the window');
    assert.deepEqual(run([request(5), request(3), bad]).refusals, [5], 'an older stream');
    assert.deepEqual(run([frame(TYPE.priority, 0, Buffer.alloc(5))]).refusals, [1]);
    assert.deepEqual(run([frame(TYPE.priority, 0, Buffer.from([0, 0, 0, 7, 1]), 7)]).refusals, [1]);
    const pong = frame(TYPE.ping, 1, Buffer.alloc(8));
    assert.equal(run([pong, pong]).passed.length, 0, 'answers to no ping');
  });

  it('reset a stream whose window becomes too large, however the updates arrive', () => {
    const widen = (bytes: number) => {
      const payload = Buffer.alloc(4);
      payload.writeUInt32BE(bytes);
      return frame(TYPE.window, 0, payload, 1);
    };
    const most = widen(2 ** 31 - 1);
    const tooLarge = reset(1, 3);
    // 65,535 bytes may wait from the beginning.
    assert.deepEqual(run([request(1), most]).replies, [tooLarge]);
    assert.deepEqual(run([request(1), most, most]).replies, [tooLarge], 'once');
    assert.deepEqual(run([request(1), widen(2 ** 31 - 1 - 65_535)]).replies, [], 'just not too large');
    assert.deepEqual(run([request(1), most], 65_535).replies, [], 'so much may have been sent');
    const none = frame(TYPE.settings, 0, Buffer.from([0, 4, 0, 0, 0, 0]));
    assert.deepEqual(run([none, request(1), most]).replies, [], 'a client that begins with no window');
    assert.deepEqual(run([none, request(1), most, most]).replies, [tooLarge]);
  });

  it('are forgotten by number where a client leaves thousands of streams open', () => {
    const many = Array.from({ length: 10_100 }, (_, i) => request(2 * i + 1, Buffer.from([0x81])));
    const { refusals, replies } = run([...many, frame(TYPE.data, 0, Buffer.alloc(1), 1), data]);
    assert.deepEqual([refusals, replies], [[], []]);
  });
});
