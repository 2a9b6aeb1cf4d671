import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KnownInstance } from '@muster/services';
import type { Pool } from 'undici/index.js';
import { Connections, type InstanceConnectionOptions } from './connections.ts';

const open = (url: string, options: InstanceConnectionOptions = {}) =>
  new Connections({ service: 'orders', id: 'a', url } as KnownInstance, options);
const getPool = (connections: Connections) => connections.getPool(false) as Pool;

test('the users of an origin share a pool, which any of them renews and the last one closes', () => {
  const first = open('http://shared/one');
  const second = open('http://shared/two');
  const former = getPool(first);
  assert.equal(getPool(second), former);
  first.renewPool();
  const renewed = getPool(second);
  first.close();
  assert.deepEqual([former.closed, renewed.closed], [true, false]);
  second.close();
  assert.deepEqual([renewed.closed, getPool(open('http://shared')).closed], [true, false]);
});

test('a pool with TLS settings of its own is not shared, and its end leaves the shared pool alone', () => {
  const own = open('https://secure', { getTls: () => ({ rejectUnauthorized: false }) });
  const shared = getPool(open('https://secure'));
  assert.notEqual(getPool(own), shared);
  own.close();
  assert.equal(getPool(open('https://secure')), shared);
  assert.equal(shared.closed, false);
});
