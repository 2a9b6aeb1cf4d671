import assert from 'node:assert/strict';
import { test } from 'node:test';
import { detectAfterFirstLine, detectProtocol } from './protocol-detection.ts';

test('HTTP is never mistaken for another protocol, wherever its first packet ends', () => {
  for (const [start, protocol] of [
    ['GET /', 'http1'],
    ['OPTIONS *', 'http1'],
    ['PUT https://', 'http1'],
    ['CONNECT ', 'http1'],
    ['PRI * HTTP/2.0', 'http2'],
  ] as const) {
    const bytes = Buffer.from(start);
    for (let end = 1; end < bytes.length; end++)
      assert.equal(detectProtocol(bytes.subarray(0, end)), undefined, start);
    assert.equal(detectProtocol(bytes), protocol);
  }
});

test('TLS, PostgreSQL and Redis are plain TCP', () => {
  for (const start of ['\x16\x03\x01', '\0\0\0\x08', '*1\r\n', 'PING\r\n', 'GET key\r\n'])
    assert.equal(detectProtocol(Buffer.from(start)), 'tcp', start);
});

test('where HTTP is expected, a request line with any method may arrive in pieces', () => {
  for (const line of ['purge /a HTTP/1.1\r\n', '\nM-SEARCH  * HTTP/1.1\r\n']) {
    const bytes = Buffer.from(line);
    for (let end = 1; end < bytes.length; end++)
      assert.equal(detectAfterFirstLine(bytes.subarray(0, end)), undefined);
    assert.equal(detectAfterFirstLine(bytes), 'http1');
  }
});
