import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json, putJson, serveV1 } from '../../test/v1-harness.ts';

test('an instance cannot claim a short TTL while it keeps its long lease', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  const register = (body: object) => server.ask('/v1/services/orders/instances/a', putJson(body));
  const { leaseId } = await json<{ leaseId: string }>(register({ ttl: 600 }));
  const { detail } = await json<{ detail?: string }>(register({ ttl: 3, leaseId }));
  assert.match(String(detail), /already exists with a TTL of 600 s, not 3 s/);
  assert.equal((await register({ ttl: 600, leaseId })).status, 200);
});
