import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filterTrailers, splitHeaders } from './exchange.ts';

test('headers go on in their case and order, except those of one connection', () => {
  assert.deepEqual(splitHeaders(['Via', 'a', 'Host', 'orders', 'X-Id', '7', 'VIA', 'b']), {
    headers: ['Via', 'a', 'X-Id', '7', 'VIA', 'b'],
    parsedHeaders: { via: 'a, b', host: 'orders' },
  });
});

test('Connection removes the headers that it names, but never the length', () => {
  const { headers } = splitHeaders([
    'Connection',
    'Content-Length, X-ID',
    'x-Id',
    '7',
    'Content-Length',
    '0',
  ]);
  assert.deepEqual(headers, ['Content-Length', '0']);
});

test('trailers lose the fields that the proxy reads', () => {
  assert.deepEqual(filterTrailers(['Baggage', 'a=1', 'X-Sum', 'host', 'Host', 'b']), ['X-Sum', 'host']);
});
