/** The instance sees the `Host` that the client sent, also with TLS, a base path or a reused port. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createSecureServer } from 'node:http2';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { CertificateAuthority } from '../../support/certificates.ts';
import { listen, register } from '../../support/musterd-proxy.ts';
import { setUpStage, VERSIONS } from './stage.ts';

const authority = new CertificateAuthority();
const stage = setUpStage([], () => ({ NODE_EXTRA_CA_CERTS: authority.cert }));

const reportNames: RequestListener = ({ headers, socket }, response) =>
  response.end(`${headers.host ?? headers[':authority']} ${(socket as TLSSocket).servername}`);

function listenWithTls(names = {}) {
  const { cert, key } = authority.issue({ name: 'instance', ...names });
  const options = { cert: readFileSync(cert), key: readFileSync(key), allowHTTP1: true };
  return listen(createSecureServer(options, reportNames as never));
}

test("the handshake and the certificate have the host of the instance's URL", async () => {
  const origins = ['https://localhost', 'https://127.0.0.1', 'grpcs://localhost', 'grpcs://127.0.0.1'];
  for (const [i, origin] of origins.entries()) {
    const impostor = await listenWithTls({ addresses: [], hosts: [`wrong-${i}.muster`] });
    await register(stage.muster, `wrong-${i}`, `${origin}:${impostor.port}`);
    await register(stage.muster, `right-${i}`, `${origin}:${(await listenWithTls()).port}`);
    // The body is streamed only from HTTP/2.
    const [right, wrong] = await Promise.all(
      ['right', 'wrong'].map((name) =>
        Promise.all(
          VERSIONS.map((version) => stage.call(version, `${name}-${i}.muster`, { method: 'PUT', body: 'a' })),
        ),
      ),
    );
    for (const { body } of right ?? [])
      assert.match(body, new RegExp(`^right-${i}.muster ${i % 2 ? '(false|127.0.0.1)' : 'localhost'}$`));
    for (const { body } of wrong ?? []) assert.match(body, /does not match certificate/);
  }
});

test("a redirect that is built from Host loses the instance's base path", async () => {
  const { port } = await listen(
    createServer(({ headers, url }, response) =>
      response.writeHead(302, { location: `http://${headers.host}${url}/` }).end(),
    ),
  );
  await register(stage.muster, 'based', `http://127.0.0.1:${port}/base`);
  const { headers } = await stage.call('HTTP/1.1', 'based.muster', { path: '/cart' });
  assert.equal(headers.location, 'http://based.muster/cart/');
});

test("another service at an instance's port still refuses the call", async () => {
  const server = createServer((_, response) => response.end('heir'));
  const { port } = await listen(server);
  await stage.muster.services.register({ name: 'heir', server, shutdown: false });
  for (const zone of ['muster', 'localhost']) {
    // A name that this process registers would count as one of the server's.
    const dead = { url: `http://127.0.0.1:${port}`, status: 'up', permanent: true, weight: 1000 };
    await stage.muster.kv.put(`/muster/default/services/at-${zone}/dead`, JSON.stringify(dead));
    const alive = createServer((_, response) => response.end('alive'));
    await listen(alive);
    await stage.muster.services.register({ name: `at-${zone}`, server: alive, shutdown: false });
    for (let i = 0; i < 5; i++)
      assert.equal((await stage.call('HTTP/1.1', `at-${zone}.${zone}`)).body, 'alive');
  }
});
