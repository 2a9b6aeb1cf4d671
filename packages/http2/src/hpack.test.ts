import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { ClientPort } from '../../http-server/src/client-port.ts';
import { ConnectionLimiter } from '../../http-server/src/connections/connection-limiter.ts';
import { encodeFields, HpackDecoder } from './hpack.ts';
import { Http2Code } from './protocol.ts';

const decode = (decoder: HpackDecoder, hex: string) =>
  decoder.decode(Buffer.from(hex, 'hex'), 65_536)?.flatMap(({ name, value }) => [name, value]);

test('the requests of RFC 7541, appendix C.4, share their table', () => {
  const decoder = new HpackDecoder();
  const first = [':method', 'GET', ':scheme', 'http', ':path', '/', ':authority', 'www.example.com'];
  assert.deepEqual(decode(decoder, '828684418cf1e3c2e5f23a6ba0ab90f4ff'), first);
  assert.deepEqual(decode(decoder, '828684be5886a8eb10649cbf'), [...first, 'cache-control', 'no-cache']);
  assert.deepEqual(decode(decoder, '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf')?.slice(6), [
    ':authority',
    'www.example.com',
    'custom-key',
    'custom-value',
  ]);
});

test('the static table ends where it should', () => {
  assert.deepEqual(decode(new HpackDecoder(), '90bd'), [
    'accept-encoding',
    'gzip, deflate',
    'www-authenticate',
    '',
  ]);
});

test('blocks that cannot be decoded are compression errors', () => {
  const blocks = {
    'index 0': '80',
    'an index beyond the table': 'be',
    'an index that a smaller table has evicted': '4001610162|20be',
    'a table larger than announced': '3fe21f',
    'a size update after a field': '8220',
    'an endless integer': 'ffffffffffffffffff',
    'a truncated string': '000561',
    'a missing value': '01',
    'a whole byte of padding': '0181ff',
    'padding of zeros': '018118',
    'the end-of-string symbol': '0184ffffffff',
  };
  for (const [name, hex] of Object.entries(blocks)) {
    const decoder = new HpackDecoder();
    const all = () => hex.split('|').map((block) => decode(decoder, block));
    assert.throws(all, { code: Http2Code.COMPRESSION_ERROR }, name);
  }
});

test('encoded fields of any length are decoded again', () => {
  for (const length of [0, 126, 127, 128, 254, 255, 256, 16_510, 16_511]) {
    const fields = [':status', '200', 'note', 'é'.repeat(length)];
    assert.deepEqual(decode(new HpackDecoder(), encodeFields(fields).toString('hex')), fields);
  }
});

test("nghttp2's encoder is understood: each Huffman code of a legal value, and evictions", async (t) => {
  let seen: IncomingHttpHeaders = {};
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0'],
    http: {
      request(req, res) {
        seen = req.headers;
        res.end();
      },
      shouldUpgrade: () => false,
      upgrade() {},
    },
    limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
    connectionLimiter: new ConnectionLimiter(1),
  });
  const session = connect(`http://${port.addresses[0]}`);
  t.after(() => {
    session.destroy();
    port.destroy();
  });
  for (let code = 0x20; code <= 0xff; code++) {
    if (code === 0x7f) continue;
    // Among letters with short codes, even the longest code makes Huffman coding worthwhile.
    const fresh = `aaaaaaaa${String.fromCharCode(code)}eeeeeeee`;
    const recurring = String(code % 7).repeat(100);
    await once(session.request({ fresh, recurring }).resume(), 'end');
    assert.deepEqual([seen.fresh, seen.recurring], [fresh, recurring]);
  }
});
