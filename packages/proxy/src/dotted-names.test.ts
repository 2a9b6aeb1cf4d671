import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { splitDottedName } from './dotted-names.ts';

const SERVICES = new Set(['orders', 'orders.v1', 'preview']);
const IN_LANES = [{ service: 'orders', lane: 'preview' }];

test('the examples of the reference hold', () => {
  const page = readFileSync(new URL('../../../docs/reference/proxy.md', import.meta.url), 'utf8');
  const rows = [...page.matchAll(/^\| `(\S+)\.localhost` \| `(\S+)` \| (?:`(\S+)`|none) \|/gm)];
  assert.notEqual(rows.length, 0);

  for (const [, labels = '', service, lane] of rows)
    assert.deepEqual(splitDottedName(labels, SERVICES, IN_LANES), lane ? { service, lane } : { service });
});

test('a lane without instances yields to a service of its name', () => {
  assert.deepEqual(splitDottedName('orders.preview', SERVICES, []), { service: 'preview' });
});

test('a service that runs only in a lane is found behind a tenant', () => {
  const instance = { service: 'cart', lane: 'alice' };
  assert.deepEqual(splitDottedName('acme.cart.alice', SERVICES, [instance]), instance);
});

test('a name with a cluster keeps it, and has no lane', () => {
  assert.deepEqual(splitDottedName('acme.orders.eu.cluster', SERVICES, []), { service: 'orders.eu.cluster' });
  assert.deepEqual(splitDottedName('orders.a.eu.cluster', SERVICES, []), { service: 'orders.a.eu.cluster' });
});
