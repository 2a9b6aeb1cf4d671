import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { deferred } from '@muster/base';
import { createFixedSource, REPLAY_BYTES_MAX, ServicePool } from '../index.ts';

test('a call fails if its body outgrows the recording while it waits for a retry', async (t) => {
  const server = createServer(({ socket }) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const orders = new ServicePool('orders', createFixedSource('orders', [{ url }, { url: `${url}/other` }]));
  t.after(() => orders.close().then(() => server.close()));
  const failed = deferred<void>();
  const record = orders.record.bind(orders);
  orders.record = (...outcome) => {
    record(...outcome);
    failed.resolve();
  };
  async function* generateBody() {
    yield Buffer.alloc(1);
    await failed.promise;
    yield Buffer.alloc(REPLAY_BYTES_MAX);
  }
  await assert.rejects(orders.request({ method: 'PUT', path: '/', body: generateBody() as never }), {
    code: /^(?:UND_ERR_SOCKET|ECONNRESET)$/,
  });
});
