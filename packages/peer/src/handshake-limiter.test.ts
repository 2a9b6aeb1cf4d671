import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PeerHosts } from './handshake-limiter.ts';

test('a peer is known by its latest addresses, in either notation', () => {
  const hosts = new PeerHosts();
  for (let i = 0; i < 100; i++) {
    hosts.add('::ffff:10.0.0.1');
    hosts.add(`10.0.1.${i}`);
  }
  const known = ['10.0.0.1', '::ffff:10.0.1.99', '10.0.1.0', undefined].map((address) => hosts.has(address));
  assert.deepEqual(known, [true, true, false, false]);
});
