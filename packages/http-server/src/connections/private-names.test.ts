import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { getCurrentResponse, isDrainingResponses } from './private-names.ts';

test('Node tells which response a socket carries, and that it waits for responses to drain', async (t) => {
  const seen = Promise.withResolvers<boolean[][]>();
  const states: boolean[][] = [];
  const server = createServer(({ socket }, response) => {
    if (states.push([getCurrentResponse(socket) === response, isDrainingResponses(socket)]) === 2)
      seen.resolve(states);
    response.write(Buffer.alloc(1 << 25));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').on('error', () => {});
  t.after(() => {
    client.destroy();
    server.close().closeAllConnections();
  });
  const request = 'GET / HTTP/1.1\r\nhost: a\r\n\r\n';
  client.write(request);
  await once(client, 'readable');
  client.write(request);
  assert.deepEqual(await seen.promise, [
    [true, false],
    [false, true],
  ]);
});
