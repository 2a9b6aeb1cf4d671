import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { test } from 'node:test';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { CertificateAuthority } from '../../../../test/support/certificates.ts';
import { allowPartialChains, getCurrentResponse, isDrainingResponses } from './private-names.ts';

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

test("Node's server can trust an intermediate authority without its root", async (t) => {
  const middle = new CertificateAuthority('middle', { by: new CertificateAuthority() });
  const pair = middle.issue({ name: 'both' });
  const [ca, cert, key] = [middle.cert, pair.cert, pair.key].map((file) => readFileSync(file));
  const options = { ca, cert, key, allowPartialTrustChain: true };
  const server = createTlsServer({ ...options, requestCert: true, rejectUnauthorized: false });
  allowPartialChains(server, options);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());

  const client = connectTls((server.address() as AddressInfo).port, '127.0.0.1', options);
  t.after(() => client.destroy());
  const [socket] = await once(server, 'secureConnection');
  assert.equal(socket.on('error', () => {}).authorized, true);
});
