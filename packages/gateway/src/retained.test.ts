/** Tests that what HTTP streams and WebSockets keep of their requests counts against the memory budget. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { WATCH_PROTOCOL } from '@muster/contract';
import { WebSocket } from 'ws';
import { until } from '../../../test/support/until.ts';
import { ask, startServer } from '../test/gateway-harness.ts';

const NOTE = `Note: ${'n'.repeat(10_000)}\r\n`;
const UPGRADE = `Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n`;
const CREATE = JSON.stringify({ create_request: { key: 'a'.repeat(2000) } });

const head = (line: string, headers = ''): string => `${line} HTTP/1.1\r\nHost: test\r\n${headers}\r\n`;

for (const [name, request] of Object.entries({
  'the headers of a stream': head('GET /v1/watch?prefix=k', NOTE),
  'the headers of a WebSocket': head('GET /v3/watch', UPGRADE + NOTE),
  'the prefix of a subscription': head(`GET /v1/watch?prefix=${'k'.repeat(1000)}`),
  'the key of a JSON watch': head('POST /v3/watch', `Content-Length: ${CREATE.length}\r\n`) + CREATE,
})) {
  test(`a client is charged for ${name} until it leaves`, async (t) => {
    const budget = new MemoryBudget();
    const server = await startServer({ budget });
    t.after(() => server.stop());
    const socket = connect(server.port, '127.0.0.1');
    socket.write(request);
    await once(socket, 'data');
    const { used } = budget;
    socket.destroy();
    assert.ok(used > 3000, `${used} bytes are charged`);
    await until(() => budget.used === 0);
  });
}

test('requests that do not fit into the budget are refused', async (t) => {
  const budget = new MemoryBudget(3000);
  const server = await startServer({ budget });
  t.after(() => server.stop());
  const stream = await ask(server.port, `/v1/watch?prefix=${'k'.repeat(1000)}`, { method: 'GET' });
  assert.match(stream.text, /too.many.requests/i);
  const body = JSON.stringify({ name: 'a'.repeat(2000), lease: '1' });
  assert.equal((await ask(server.port, '/v3/lock/lock', { body })).status, 429);
  assert.equal(budget.used, 0);
});

test('frames that wait for the welcome must fit into the budget', async (t) => {
  const server = await startServer({ budget: new MemoryBudget(1000) });
  t.after(() => server.stop());
  t.mock.method(server.api, 'status', () => new Promise(() => {}));
  const ws = new WebSocket(`ws://127.0.0.1:${server.port}/v1/watch`, WATCH_PROTOCOL);
  await once(ws, 'open');
  ws.send(JSON.stringify({ t: 'hello', v: 1 }));
  ws.send(JSON.stringify({ t: 'sub', id: 'a', sel: { kv: { prefix: 'k'.repeat(1000) } } }));
  const [, reason] = await once(ws, 'close');
  assert.equal(String(reason), 'too many requests');
});
