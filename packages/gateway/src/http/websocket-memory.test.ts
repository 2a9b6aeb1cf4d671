import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import { UnfinishedMessage } from './websocket-memory.ts';

function frame(first: number, length: number): Buffer {
  const extended = Buffer.alloc(length < 126 ? 0 : length < 65_536 ? 2 : 8);
  if (extended.length === 2) extended.writeUInt16BE(length);
  if (extended.length === 8) extended.writeUInt32BE(length, 4);
  const short = extended.length === 0 ? length : extended.length === 2 ? 126 : 127;
  return Buffer.concat([Buffer.from([first, 0x80 | short]), extended, Buffer.alloc(4 + length, 0xff)]);
}

test('a message counts from its first frame to its last, however the input is split', async () => {
  const data = fc.record({
    first: fc.constantFrom(0x00, 0x80),
    length: fc.constantFrom(0, 1, 125, 126, 70_000),
  });
  const pong = fc.record({ first: fc.constant(0x8a), length: fc.nat(125) });
  await fc.assert(
    fc.property(fc.array(fc.oneof(data, pong)), fc.integer({ min: 1, max: 20 }), (frames, cut) => {
      const message = new UnfinishedMessage();
      let payloadBytes: number | undefined;
      for (const { first, length } of frames) {
        const bytes = frame(first, length);
        message.push(bytes.subarray(0, cut));
        const kept = message.push(bytes.subarray(cut));
        if (first !== 0x8a) payloadBytes = first === 0x80 ? undefined : (payloadBytes ?? 0) + length;
        assert.ok(payloadBytes === undefined ? kept === 0 : kept > payloadBytes);
      }
    }),
  );
});

test('a segment of one byte is charged for the buffer that it came in', () => {
  const message = new UnfinishedMessage();
  const before = message.push(frame(0x80, 100).subarray(0, 10));
  assert.ok(message.push(new Uint8Array(1)) - before > 300);
});
