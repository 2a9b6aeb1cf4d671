/** The option `check`, against Node's servers and against grpc-js with its own health service. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http2 from 'node:http2';
import https from 'node:https';
import { type AddressInfo, createServer } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { type Check, connect, type RegisterOptions } from '@muster/sdk';
import { HealthImplementation } from 'grpc-health-check';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { until } from '../../support/until.ts';

const pair = new CertificateAuthority().issue({ name: 'orders' });
const tls = { cert: readFileSync(pair.cert), key: readFileSync(pair.key) };

let registry: TestServer;
let count = 0;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
});
after(() => registry?.stop());

/** Registers an instance. `is` waits until the registry shows a health, and the last warning matches. */
async function checked(t: TestContext, where: Partial<RegisterOptions>, check: Check) {
  const warnings: string[] = [];
  const logger = { info() {}, warn: (line: string) => void warnings.push(line) };
  const muster = connect({ endpoints: `127.0.0.1:${registry.port}`, logger });
  t.after(() => muster.close());
  const name = `checked-${count++}`;
  await muster.services.register({ ...where, name, check: { ...check, interval: '20ms' }, shutdown: false });
  const view = await muster.services.discover(name);
  const is = (health: string, reason = /^/) =>
    until(() => view.all[0]?.health === health && reason.test(warnings.at(-1) ?? ''));
  return { is, warnings };
}

async function grpcServer(t: TestContext, scheme: string, health?: HealthImplementation) {
  const server = new Server();
  health?.addToServer(server);
  const credentials = scheme.endsWith('s')
    ? ServerCredentials.createSsl(null, [{ cert_chain: tls.cert, private_key: tls.key }])
    : ServerCredentials.createInsecure();
  const port = await promisify(server.bindAsync.bind(server))('127.0.0.1:0', credentials);
  t.after(() => server.forceShutdown());
  return { server, url: `${scheme}://127.0.0.1:${port}` };
}

for (const [kind, scheme, create] of [
  ['cleartext HTTP/2', 'http', () => http2.createServer()],
  ['only HTTP/2 over TLS', 'https', () => http2.createSecureServer(tls)],
  ['both versions over TLS', 'https', () => http2.createSecureServer({ ...tls, allowHTTP1: true })],
  ['HTTP/1.1 over TLS', 'https', () => https.createServer(tls)],
] as const) {
  for (const given of ['server', 'url']) {
    test(`an HTTP check follows a ${given} that speaks ${kind}`, async (t) => {
      const server = create().listen(0, '127.0.0.1');
      t.after(() => server.close());
      let status = 200;
      let requests = 0;
      let errors = 0;
      server.on('request', (_, response) => response.writeHead(status).end(String(requests++)));
      for (const event of ['sessionError', 'tlsClientError']) server.on(event, () => errors++);
      await once(server, 'listening');
      const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const { is, warnings } = await checked(t, given === 'url' ? { url } : { server }, { http: '/healthz' });
      await is('passing');
      status = 503;
      await is('critical', /fails its health check and is critical: GET \/healthz at 127\S+ status 503$/);
      const enough = requests + 3;
      await until(() => requests >= enough);
      assert.equal(warnings.length, 1);
      assert.ok(errors <= (given === 'url' ? 1 : 0), `the server saw ${errors} errors`);
    });
  }
}

for (const scheme of ['http', 'https', 'grpc', 'grpcs']) {
  test(`a gRPC check follows the health service at a ${scheme} URL`, async (t) => {
    const service = `shop.${'Orders'.repeat(30)}`;
    const health = new HealthImplementation({ '': 'SERVING' });
    const { server, url } = await grpcServer(t, scheme, health);
    const whole = await checked(t, { url }, { grpc: true });
    const one = await checked(t, { url }, { grpc: service });
    await whole.is('passing');
    await one.is('critical', /health check of shop\.Orders.* does not know this service \(NOT_FOUND\)$/);
    health.setStatus(service, 'SERVING');
    health.setStatus('', 'NOT_SERVING');
    await one.is('passing');
    await whole.is('critical', /: NOT_SERVING$/);
    server.forceShutdown();
    await one.is('critical', /nothing listens there/);
  });
}

test('a gRPC server without the health service is critical, and the warning says so', async (t) => {
  const { url } = await grpcServer(t, 'http');
  const { is } = await checked(t, { url }, { grpc: true });
  await is('critical', /lacks the service grpc\.health\.v1\.Health/);
});

test('a TCP check follows a port, however the instance names it', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const all = [];
  for (const where of [{ address: '127.0.0.1', port }, { url: `redis://127.0.0.1:${port}` }])
    all.push(await checked(t, where, { tcp: true }));
  for (const { is } of all) await is('passing');
  server.close();
  for (const { is } of all) await is('critical', /TCP at 127\S+ nothing listens there/);
});

test('a check that cannot work is refused', async (t) => {
  for (const check of [{}, { tcp: 6379 }, { grpc: false }, { http: true }, { http: '/', tcp: true }])
    await assert.rejects(
      checked(t, { url: 'http://a/' }, check as Check),
      /check(\.\w+)?: expected (exactly one|true|a path)/,
    );
  await assert.rejects(
    checked(t, { url: 'redis://a' }, { tcp: true }),
    /expected a host and a port to probe/,
  );
  await assert.rejects(checked(t, {}, { tcp: true }), /give address and port, or a url with both/);
});
