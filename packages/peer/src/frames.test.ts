import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { concatBytes } from '@muster/base';
import { fc } from '../../../test/support/fast-check.ts';
import { scaleRuns } from '../../../test/support/stress.ts';
import {
  batchMessages,
  buildFrame,
  FRAME,
  frameHead,
  MalformedFrame,
  type PeerFrame,
  PeerFrameReader,
} from './frames.ts';
import {
  decodeAnswer,
  decodeHello,
  encodeHello,
  encodeRefusal,
  encodeWelcome,
  findRefusal,
  type Hello,
} from './handshake.ts';

const MAX = 4096;

/** Feeds the stream in pieces cut at the given lengths. */
function read(stream: Uint8Array, cuts: readonly number[], maxBytes = MAX): PeerFrame[] {
  const reader = new PeerFrameReader(maxBytes);
  const frames: PeerFrame[] = [];
  let at = 0;
  for (let i = 0; at < stream.length; i++) {
    const length = cuts.length === 0 ? stream.length : Math.max(1, cuts[i % cuts.length] as number);
    reader.push(stream.subarray(at, at + length), (frame) => frames.push(frame) > 0);
    at += length;
  }
  return frames;
}

const hello: Hello = {
  processId: 3n,
  versionMin: 2,
  versionMax: 2,
  kind: 'messages',
  clusterId: 5n,
  from: 1n,
  to: 2n,
  serverVersion: '0.1.0',
  urls: ['http://10.0.0.1:2380'],
  epochs: [9n, 8n],
};

describe('frames', () => {
  it('come out as they went in, however the stream is cut', async () => {
    const payload = fc.uint8Array({ maxLength: 200 });
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.integer({ min: 1, max: 255 }), payload)),
        fc.array(fc.nat(50)),
        (frames, cuts) => {
          const stream = concatBytes(
            ...frames.map(([type, body]) => buildFrame(type, (writer) => writer.raw(body))),
          );
          const back = read(stream, cuts);
          assert.deepEqual(
            back.map((frame) => [frame.type, [...frame.payload]]),
            frames.map(([type, body]) => [type, [...body]]),
          );
        },
      ),
    );
  });

  it('with one flipped bit are refused, or wait for bytes that never come', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 1, maxLength: 100 }), fc.nat(), fc.nat(7), (body, at, bit) => {
        const stream = buildFrame(FRAME.batch, (writer) => writer.raw(body));
        const position = at % stream.length;
        stream[position] = (stream[position] as number) ^ (1 << bit);
        try {
          assert.deepEqual(read(stream, []), []);
        } catch (error) {
          assert.ok(error instanceof MalformedFrame, String(error));
        }
      }),
      { numRuns: scaleRuns(2000) },
    );
  });

  it('longer than the limit are refused before anything is allocated for them', () => {
    const stream = buildFrame(FRAME.batch, (writer) => writer.raw(new Uint8Array(MAX)));
    assert.throws(() => read(stream.subarray(0, 8), []), /a frame of 4097 bytes; expected 1 to 4096/);
    assert.throws(() => read(new Uint8Array(8), []), /a frame of 0 bytes/);
  });

  it('may carry a payload that is written apart from their head', () => {
    const payload = new Uint8Array(100).fill(9);
    const [frame] = read(concatBytes(frameHead(FRAME.snapshotChunk, payload), payload), [7]);
    assert.deepEqual(frame, { type: FRAME.snapshotChunk, payload });
  });

  it('of batches refuse a message that overruns them', () => {
    const payload = Uint8Array.of(5, 0, 0, 0, 1, 2);
    assert.throws(() => [...batchMessages({ type: FRAME.batch, payload })], MalformedFrame);
  });
});

describe('the handshake', () => {
  const one = (bytes: Uint8Array): PeerFrame => read(bytes, [])[0] as PeerFrame;
  const self = { clusterId: 5n, id: 2n, serverVersion: '0.1.0', epochs: () => [10n, 9n], processId: 1n };
  const refusal = (change: Partial<Hello>, knows = true) =>
    findRefusal({ ...hello, ...change }, self, () => (knows ? 'member' : 'unknown'));

  it('carries who calls whom', () => {
    assert.deepEqual(decodeHello(one(encodeHello(hello))), hello);
    const welcome = { version: 1, id: 2n, serverVersion: '0.1.0', processId: 4n };
    assert.deepEqual(decodeAnswer(one(encodeWelcome(welcome))), { type: 'welcome', welcome });
    const refused = { code: 'busy', reason: 'later' } as const;
    assert.deepEqual(decodeAnswer(one(encodeRefusal(refused))), { type: 'refused', refusal: refused });
  });

  it('is refused with the reason', () => {
    assert.equal(refusal({}), undefined);
    assert.match(
      refusal({ versionMin: 7, versionMax: 8 })?.reason ?? '',
      /speaks peer protocol 7 to 8, this member speaks 2 to 3/,
    );
    assert.match(refusal({ versionMin: 1, versionMax: 1 })?.reason ?? '', /upgrade the older one/);
    assert.match(
      refusal({ clusterId: 6n })?.reason ?? '',
      /cluster ID mismatch: the caller's is 6, this member's is 5/,
    );
    assert.match(refusal({ to: 3n })?.reason ?? '', /wants member 3, this is member 2/);
    assert.match(
      refusal({ epochs: [8n] })?.reason ?? '',
      /has the data of store 8, this member that of store a/,
    );
    assert.equal(refusal({ epochs: [11n, 10n, 9n] }), undefined, 'it is ahead');
    assert.equal(refusal({ epochs: [11n, 9n] })?.code, 'other-store', 'it has gone another way');
    assert.equal(refusal({ epochs: [] }), undefined, 'it has nothing yet');
    assert.match(refusal({}, false)?.reason ?? '', /member 1 is not in this member's cluster/);
  });

  it('of something else is not taken for one', async () => {
    const http = new TextEncoder().encode('GET /version HTTP/1.1\r\nHost: x\r\n\r\n');
    assert.throws(() => read(http, []), MalformedFrame);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (payload) => {
        assert.throws(() => decodeHello({ type: FRAME.hello, payload }), MalformedFrame);
      }),
    );
  });
});
