import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect } from '@muster/sdk';

test('the timeout of connect is the default of calls to a registry that does not answer', async (t) => {
  const silent = createServer().listen(0, '127.0.0.1');
  await once(silent, 'listening');
  t.after(() => silent.close().closeAllConnections());
  const endpoints = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  await using muster = connect({ endpoints, timeout: '150ms', logger: { info() {}, warn() {} } });
  const after = (ms: number) => ({ code: 'DEADLINE', message: new RegExp(`within ${ms} ms`) });
  await Promise.all([
    assert.rejects(muster.kv.get('a'), after(150)),
    assert.rejects(
      muster.kv.update('a', () => 'b'),
      after(150),
    ),
    assert.rejects(muster.leases.grant('5s'), after(150)),
    assert.rejects(muster.services.names(), after(150)),
    assert.rejects(muster.kv.get('a', { timeout: 300 }), after(300)),
    assert.rejects(muster.fetch('http://orders.muster/'), after(1000)),
  ]);
});

test('a timeout that cannot be meant is refused at once', () => {
  // @ts-expect-error: only plain JavaScript can leave the unit out.
  assert.throws(() => connect({ timeout: 5 }), /timeout: expected a time with its unit, .*'5s'/);
  assert.throws(() => connect({ timeout: 0 }), /timeout: expected a time/);
});
