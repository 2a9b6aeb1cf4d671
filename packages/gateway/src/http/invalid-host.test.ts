import assert from 'node:assert/strict';
import type { IncomingMessage } from 'node:http';
import { test } from 'node:test';
import { hasInvalidHost } from './invalid-host.ts';

test('a host that is longer than any name in DNS is kept from the parser of URLs', () => {
  const isOdd = (host: string) => hasInvalidHost({ headers: { host } } as IncomingMessage);
  assert.deepEqual(['a.example:2379', '[::1]:2379', 'a.'.repeat(150)].map(isOdd), [false, false, true]);
});
