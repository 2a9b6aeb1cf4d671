/** Two releases on a real API server: `us` has the guide's values and all else, and imports `eu`, which has mutual TLS. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { request } from 'undici';
import { parse } from 'yaml';
import { leaveOnScaleDown } from '../../../../apps/server/src/container/scale-down.ts';
import { CHART } from '../../../interop/cluster/chart/helm.ts';
import {
  createNamespace,
  createObject,
  type Manifest,
  Release,
} from '../../../interop/cluster/chart/release.ts';
import { overXds } from '../../../suites/conformance/scoped-tokens/protocols.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { condaProgram } from '../../../support/conda.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import type { Pod } from '../../../support/pod.ts';
import { freePorts } from '../../../support/ports.ts';
import { until } from '../../../support/until.ts';

const apiServer = condaProgram('kube-apiserver') ?? '';

const readBlocks = (path: string | URL) => [
  ...(readFileSync(path, 'utf8').match(/(?<=```yaml\n)[^`]*/g) ?? []),
];
const [VALUES = '', SIDECAR = ''] = readBlocks(
  new URL('../../../../docs/guide/kubernetes.md', import.meta.url),
);
const CLUSTERS = readBlocks(`${CHART}/README.md`).find((block) => block.includes('clusters:')) ?? '';
const HOST = 'muster.example.com';
const password = 'long enough';
const authority = new CertificateAuthority();

function issue(name: string) {
  const { cert, key } = authority.issue({ name });
  return { ca: readFileSync(authority.cert), cert: readFileSync(cert), key: readFileSync(key) };
}

async function get(address: string, path: string, headers = {}) {
  const { statusCode, body } = await request(`http://${address}${path}`, { headers });
  return { status: statusCode, text: await body.text() };
}

describe('the chart as a registry', { skip: !apiServer }, () => {
  const stack = new AsyncDisposableStack();
  const tls = issue('nobody');
  let kube: KubeApiServer;
  let us: Release;
  let eu: Release;
  let usMember: { pod: Pod; account: string };
  let euMember: Pod;
  let usImporter: Pod;
  let usRoot: Client;
  let euRoot: Client;

  function createTlsSecret(namespace: string, name: string, user: string) {
    const { ca, cert, key } = issue(user);
    const stringData = { 'ca.crt': String(ca), 'tls.crt': String(cert), 'tls.key': String(key) };
    return createObject(kube, { kind: 'Secret', metadata: { name, namespace }, stringData });
  }

  async function install() {
    await createTlsSecret('eu', 'members', 'member');
    await createTlsSecret('eu', 'importers', 'nobody');
    await createTlsSecret('us', 'eu-login', 'us');
    const files = { existingSecret: 'members', certFilename: 'tls.crt', certKeyFilename: 'tls.key' };
    const rbac = { rootPassword: password };
    await eu.install({
      auth: { rbac, client: { secureTransport: true, enableAuthentication: true, ...files } },
      sync: {
        kubernetes: { enabled: true, all: true, namespaces: ['shop'], services: ['plain'] },
        namespace: 'pods',
        tls: { existingSecret: 'importers' },
      },
      access: { users: { us: { role: 'viewer' } } },
      adapters: { xds: { enabled: true, calls: ['*'] } },
      backup: { enabled: true },
    });
    const clusters = parse(CLUSTERS.replace('eu.example.com:2379', eu.locate('my-muster', 2379)));
    await us.install(parse(VALUES), clusters, {
      auth: { rbac },
      commonLabels: { team: 'a' },
      commonAnnotations: { team: 'a' },
      hostWhitelist: ['other.example.com'],
      adapters: { consul: { enabled: true, port: 18500 }, xds: { enabled: true } },
      gateway: {
        enabled: true,
        extraEnvVars: [{ name: 'MUSTER_GATEWAY_DNS_USER', value: `root:${password}` }],
      },
      ingress: {
        enabled: true,
        hostname: HOST,
        ingressClassName: 'a',
        existingSecret: 'a',
        annotations: { a: 'b' },
      },
      backup: { enabled: true, existingClaim: 'backups' },
    });
  }

  before(async () => {
    kube = stack.adopt(await KubeApiServer.create(apiServer), (one) => one.close());
    for (const name of ['us', 'eu']) await createNamespace(kube, name, 'restricted');
    await createNamespace(kube, 'shop', 'baseline');
    await createObject(kube, { kind: 'ServiceAccount', metadata: { name: 'orders', namespace: 'shop' } });
    us = stack.adopt(new Release(kube, 'us'), (one) => one.close());
    eu = stack.adopt(new Release(kube, 'eu'), (one) => one.close());
    await install();
    // Kubernetes starts them in any order, and this is the worst.
    usImporter = (await us.start(/sync-kubernetes/)).pod;
    const jobs = [await us.start(/access/), await eu.start(/access/)];
    usMember = await us.start(/muster$/);
    euMember = (await eu.start(/muster$/)).pod;
    for (const { pod } of jobs) await pod.until(async () => pod.hasSucceeded);
    const gateway = (await us.start(/gateway/)).pod;
    const auth = { name: 'root', password };
    usRoot = stack.use(connect({ endpoints: `http://${us.locate('my-muster', 2379)}`, auth }));
    euRoot = stack.use(connect({ endpoints: `https://${eu.locate('my-muster', 2379)}`, auth, tls }));
    const machine = stack.use(createServer((_, response) => response.end('paid')).listen(0, '127.0.0.1'));
    await once(machine, 'listening');
    const url = `http://127.0.0.1:${(machine.address() as AddressInfo).port}`;
    for (const root of [usRoot, euRoot])
      for (const name of ['payments', 'payroll'])
        await root.kv.put(`/muster/default/services/${name}/a`, JSON.stringify({ id: 'a', name, url }));
    await gateway.until(() => gateway.probe('readinessProbe'));
  });
  after(() => stack.disposeAsync());

  const createToken = (account: string) => kube.createToken('shop', account, { audiences: ['muster'] });
  const listKeys = async (root: Client, prefix: string) =>
    (await root.kv.list({ prefix })).items.map(({ key }) => String(key).slice(prefix.length));

  function resolve(service: string, name: string) {
    const resolver = new Resolver();
    resolver.setServers([us.locate(`${service}-dns`, 8600, 'UDP')]);
    return resolver.resolve4(name);
  }

  for (const service of ['my-muster', 'my-muster-gateway']) {
    it(`lets a listed service account do what the access file says, at ${service}`, async () => {
      const ask = async (account: string, name: string) => {
        const authorization = `Bearer ${await createToken(account)}`;
        return (await get(us.locate(service, 'client'), `/v1/services/${name}/instances`, { authorization }))
          .status;
      };
      await until(async () => assert.equal(await ask('orders', 'payments'), 200));
      assert.deepEqual([await ask('orders', 'payroll'), await ask('default', 'payments')], [403, 403]);
    });

    it(`has the adapters at the ports of ${service}`, async () => {
      const token = await createToken('orders');
      assert.deepEqual(await until(() => resolve(service, 'payments.muster')), ['127.0.0.1']);
      const consul = await get(us.locate(service, 18500), '/v1/health/service/payments', {
        'x-consul-token': token,
      });
      assert.equal(JSON.parse(consul.text)[0].Service.Service, 'payments');
      assert.match(await overXds(`http://${us.locate(service, 8502)}`, 'payments', token), /127\.0\.0\.1/);
    });
  }

  it("shows only an adapter's calls to clients without a login", async () => {
    await assert.rejects(resolve('my-muster', 'payroll.muster'), { code: 'EREFUSED' });
    assert.equal((await get(us.locate('my-muster', 18500), '/v1/health/service/payments')).status, 403);
    assert.match(
      await overXds(`https://${eu.locate('my-muster', 8502)}`, 'payroll', '', tls),
      /127\.0\.0\.1/,
    );
  });

  it("serves the console under the ingress's name, and to no other page", async () => {
    const [{ host, http }] = us.objects.find(({ kind }) => kind === 'Ingress').spec.rules;
    const { name, port } = http.paths[0].backend.service;
    const own = { host, origin: `https://${HOST}`, authorization: `Bearer ${await createToken('orders')}` };
    const ask = async (path: string, headers = {}) =>
      (await get(us.locate(name, port.name), path, { ...own, ...headers })).status;
    assert.deepEqual([await ask('/ui/'), await ask('/v1/auth/user')], [200, 200]);
    assert.equal(await ask('/v1/auth/user', { origin: 'https://foreign.example' }), 403);
    assert.equal(await ask('/v1/auth/user', { host: 'foreign.example' }), 421);
  });

  it("lets a pod call a machine through the guide's sidecar", async () => {
    const [port] = await freePorts(1);
    const spec = parse(SIDECAR.replaceAll('7878', String(port)));
    const { pod } = await us.startPod('shop', 'caller', spec);
    const [probe, ...args] = spec.initContainers[0].startupProbe.exec.command;
    await pod.until(async () => execFileSync(probe, args, { stdio: 'pipe' }));
    const { host } = new URL(spec.containers[0].env[0].value);
    assert.equal((await get(host, '/', { host: 'payments.muster' })).text, 'paid');
  });

  it('saves backups on a claim, or beside the data', async () => {
    assert.match(usMember.pod.env.MUSTER_BACKUP_DIR ?? '', /.\/var\/backups\/muster\/my-muster-0$/);
    for (const pod of [usMember.pod, euMember])
      await pod.until(async () => existsSync(`${pod.env.MUSTER_BACKUP_DIR}/latest.db`));
  });

  it('imports pods, of annotated Services or of all', async () => {
    for (const [name, annotations] of Object.entries({ plain: {}, orders: { 'muster/sync': 'true' } })) {
      const metadata = {
        name,
        namespace: 'shop',
        annotations,
        labels: { 'kubernetes.io/service-name': name },
      };
      const ports = [{ name: 'http', port: 8080 }];
      await createObject(kube, { kind: 'Service', metadata, spec: { ports, selector: { app: name } } });
      const slice = { metadata, ports, addressType: 'IPv4', endpoints: [{ addresses: ['192.0.2.1'] }] };
      await createObject(kube, { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', ...slice });
    }
    await usImporter.until(async () =>
      assert.match(String(await listKeys(usRoot, '/muster/default/services/orders/')), /@kubernetes$/),
    );
    assert.deepEqual(await listKeys(usRoot, '/muster/default/services/plain/'), []);
    const { pod } = await eu.start(/sync-kubernetes/);
    await pod.until(async () =>
      assert.match(String(await listKeys(euRoot, '/muster/pods/services/plain/')), /@kubernetes$/),
    );
  });

  it('lets an importer read nothing else of Kubernetes', async () => {
    for (const [namespace, origin, path, status] of [
      ['us', 'kubernetes', 'namespaces/shop/pods', 200],
      ['us', 'kubernetes', 'namespaces/us/pods', 403],
      ['us', 'eu', 'namespaces/shop/pods', 403],
      ['eu', 'kubernetes', 'namespaces/eu/secrets', 403],
    ] as const) {
      const authorization = `Bearer ${await kube.createToken(namespace, `my-muster-sync-${origin}`)}`;
      assert.equal(
        (await kube.fetch(`/api/v1/${path}`, { headers: { authorization } })).status,
        status,
        path,
      );
    }
  });

  it("imports another cluster with the README's values", async () => {
    const { pod } = await us.start(/sync-eu/);
    await pod.until(async () =>
      assert.deepEqual(await listKeys(usRoot, '/muster/default/services/pay'), [
        'ments/a',
        'ments/a@eu',
        'roll/a',
      ]),
    );
  });

  it('lets a member see whether it goes for good', async () => {
    const members = async (): Promise<Manifest> =>
      [0, 1].map((i) => ({ id: BigInt(i), name: `my-muster-${i}` }));
    const admin = { members, remove: async () => {}, addLearner: members };
    const { hostname: host, port } = new URL(kube.url);
    const leave = (name: string) => leaveOnScaleDown({ name, host, port, account: usMember.account }, admin);
    assert.equal(await leave('my-muster-0'), 'my-muster-0 will be back');
    assert.equal(await leave('my-muster-1'), 'my-muster-1 has left the cluster');
  });
});
