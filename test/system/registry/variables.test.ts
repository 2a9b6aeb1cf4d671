/** How flags, options and `MUSTER_*` variables combine, and what `musterd run` publishes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, type TestContext, test } from 'node:test';
import type { InstanceList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const START_MS = 60_000;

let cluster: MusterCluster;
let endpoints: string;
before(async () => {
  cluster = await startMuster(1);
  [endpoints = ''] = cluster.endpoints;
});
after(() => cluster?.close());

const list = async (name: string, ns = 'default') =>
  ((await (await fetch(`${endpoints}/v1/services/${name}/instances?ns=${ns}`)).json()) as InstanceList)
    .instances;

function openClient(t: TestContext, variables: Record<string, string> = {}) {
  Object.assign(process.env, variables);
  const client = connect({ endpoints });
  t.after(() => {
    for (const name of Object.keys(variables)) delete process.env[name];
    return client.close();
  });
  return client;
}

async function listen(t: TestContext) {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  return { server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function run(
  t: TestContext,
  flags: string,
  program: string,
  env: Record<string, string> = {},
): Promise<Child> {
  const args = [MUSTERD, 'run', ...flags.split(' '), '--', process.execPath, '-e', program];
  const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: endpoints, ...env } });
  t.after(() => child.stop());
  await child.ready(async () => assert.match(child.output, /is registered at/), START_MS);
  return child;
}

test("empty variables, Kubernetes' MUSTER_PORT and the registry's own URL do not describe an instance", async (t) => {
  const variables = {
    MUSTER_PORT: 'tcp://10.0.0.1:2379',
    MUSTER_URL: `${endpoints}/`,
    MUSTER_ID: '',
    MUSTER_WEIGHT: '',
  };
  const { server, url } = await listen(t);
  await openClient(t, variables).services.register({ name: 'pod', server });
  assert.deepEqual(
    (await list('pod')).map((one) => [one.url, one.weight]),
    [[url, 1]],
  );
});

test('an option wins over its variable, and over those that contradict it', async (t) => {
  const variables = {
    MUSTER_ZONE: 'a',
    MUSTER_VERSION: '1',
    MUSTER_ADDRESS: 'b',
    MUSTER_PORT: '1',
    MUSTER_PERMANENT: 'true',
  };
  await openClient(t, variables).services.register({ name: 'own', url: 'http://c', zone: 'z', ttl: '1m' });
  const [{ url, address, port, zone, version, ttl } = {}] = await list('own');
  assert.deepEqual(
    [url, address, port, zone, version, ttl],
    ['http://c', undefined, undefined, 'z', '1', 60],
  );
});

test('MUSTER_PORT belongs to one server of a program, which may have several names', async (t) => {
  const { services } = openClient(t, { MUSTER_ADDRESS: 'host', MUSTER_PORT: '30080' });
  const [first, second] = [(await listen(t)).server, (await listen(t)).server];
  await services.register({ name: 'first', server: first });
  await services.register({ name: 'alias', server: first });
  await assert.rejects(
    services.register({ name: 'second', server: second }),
    /a port or a url for second, because MUSTER_PORT/,
  );
  await services.register({ name: 'second', server: second, port: 30_081 });
  const urls = await Promise.all(
    ['first', 'alias', 'second'].map(async (name) => (await list(name)).map((one) => one.url)),
  );
  assert.deepEqual(urls, [['http://host:30080'], ['http://host:30080'], ['http://host:30081']]);
});

test('a permanent instance outlasts its client and a failed registration, but not its own close', async (t) => {
  const what = { name: 'db', id: 'a', address: '10.0.0.5', port: 5432, permanent: true };
  const first = openClient(t);
  await (await first.services.register(what)).update({ zone: 'z' });
  await first.close();
  assert.deepEqual(
    (await list('db')).map((one) => [one.status, one.zone]),
    [['up', 'z']],
  );
  const second = openClient(t);
  await assert.rejects(second.services.register({ ...what, signal: AbortSignal.abort() }), {
    code: 'ABORTED',
  });
  await second.close();
  assert.equal((await list('db')).length, 1);
  await (await openClient(t).services.register(what)).close();
  assert.deepEqual(await list('db'), []);
});

test('run publishes another address, port and scheme, and probes the program where it listens', async (t) => {
  const [port] = await freePorts(1);
  const pair = new CertificateAuthority().issue({ name: 'secure' });
  const tls = { cert: readFileSync(pair.cert, 'utf8'), key: readFileSync(pair.key, 'utf8') };
  const program =
    'https.createServer(JSON.parse(process.env.TLS), (_, response) => response.end()).listen(process.env.PORT, "127.0.0.1")';
  const flags = `secure --address 192.0.2.1 --port 30443 --listen-port ${port} --scheme https --health /up`;
  await run(t, flags, program, { TLS: JSON.stringify(tls) });
  await until(async () => (await list('secure'))[0]?.health === 'passing');
  assert.equal((await list('secure'))[0]?.url, 'https://192.0.2.1:30443');
});

test("a flag of run wins over its variable, and the program inherits only what is not the instance's alone", async (t) => {
  const program = `console.log(Object.entries(process.env).filter(([name]) => /^MUSTER_(ID|ZONE|NAMESPACE|WEIGHT|TAGS)$/.test(name)).sort().join(' '));
    http.createServer((_, out) => out.end()).listen(process.env.PORT)`;
  const env = { MUSTER_ID: 'one', MUSTER_ZONE: 'a', MUSTER_WEIGHT: '3', MUSTER_PORT: 'tcp://10.0.0.1:2379' };
  const child = await run(t, 'wrapped --zone b --namespace staging --tag x', program, env);
  assert.match(child.output, /^MUSTER_NAMESPACE,staging MUSTER_ZONE,b$/m);
  assert.deepEqual(
    (await list('wrapped', 'staging')).map((one) => [one.id, one.zone, one.weight]),
    [['one', 'b', 3]],
  );
});

test('run deregisters a permanent instance when its program ends', async (t) => {
  const child = await run(
    t,
    'lasting --permanent',
    'http.createServer((_, out) => out.end()).listen(process.env.PORT)',
  );
  assert.equal((await list('lasting'))[0]?.permanent, true);
  await child.stop();
  assert.deepEqual(await list('lasting'), []);
});
