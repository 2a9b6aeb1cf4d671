import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, get, type RequestOptions } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { type Route, ServicePool } from '@muster/calls';
import { createFixedSource } from '@muster/services/testing';
import { createAgent } from './name-agent.ts';

test('a request of node:http goes through the route, in each form of its headers', async (t) => {
  const instances = await Promise.all(
    ['a', 'b'].map(async (id) => {
      const server = createServer((_, response) => response.end(id)).listen(0, '127.0.0.1');
      t.after(() => server.close());
      await once(server, 'listening');
      return { id, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
    }),
  );
  const seen = new Set<string>();
  const route: Route = (request) => {
    seen.add(`${request.method} ${request.path}`);
    return { name: 'the named one', includes: ({ id }) => id === request.getHeader('x-to') };
  };
  const pool = new ServicePool('orders', createFixedSource('orders', instances), { route });
  t.after(() => pool.close());
  const agent = createAgent((_, call) => pool.start(call));
  const ask = async (headers: RequestOptions['headers']) =>
    text((await once(get('http://orders.muster/x?y', { agent, headers }), 'response'))[0]);
  for (const id of 'aaaabbbb') {
    assert.equal(await ask({ 'X-To': id }), id);
    assert.equal(await ask(['Host', 'orders.muster', 'X-To', id]), id);
  }
  await assert.rejects(ask({}), { code: 'NO_INSTANCE' });
  assert.deepEqual([...seen], ['GET /x?y']);
});
