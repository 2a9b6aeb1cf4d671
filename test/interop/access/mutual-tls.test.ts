/** The guide to mutual TLS, with the certificates of `musterd cert issue`, and what must not pass as a service. */
import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage, request } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { type Client, connect } from '@muster/sdk';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { runMusterd } from '../../support/doctor.ts';
import { QUICK_BUILD } from '../../support/go.ts';
import { GUIDES } from '../../support/guide.ts';
import { missing } from '../../support/missing.ts';
import { startMuster } from '../../support/muster.ts';
import {
  addInstance,
  awaitOutput,
  listen,
  NO_PROXY_VARIABLES,
  register,
  startProxy,
} from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const GUIDE = readFileSync(new URL('mutual-tls.md', GUIDES), 'utf8');
const listBlocks = (language: string) =>
  [...GUIDE.matchAll(RegExp(`^\`{3}${language}\\n(.*?)^\`{3}`, 'gms'))].map(([, code = '']) => code);
const [RUN_NODE = '', RUN_GO = '', RUN_CALLER = ''] = listBlocks('sh');

const LACKS_GO = spawnSync('go', ['version']).status !== 0 && !missing('Go');

const cwd = temporaryDirectory('mutual-tls');
const toPath = (path: string) => join(cwd, 'muster-cluster', path);
const readPair = (base: string) => ({
  ca: readFileSync(toPath('admin/ca.pem')),
  cert: readFileSync(toPath(`${base}.pem`)),
  key: readFileSync(toPath(`${base}-key.pem`)),
});
const readTls = (user: string) => readPair(`clients/${user}/client`);
const listVariables = (user: string) => ({
  MUSTER_ENDPOINTS: String(cluster.endpoints),
  MUSTER_CACERT: toPath('admin/ca.pem'),
  MUSTER_CERT: toPath(`clients/${user}/client.pem`),
  MUSTER_KEY: toPath(`clients/${user}/client-key.pem`),
});

async function musterd(line: string): Promise<void> {
  const { status, stderr } = await runMusterd(line.split(' '), {}, cwd);
  assert.equal(status, 0, stderr);
}

const SERVICES = ['billing', 'shop', 'stock', 'vault', 'Vault', 'staging/vault', 'vault.muster', 'localhost'];
writeFileSync(join(cwd, 'access.yaml'), `services: { ${SERVICES.map((name) => `${name}: {}`).join(', ')} }`);
await musterd('init cluster --hosts 127.0.0.1');
await musterd('cert issue access.yaml');

const cluster = await startMuster(1, {
  flags: [
    `--cert-file=${toPath('127.0.0.1/member.pem')}`,
    `--key-file=${toPath('127.0.0.1/member-key.pem')}`,
  ],
  clientScheme: 'https',
});
const connectAs = (user: string, options = {}) =>
  connect({ endpoints: cluster.endpoints, tls: readTls(user), ...options });
const shop = connectAs('shop');
const other = new CertificateAuthority();
const proxy = await startProxy(String(cluster.endpoints), [], {
  ...listVariables('shop'),
  NODE_EXTRA_CA_CERTS: other.cert,
});
after(async () => {
  await Promise.all([shop.close(), proxy.child.stop('SIGKILL')]);
  await cluster.close();
});

/** Resolves with the status and the body, or with the code of the error. */
const call = (client: Client, service: string) =>
  client.fetch(`https://${service}.muster/`).then(
    async (response) => `${response.status} ${await response.text()}`,
    (error) => String(error.cause?.code ?? error.code),
  );

async function readAnswer(request: ReturnType<typeof get>): Promise<string> {
  const [response] = (await once(request, 'response', { signal: AbortSignal.timeout(20_000) })) as [
    IncomingMessage,
  ];
  return `${response.statusCode} ${await text(response)}`;
}

/** Sends a streamed body if `body` is given, which the proxy relays over other connections. */
function callProxy(service: string, body?: string): Promise<string> {
  const headers = { host: `${service}.muster` };
  const sending = request({ host: '127.0.0.1', port: proxy.port, method: 'POST', headers });
  if (body) sending.write(body);
  return readAnswer(sending.end());
}

function runAs(t: TestContext, user: string, command: string): Child {
  const script = `cd "${cwd}" && exec ${command.replace('musterd', `"${process.execPath}" "${MUSTERD}"`)}`;
  const child = new Child('sh', ['-c', script], { env: { ...NO_PROXY_VARIABLES, ...listVariables(user) } });
  t.after(() => child.stop('SIGTERM'));
  return child;
}

async function awaitPassing(service: string): Promise<void> {
  const view = await shop.services.discover(service);
  await until(() =>
    assert.deepEqual(
      view.instances.map(({ health }) => health),
      ['passing'],
    ),
  );
}

async function checkBilling(t: TestContext, command: string): Promise<void> {
  runAs(t, 'billing', command);
  await awaitPassing('billing');

  assert.equal(await call(shop, 'billing'), '200 paid by shop');
  assert.equal(await readAnswer(get('http://billing.muster/', { agent: shop.agent })), '200 paid by shop');
  assert.equal(await callProxy('billing'), '200 paid by shop');
  assert.equal(await callProxy('billing', 'streamed'), '200 paid by shop');
  await awaitOutput(runAs(t, 'shop', RUN_CALLER), /paid by shop/);

  await using stranger = connectAs('stock');
  assert.equal(await call(stranger, 'billing'), '403 ');
  await using nobody = connectAs('shop', { tls: { ca: readTls('shop').ca } });
  assert.match(await call(nobody, 'billing'), /CERTIFICATE_REQUIRED|SOCKET|ECONNRESET|EPIPE/);
}

/** Answers with a field of the caller's certificate. */
const tell =
  (field: 'subject' | 'serialNumber') =>
  (incoming: { socket: object }, response: { end(body: string): unknown }) =>
    response.end((incoming.socket as TLSSocket).getPeerX509Certificate()?.[field] ?? 'nobody');

test("the guide's server in Node admits only its callers", { skip: skipWithout('curl') }, async (t) => {
  writeFileSync(join(cwd, 'billing.mjs'), listBlocks('js').join());
  await checkBilling(t, RUN_NODE);
});

test("the guide's server in Go admits only its callers", {
  skip: skipWithout('curl') || LACKS_GO,
}, async (t) => {
  writeFileSync(join(cwd, 'billing.go'), listBlocks('go').join());
  await promisify(execFile)('go', ['build', 'billing.go'], {
    cwd,
    env: { ...process.env, ...QUICK_BUILD },
    timeout: 240_000,
  });
  await checkBilling(t, RUN_GO);
});

test('a gRPC server that demands a certificate passes its checks, and gets calls from the proxy and the SDK', async (t) => {
  const program = `import { readFileSync } from 'node:fs';
    import grpc from '${import.meta.resolve('@grpc/grpc-js')}';
    const read = (name) => readFileSync(process.env[name]);
    const pair = { cert_chain: read('MUSTER_CERT'), private_key: read('MUSTER_KEY') };
    const server = new grpc.Server();
    const serve = (path, answer) =>
      server.register(path, (call, done) => done(null, answer(call)), Buffer.from, Buffer.from, 'unary');
    serve('/grpc.health.v1.Health/Check', () => [8, 1]);
    serve('/Stock/Who', (call) => call.getAuthContext().sslPeerCertificate.subject.CN);
    const credentials = grpc.ServerCredentials.createSsl(read('MUSTER_CACERT'), [pair], true);
    server.bindAsync('127.0.0.1:' + process.env.PORT, credentials, () => {});`;
  writeFileSync(join(cwd, 'stock.mjs'), program);
  runAs(t, 'stock', 'musterd run stock --scheme grpcs --check grpc -- node stock.mjs');
  await awaitPassing('stock');

  const options = { 'grpc.default_authority': 'stock.muster', 'grpc.enable_http_proxy': 0 };
  const client = new grpc.Client(`127.0.0.1:${proxy.port}`, grpc.credentials.createInsecure(), options);
  t.after(() => client.close());
  const limit = { deadline: Date.now() + 20_000 };
  const answer = await new Promise((resolve) =>
    client.makeUnaryRequest(
      '/Stock/Who',
      () => Buffer.alloc(0),
      String,
      '',
      limit,
      (error, who) => resolve(error ?? who),
    ),
  );
  assert.equal(answer, 'shop');

  const init = { method: 'POST', headers: { 'content-type': 'application/grpc' }, body: Buffer.alloc(5) };
  assert.match(await (await shop.fetch('https://stock.muster/Stock/Who', init)).text(), /shop$/);
});

test('a server of the SDK passes its own check, and serves in its namespace', async (t) => {
  await using owner = connectAs('staging+vault', { namespace: 'staging' });
  const server = createServer({ ...readTls('staging+vault'), requestCert: true }, tell('subject'));
  t.after((await listen(server)).kill);
  await owner.services.register({ name: 'vault', server, check: { http: '/' }, shutdown: false });

  await using caller = connectAs('shop', { namespace: 'staging' });
  const view = await caller.services.discover('vault');
  await until(() => assert.equal(view.instances[0]?.health, 'passing'));
  assert.equal(await call(caller, 'vault'), '200 CN=shop');
});

test("neither another service's certificate nor a member's gets a service's calls", async () => {
  const impostors = ['billing', 'Vault', 'staging+vault', 'vault.muster', 'localhost'].map(readTls);
  for (const tls of [...impostors, readPair('127.0.0.1/member')]) {
    const { port, kill } = await listen(createServer(tls, tell('subject')));
    const registration = await register(shop, 'vault', `https://localhost:${port}`);
    await using caller = connectAs('shop');
    assert.match(await call(caller, 'vault'), /ALTNAME_INVALID|SELF_SIGNED/);
    assert.match(await callProxy('vault'), /^50[23]/);
    await registration.close();
    kill();
  }
});

test("no member gets a name that a service's certificate could have", async () => {
  const { stderr } = await runMusterd(
    ['init', 'cluster', '--hosts=vault.muster'],
    {},
    temporaryDirectory('named'),
  );
  assert.match(stderr, /vault.muster is a name for a service's certificate/);
});

test('an instance with a certificate of another authority is checked by its host, and is shown no certificate', async (t) => {
  const { cert, key } = other.issue({ name: 'outside' });
  const tls = {
    cert: readFileSync(cert),
    key: readFileSync(key),
    requestCert: true,
    rejectUnauthorized: false,
  };
  const servers = {
    ordinary: createServer(tls, tell('subject')),
    streamed: createServer(tls, tell('subject')),
    'only-http2': createSecureServer(tls, tell('subject')),
    'known-names': createServer(
      { ...tls, SNICallback: (_, done) => done(new Error('unknown name')) },
      tell('subject'),
    ),
  };
  for (const [name, server] of Object.entries(servers)) {
    t.after((await addInstance(shop, name, server, 'https')).kill);
    const calls = Array.from({ length: 5 }, () => callProxy(name, name === 'streamed' ? 'body' : undefined));
    assert.deepEqual(new Set(await Promise.all(calls)), new Set(['200 nobody']), name);
  }

  const options = { agent: shop.agent, ca: readFileSync(other.cert) };
  assert.equal(await readAnswer(get('http://ordinary.muster/', options)), '200 nobody');
  assert.match(await call(shop, 'ordinary'), /UNABLE_TO_GET_ISSUER_CERT_LOCALLY/);
});

test('a caller shows its renewed certificate without a restart, and fails no call meanwhile', async (t) => {
  const server = createServer({ ...readTls('vault.muster'), requestCert: true }, tell('serialNumber'));
  t.after((await addInstance(shop, 'vault.muster', server, 'https')).kill);
  const expect = () => `200 ${new X509Certificate(readTls('shop').cert).serialNumber}`;
  const former = expect();
  const answers = new Set([await callProxy('vault.muster')]);

  await musterd('cert renew shop');
  await until(async () => answers.add(await callProxy('vault.muster')).has(expect()));
  assert.deepEqual([...answers], [former, expect()]);
});
