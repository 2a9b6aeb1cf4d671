import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText, decodeVerbatim } from './decode-text.ts';

test('a byte order mark is dropped, or kept for a text that is stored as written', () => {
  const bytes = Buffer.from('\uFEFFgrüß \uFFFD');
  assert.equal(decodeText(bytes), 'grüß \uFFFD');
  assert.equal(decodeVerbatim(bytes), '\uFEFFgrüß \uFFFD');
  assert.equal(decodeText(new Uint8Array()), '');
});

test('Windows-1252 is named, with its first line', () => {
  const bytes = Buffer.concat([Buffer.from('a: ü\uFFFD\r\n\r\n'), Buffer.from('b: café\nc: é', 'latin1')]);
  assert.throws(() => decodeText(bytes), {
    name: 'EncodingError',
    message: 'the text is not UTF-8 (line 3 may be Windows-1252): save it as UTF-8',
  });
});

test('UTF-16 is named in both byte orders, with or without its mark', () => {
  for (const text of ['\uFEFF{"a":1}', '{"a":1}']) {
    for (const bytes of [Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
      assert.throws(() => decodeText(bytes), {
        message: 'the text is not UTF-8 (it is UTF-16): save it as UTF-8',
      });
  }
  assert.throws(() => decodeText(Uint8Array.of(0xff, 0xfe, 0, 0, 0x31, 0, 0, 0)), /UTF-32/);
});
