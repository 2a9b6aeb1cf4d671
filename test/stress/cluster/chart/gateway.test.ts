/** The chart's gateways: rendered by Helm, and run as processes with the variables, secrets and probes of their pod. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { connect } from '@muster/sdk';
import { Agent, request } from 'undici';
import { parseAllDocuments } from 'yaml';
import { HELM, renderChart } from '../../../interop/cluster/chart/helm.ts';
import { type Manifest, validateObjects } from '../../../interop/cluster/chart/release.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { Child } from '../../../support/child.ts';
import { condaProgram } from '../../../support/conda.ts';
import { goProgram } from '../../../support/go.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import { freePorts } from '../../../support/ports.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { getSecretsKeyFile } from '../../../support/secrets-key.ts';
import { until } from '../../../support/until.ts';

const etcd = goProgram('etcd-3.7.5') ?? '';
const GUIDE = new URL('../../../../docs/operating/gateway.md', import.meta.url);
const ENABLED = '--set gateway.enabled=true'.split(' ');
const password = 'long enough';

const authority = new CertificateAuthority();
const { cert, key } = authority.issue({ name: 'nobody' });
const tls = { ca: readFileSync(authority.cert), cert: readFileSync(cert), key: readFileSync(key) };
const TLS_SECRET: Readonly<Record<string, string>> = {
  'ca.crt': authority.cert,
  'tls.crt': cert,
  'tls.key': key,
  // Any long random text serves as the secret of scoped tokens.
  secret: key,
  keys: getSecretsKeyFile(),
};

const allRendered: Manifest[] = [];

function render(base: readonly string[], ...set: readonly string[]) {
  const text = renderChart([...base, ...set.map((one) => `--set=${one}`)]);
  const resources = parseAllDocuments(text).map((document) => document.toJS());
  allRendered.push(...resources);
  return { resources, pod: resources.find(({ kind }) => kind === 'Deployment').spec.template };
}

/** Starts a store of one member that serves TLS only, and returns its URL. */
async function startStore(t: TestContext, program: string, ...args: readonly string[]) {
  const [port, peerPort] = await freePorts(2);
  const url = `https://127.0.0.1:${port}`;
  const child = new Child(program, [
    ...args,
    `--data-dir=${temporaryDirectory('store')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    '--bcrypt-cost=4',
  ]);
  t.after(() => child.stop('SIGKILL'));
  const remote = connectEtcd({ endpoints: [url], tls });
  t.after(() => remote.close());
  const { api } = remote;
  await child.ready(() => api.put({ key: utf8('public'), value: utf8('hello') }), 60_000);
  for (const name of ['root', 'guest']) {
    await api.userAdd({ name, password });
    await api.roleAdd({ name });
    await api.userGrantRole({ user: name, role: name });
  }
  const permission = { type: 'read', key: utf8('public'), rangeEnd: utf8('') } as const;
  await api.roleGrantPermission({ name: 'guest', permission });
  await api.authEnable();
  return { url, child };
}

/** Runs the pod's container until it is ready. `store` takes the place of the chart's first member. */
async function startPod(t: TestContext, { spec }: ReturnType<typeof render>['pod'], store: string) {
  const [container] = spec.containers;
  const root = temporaryDirectory('pod');
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  for (const mount of container.volumeMounts) {
    const { secret } = spec.volumes.find(({ name }: { name: string }) => name === mount.name);
    for (const item of secret.items ?? Object.keys(TLS_SECRET).map((name) => ({ key: name, path: name })))
      cpSync(TLS_SECRET[item.key] as string, join(root, mount.mountPath, item.path));
  }
  const env: Record<string, string> = {};
  for (const { name, value = '', valueFrom } of container.env) {
    if (valueFrom?.secretKeyRef)
      assert.deepEqual(valueFrom.secretKeyRef, { name: 'guest-password', key: 'password' });
    env[name] = (valueFrom?.secretKeyRef ? password : value)
      .replace(/^\/etc\//, `${root}/etc/`)
      .replace(`0.0.0.0:${container.ports[0].containerPort}`, address)
      .replace(`0.0.0.0:${container.ports[1].containerPort}`, '127.0.0.1:0')
      .replace('https://my-muster-0.my-muster-headless.default.svc.cluster.local:2379', store);
  }
  const child = new Child(process.execPath, [MUSTERD, 'container', ...container.args], { env });
  t.after(() => child.stop('SIGKILL'));
  const dispatcher = new Agent({ allowH2: false, connect: { ca: tls.ca } });
  t.after(() => dispatcher.destroy());
  const statusOf = async (url: string, headers = {}) =>
    (await request(url, { dispatcher, headers })).statusCode;
  const probe = async (name: string) => {
    const { exec, httpGet } = container[name];
    if (exec) execFileSync(process.execPath, [MUSTERD, ...exec.command.slice(1)], { env, stdio: 'pipe' });
    else assert.equal(await statusOf(`${httpGet.scheme.toLowerCase()}://${address}${httpGet.path}`), 200);
  };
  await child.ready(async () => assert.match(child.output, /ready to serve/), 60_000);
  await until(() => probe('readinessProbe'));
  return { url: env.MUSTER_GATEWAY_LISTEN_URLS as string, probe, statusOf };
}

async function registerAsRoot(url: string): Promise<void> {
  await using root = connect({
    endpoints: url,
    auth: { name: 'root', password },
    ...(url.startsWith('https') && { tls }),
  });
  await root.services.register({ name: 'orders', url: 'http://a/', shutdown: false });
  assert.equal((await root.services.discover('orders')).instances.length, 1);
}

describe("the chart's gateways", { skip: !HELM || !etcd }, () => {
  it('serve an outside etcd with the values of the guide, with or without certificates of clients', async (t) => {
    const store = await startStore(t, etcd, '--client-cert-auth', `--trusted-ca-file=${authority.cert}`);
    const values = join(temporaryDirectory('values'), 'values.yaml');
    writeFileSync(values, /```yaml\n([^`]*)/.exec(readFileSync(GUIDE, 'utf8'))?.[1] ?? '');
    for (const isStrict of [false, true]) {
      const set = [
        `gateway.cluster.endpoints={${store.url}}`,
        `gateway.tls.enableAuthentication=${isStrict}`,
        ...(isStrict
          ? [
              `gateway.extraEnvVars[0].name=MUSTER_GATEWAY_TOKEN_USER,gateway.extraEnvVars[0].value=root:${password}`,
            ]
          : []),
      ];
      const { resources, pod } = render(['-f', values], ...set);
      assert.deepEqual(resources.map(({ kind }) => kind).sort(), [
        'Deployment',
        'PodDisruptionBudget',
        'Secret',
        'Secret',
        'Service',
      ]);
      const { url, statusOf } = await startPod(t, pod, store.url);
      await registerAsRoot(url);
      const anonymous = Promise.all(['public', 'private'].map((name) => statusOf(`${url}/v1/kv/${name}`)));
      if (isStrict) await assert.rejects(anonymous);
      else assert.deepEqual(await anonymous, [200, 403]);
    }
  });

  it("serve the chart's members without their key or root's password, and outlive them", async (t) => {
    const store = await startStore(t, process.execPath, MUSTERD, 'container');
    const { pod } = render(
      ENABLED,
      'replicaCount=1,auth.client.secureTransport=true,auth.client.existingSecret=own',
    );
    assert.deepEqual(pod.spec.volumes[0].secret.items, [{ key: 'ca.crt', path: 'ca.crt' }]);
    const { url, probe, statusOf } = await startPod(t, pod, store.url);
    await registerAsRoot(url);
    assert.equal(await statusOf(`${url}/v1/kv/public`, { host: 'my-muster-gateway.default.svc:2390' }), 401);
    assert.equal(await statusOf(`${url}/v1/kv/public`, { host: 'foreign.example' }), 421);
    await store.child.stop('SIGKILL');
    await probe('livenessProbe');
  });

  it('are selected by their own objects, and by none of the members', () => {
    const { resources, pod } = render(
      ENABLED,
      'image.pullSecrets={one},commonLabels.a=b,gateway.podLabels.c=d,gateway.podAnnotations.a=b',
      'gateway.nodeSelector.a=b,gateway.tolerations[0].key=a,gateway.service.annotations.a=b',
      'gateway.extraEnvVars[0].name=MUSTER_GATEWAY_CORS,gateway.extraEnvVars[0].value=*',
    );
    for (const { kind, metadata, spec } of resources.filter((one) => one.spec?.selector)) {
      const labels = Object.entries(spec.selector.matchLabels ?? spec.selector);
      const selects = labels.every(([name, value]) => pod.metadata.labels[name] === value);
      assert.equal(selects, metadata.name === 'my-muster-gateway', `${kind} ${metadata.name}`);
    }
  });

  it('refuse values that do not go together', () => {
    for (const [set, expected] of Object.entries({
      'gateway.enabled=false,gateway.cluster.endpoints={a:1}': /needs gateway\.enabled/,
      'gateway.tls.enableAuthentication=true': /needs gateway\.tls\.existingSecret/,
      'gateway.cluster.user=guest': /must be set together/,
      'gateway.cluster.endpoints={a:1},gateway.cluster.tls.existingSecret=a': /has no effect on a:1/,
      'auth.client.secureTransport=true,auth.client.existingSecret=a,auth.client.enableAuthentication=true':
        /give the gateways their own/,
      'gateway.replicas=3': /replicas.* not allowed/,
    }))
      assert.throws(() => render(ENABLED, set), expected);
  });

  it('are objects that the API server accepts, with all the values above', async (t) => {
    const kube = await KubeApiServer.create(condaProgram('kube-apiserver') ?? '');
    t.after(() => kube.close());
    render(ENABLED);
    await validateObjects(kube, allRendered);
  });
});
