import assert from 'node:assert/strict';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { containErrors } from './ledger.ts';

test('a reply that cannot be parsed ends the connection to Redis, not the process', async () => {
  const stream = new PassThrough();
  containErrors(stream);
  stream.on('data', () => {
    throw new RangeError('cannot parse');
  });
  stream.write('+OK\r\n');
  const [error] = await once(stream, 'error');
  assert.deepEqual([error.message, stream.destroyed], ['cannot parse', true]);
});
