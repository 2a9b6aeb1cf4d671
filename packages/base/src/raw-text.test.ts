import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rawBytes, rawText } from './raw-text.ts';

test('every sequence around the edges of UTF-8 comes back as the same bytes', () => {
  const edges = [0x2f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc2, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xff];
  for (const a of edges)
    for (const b of edges)
      for (const c of [0x2f, 0x80, 0xbf]) {
        const bytes = Uint8Array.of(a, b, c, 0x80, 0xff);
        assert.deepEqual(rawBytes(rawText(bytes)), bytes);
      }
  assert.equal(rawText(Uint8Array.of(0xc3, 0xa9, 0xff)), 'é\udcff');
});
