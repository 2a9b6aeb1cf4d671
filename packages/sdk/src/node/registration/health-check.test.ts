import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { createHealthCheck } from './health-check.ts';

test('a check probes its own port, and changes the health only after its failures and passes', async (t) => {
  const statuses = [200, 500, 500, 200, 500, 500, 500, 200, 500, 200, 200];
  const server = createServer((_, response) => response.writeHead(statuses.shift() ?? 0).end());
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const check = { http: '/', port, tls: false, timeout: '1m', failures: 3, passes: 2 } as const;
  const probe = createHealthCheck(check, async () => 'https://127.0.0.1:1');
  let healths = '';
  while (statuses.length > 0) healths += (await probe()).health[0];
  assert.equal(healths, 'ppppppccccp');
});
