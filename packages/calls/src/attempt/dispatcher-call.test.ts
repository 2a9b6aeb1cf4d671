import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { createFixedSource } from '@muster/services/testing';
import { type DispatcherCallOptions, REPLAY_BYTES_MAX, readHeader, ServicePool } from '../index.ts';

test('a call fails if its body outgrows the recording while it waits for a retry', async (t) => {
  const server = createServer(({ socket }) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const orders = new ServicePool('orders', createFixedSource('orders', [{ url }, { url: `${url}/other` }]));
  t.after(() => orders.close().then(() => server.close()));
  const failed = Promise.withResolvers<void>();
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

test("a proxy's Host is not sent to an instance with TLS at a domain", async () => {
  for (const [url, expected] of [
    ['https://api.example.com', undefined],
    ['http://api.example.com', 'orders.muster'],
    ['https://10.0.0.1', 'orders.muster'],
  ] as const) {
    const sent = Promise.withResolvers<unknown>();
    const dispatch = ({ headers }: DispatcherCallOptions) => {
      sent.resolve(readHeader(headers as string[], 'host'));
      return true;
    };
    const orders = new ServicePool('orders', createFixedSource('orders', [{ url }]), {
      openPool: () => ({ dispatch, close() {} }),
    });
    orders.dispatch({ method: 'GET', path: '/', virtualHost: 'orders.muster' } as DispatcherCallOptions, {});
    assert.equal(await sent.promise, expected);
    await orders.close();
  }
});
