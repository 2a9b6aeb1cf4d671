/** The Helm chart, by Helm itself and by Kubernetes' API server. Its StatefulSet runs in test/stress/cluster/container.test.ts. */
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parse, parseAllDocuments } from 'yaml';
import { condaProgram } from '../../../support/conda.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import { CHART, HELM, renderChart, runHelm } from './helm.ts';
import { MANIFESTS, renderManifests } from './manifests.ts';
import { createNamespace, type Manifest, validateObjects } from './release.ts';

let kube: KubeApiServer;
/** The API server validates these after each test. */
const unchecked: Manifest[] = [];

/** What the operator's guide says to those who write programs. */
const PROGRAMS = fileURLToPath(new URL('../../../../docs/operating/programs.md', import.meta.url));

const IMPORTER =
  'sync.kubernetes.enabled=true,sync.kubernetes.namespaces={default},sync.kubernetes.services={orders}';

type Variable = {
  readonly name: string;
  readonly value?: string;
};
type Resource = { readonly kind: string; readonly metadata: { readonly name: string } };

const isPassword = ({ kind, metadata }: Resource) =>
  kind === 'Secret' && !/-(tls|token|secrets-key)$/.test(metadata.name);

function rendered(...set: readonly string[]) {
  const flags = set.map((one) => `--set=${one}`);
  const resources = parseAllDocuments(renderChart(flags), { version: '1.1' }).map(
    (document) => document.toJS() as Resource,
  );
  unchecked.push(...resources);
  return {
    resources,
    get notes(): string {
      const how = ['--dry-run', '--disable-openapi-validation', `--kubeconfig=${kube.writeKubeconfig()}`];
      return JSON.parse(runHelm('install', 'my', CHART, '--output=json', ...how, ...flags)).info.notes;
    },
  };
}

/** Returns the variables that a member gets, by name. */
function variables(...set: readonly string[]): Readonly<Record<string, string | undefined>> {
  const { spec } = rendered(...set).resources.find(({ kind }) => kind === 'StatefulSet') as Resource & {
    readonly spec: { template: { spec: { containers: [{ env: readonly Variable[] }] } } };
  };
  return Object.fromEntries(spec.template.spec.containers[0].env.map(({ name, value }) => [name, value]));
}

describe('the chart', { skip: !HELM }, () => {
  before(async () => {
    kube = await KubeApiServer.create(condaProgram('kube-apiserver') ?? '');
    await createNamespace(kube, 'muster', 'restricted');
  });
  afterEach(() => validateObjects(kube, unchecked.splice(0)));
  after(() => kube?.close());

  it('makes objects that Kubernetes knows, with few values and with many', () => {
    const kinds = (...set: readonly string[]) =>
      rendered(...set)
        .resources.map(({ kind }) => kind)
        .sort();
    assert.deepEqual(kinds(), [
      'NetworkPolicy',
      'PodDisruptionBudget',
      'Role',
      'RoleBinding',
      'Secret',
      'Secret',
      'Secret',
      'Secret',
      'Service',
      'Service',
      'ServiceAccount',
      'StatefulSet',
    ]);
    const least = [
      'auth.rbac.create=false',
      'pdb.create=false',
      'networkPolicy.enabled=false',
      'auth.peer.existingSecret=peers',
      'auth.existingSecretsKey=keys',
      'serviceAccount.create=false',
      'persistence.enabled=false',
    ];
    assert.deepEqual(kinds(...least), ['Service', 'Service', 'StatefulSet']);
    rendered(
      'global.imageRegistry=registry.example',
      'global.imagePullSecrets={one}',
      'image.pullSecrets={two}',
      'image.digest=sha256:00',
      'commonLabels.team=a',
      'commonAnnotations.team=a',
      'podAnnotations.a=b',
      'podLabels.a=b',
      'auth.peer.secureTransport=true',
      'auth.peer.useAutoTLS=true',
      'extraEnvVars[0].name=ETCD_QUOTA_BACKEND_BYTES',
      'extraEnvVars[0].value="4294967296"',
      'extraEnvVarsCM=more',
      'extraEnvVarsSecret=more',
      'persistence.storageClass=-',
      'persistence.annotations.a=b',
      'persistence.labels.a=b',
      'persistentVolumeClaimRetentionPolicy.enabled=true',
      'service.type=LoadBalancer',
      'allowCleartext=true',
      'service.nodePorts.client=30379',
      'service.loadBalancerSourceRanges={10.0.0.0/8}',
      'service.annotations.a=b',
      'pdb.minAvailable=51%',
      'metrics.enabled=true',
      'serviceAccount.annotations.a=b',
      'nodeSelector.disk=fast',
      'tolerations[0].key=a',
      'topologySpreadConstraints[0].maxSkew=1',
      'topologySpreadConstraints[0].topologyKey=zone',
      'topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule',
      'priorityClassName=high',
    );
  });

  it('lets only members reach the peer port, and everybody the others', () => {
    for (const text of [renderChart([]), readFileSync(MANIFESTS, 'utf8')]) {
      const objects = parseAllDocuments(text).map((document) => document.toJS());
      const members = objects.find(({ kind }) => kind === 'StatefulSet').spec.selector;
      const { podSelector, policyTypes, ingress } = objects.find(({ kind }) => kind === 'NetworkPolicy').spec;
      assert.deepEqual([podSelector, policyTypes], [members, ['Ingress']]);
      type Rule = { from?: unknown; ports: { protocol?: string; port?: number; endPort?: number }[] };
      const listSources = (number: number, wanted = 'TCP') =>
        (ingress as Rule[])
          .filter(({ ports }) =>
            ports.some(
              ({ protocol = 'TCP', port = number, endPort = port }) =>
                protocol === wanted && port <= number && number <= endPort,
            ),
          )
          .flatMap(({ from }) => from ?? 'everybody');
      assert.deepEqual(listSources(2380), [{ podSelector: members }]);
      for (const port of [53, 2379, 2381, 8500, 8502, 8600])
        assert.deepEqual(listSources(port), ['everybody']);
      assert.deepEqual(listSources(8600, 'UDP'), ['everybody']);
    }
  });

  it('makes a key for the secrets, which nothing replaces or deletes', () => {
    const objects = parseAllDocuments(renderChart(['--set', 'commonAnnotations.a=b'])).map((document) =>
      document.toJS(),
    );
    const { metadata, immutable, data } = objects.find(({ metadata }) =>
      metadata.name.endsWith('-secrets-key'),
    );
    assert.match(atob(data.keys), /^[0-9a-f]{64}$/);
    assert.equal(immutable, true);
    assert.deepEqual(metadata.annotations, { a: 'b', 'helm.sh/resource-policy': 'keep' });
    assert.equal(variables().MUSTER_SECRETS_KEY_FILE, '/etc/muster/secrets-key/keys');
  });

  it('requires a certificate of peers by default, which it makes with an authority of its own', () => {
    const env = variables();
    assert.equal(env.ETCD_LISTEN_PEER_URLS, 'https://0.0.0.0:2380');
    assert.equal(env.ETCD_PEER_CLIENT_CERT_AUTH, 'true');
    const objects = parseAllDocuments(renderChart([])).map((document) => document.toJS());
    const { volumes, containers } = objects.find(({ kind }) => kind === 'StatefulSet').spec.template.spec;
    const [{ name, secret }] = volumes;
    const { mountPath } = containers[0].volumeMounts.find((mount: Variable) => mount.name === name);
    const { data } = objects.find(({ metadata }) => metadata.name === secret.secretName);
    const read = (path = '') => Buffer.from(data[path.replace(`${mountPath}/`, '')], 'base64');
    const certificate = new X509Certificate(read(env.ETCD_PEER_CERT_FILE));
    assert.ok(certificate.verify(new X509Certificate(read(env.ETCD_PEER_TRUSTED_CA_FILE)).publicKey));
    assert.ok(certificate.checkPrivateKey(createPrivateKey(read(env.ETCD_PEER_KEY_FILE))));
    assert.deepEqual(certificate.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'], 'server and client');
    for (const url of env.ETCD_INITIAL_CLUSTER?.match(/https:[^,]+/g) ?? assert.fail())
      assert.ok(certificate.checkHost(new URL(url).hostname), url);
  });

  it('warns of values that let others pass as peers', () => {
    assert.doesNotMatch(rendered().notes, /WARNING/);
    for (const set of ['auth.peer.secureTransport=false', 'auth.peer.useAutoTLS=true'])
      assert.match(rendered(set).notes, /peers are not verified.*\n.*not every network plugin/);
    const shared = 'auth.client.secureTransport=true,auth.client.existingSecret=a,auth.peer.existingSecret=a';
    assert.match(rendered(shared).notes, /any client's certificate passes as a peer's/);
  });

  it('tells where the release is reached, and with which password', () => {
    const { notes, resources } = rendered('replicaCount=2');
    const service = resources.find(
      ({ kind, metadata }) => kind === 'Service' && !/headless/.test(metadata.name),
    );
    assert.match(
      notes,
      new RegExp(`^ +http://${service?.metadata.name}\\.default\\.svc\\.cluster\\.local:2379$`, 'm'),
    );
    const secret = resources.find(isPassword);
    assert.match(notes, new RegExp(`get secret --namespace default ${secret?.metadata.name} `));
    assert.match(notes, /consider replicaCount=3/);
  });

  it('gives the containers of others what they need to reach it, as the guide shows it', () => {
    const { notes } = rendered();
    const block = (text: string, field = 'env') =>
      new RegExp(`^( *)${field}:\\n(?:\\1 +.*\\n)+`, 'm').exec(text)?.[0] ?? '';
    const env = parse(block(notes)).env as readonly Variable[];
    const value = (name: string) => env.find((one) => one.name === name);
    assert.equal(value('MUSTER_ENDPOINTS')?.value, 'http://my-muster.default.svc.cluster.local:2379');
    assert.doesNotMatch(block(notes), /root|MUSTER_PASSWORD/);
    assert.equal(value('MUSTER_ALLOW_CLEARTEXT_PASSWORD')?.value, 'true');
    assert.equal(value('MUSTER_TOKEN_FILE')?.value, '/var/run/secrets/muster/token');
    const guide = readFileSync(PROGRAMS, 'utf8');
    for (const field of ['env', 'volumeMounts', 'volumes'])
      assert.deepEqual(parse(block(guide, field))[field], parse(block(notes, field))[field], field);
    const open = rendered('auth.rbac.create=false').notes;
    assert.deepEqual(
      parse(block(open)).env.map(({ name }: Variable) => name),
      ['MUSTER_ENDPOINTS', 'POD_IP'],
    );
  });

  it('refuses by name what it does not have, and what does not go together', () => {
    const refused = [
      ['disasterRecovery.enabled=true', /disasterRecovery/],
      ['auth.client.useAutoTLS=true', /useAutoTLS/],
      ['auth.client.secureTransport=true', /auth\.client\.existingSecret/],
      ['auth.peer.enableAuthentication=true,auth.peer.secureTransport=false', /auth\.peer\.secureTransport/],
      ['auth.rbac.allowNoneAuthentication=false,auth.rbac.create=false', /one of them has to be true/],
      ['adapters.dns.enabled=true', /adapters\.dns\.calls/],
      ['adapters.xds.enabled=true,adapters.xds.port=2380', /2380, which is taken/],
      ['access.serviceAccounts.shop/a.service=a', /add it to access\.services/],
      ['access.users.ann.role=admin,auth.rbac.create=false', /access\.users needs/],
      [`${IMPORTER},sync.clusters.kubernetes.from={a}`, /rename one/],
      [`${IMPORTER},serviceAccount.automountServiceAccountToken=false`, /to check the logins/],
      ['sync.kubernetes.enabled=true,sync.kubernetes.services={a}', /sync\.kubernetes\.namespaces/],
      ['sync.clusters.eu.from={a}', /sync\.clusters\.eu\.services/],
      [`${IMPORTER},auth.rbac.create=false`, /services needs auth\.rbac\.create/],
      ['service.type=LoadBalancer', /allowCleartext/],
      ['gateway.enabled=true,gateway.service.type=NodePort', /allowCleartext/],
      ['ingress.enabled=true,ingress.hostname=a.example', /allowCleartext/],
      ['ingress.enabled=true', /needs ingress\.hostname/],
      ['backup.enabled=true,persistence.enabled=false', /backup\.existingClaim/],
    ] as const;
    for (const [set, expected] of refused) assert.throws(() => rendered(set), expected, set);
  });

  it('makes a new Job when the access file or its pod changes', () => {
    const names = ['logLevel=info', 'logLevel=warn', 'access.users.ann.role=admin', 'image.tag=next'].map(
      (set) =>
        rendered('access.replaceAll=true,auth.peer.existingSecret=a', set).resources.find(
          ({ kind }) => kind === 'Job',
        )?.metadata.name,
    );
    assert.deepEqual(
      names.map((name) => names.indexOf(name)),
      [0, 0, 2, 3],
    );
  });

  it('leads importers and the ingress to the gateways if there are no members', () => {
    const { resources, notes } = rendered(
      'gateway.enabled=true,gateway.cluster.endpoints={a:1},allowCleartext=true',
      IMPORTER,
      'ingress.enabled=true,ingress.hostname=a.example',
    );
    const print = (wanted: string) => JSON.stringify(resources.filter(({ kind }) => kind === wanted));
    assert.match(print('Ingress'), /"service":\{"name":"my-muster-gateway"/);
    assert.match(print('Deployment'), /"MUSTER_ENDPOINTS","value":"http:..my-muster-gateway[^"]*:2390"/);
    assert.match(print('Deployment'), /HOST_WHITELIST","value":"[^"]*,a\.example"/);
    assert.match(print('Deployment'), /"MUSTER_ALLOW_CLEARTEXT_PASSWORD","value":"true"/);
    assert.equal(print('Job'), '[]');
    assert.match(notes, /system:serviceaccount:default:my-muster-sync-kubernetes/);
  });

  it('tells the members if they may not run without authentication', () => {
    assert.equal(variables().ALLOW_NONE_AUTHENTICATION, undefined);
    assert.equal(variables('auth.rbac.allowNoneAuthentication=false').ALLOW_NONE_AUTHENTICATION, 'no');
  });

  it('can forbid the members to found a cluster', () => {
    assert.equal(variables().ETCD_INITIAL_CLUSTER_STATE, undefined);
    assert.equal(variables('initialClusterState=existing').ETCD_INITIAL_CLUSTER_STATE, 'existing');
  });

  it('lists the host names if neither a login nor TLS keeps web pages out', () => {
    const hosts = (...set: readonly string[]) => variables(...set).ETCD_HOST_WHITELIST?.split(',');
    const open = 'auth.rbac.create=false';
    assert.deepEqual(hosts(open), [
      'localhost',
      '127.0.0.1',
      '$(POD_IP)',
      ...['my-muster', 'my-muster-headless', '$(ETCD_NAME).my-muster-headless'].flatMap((name) =>
        ['', '.default', '.default.svc', '.default.svc.cluster.local'].map((suffix) => name + suffix),
      ),
    ]);
    const names = Object.keys(variables(open));
    assert.equal(names[names.indexOf('ETCD_HOST_WHITELIST') - 1], 'POD_IP');
    assert.equal(hosts(), undefined);
    assert.equal(hosts(open, 'auth.client.secureTransport=true', 'auth.client.existingSecret=a'), undefined);
    assert.deepEqual(hosts('hostWhitelist={registry.example}'), [...(hosts(open) ?? []), 'registry.example']);
  });

  it('is what musterd init kubernetes writes', () => {
    const objects = (text: string) => parseAllDocuments(text).map((document) => document.toJS());
    const written = objects(readFileSync(MANIFESTS, 'utf8'));
    unchecked.push(...written);
    assert.deepEqual(
      written,
      objects(renderManifests()),
      'node test/interop/cluster/chart/manifests.ts writes them anew',
    );
  });

  it('lists each value that it takes in values.yaml or in its README', () => {
    const readme = readFileSync(`${CHART}/README.md`, 'utf8');
    const values = parse(readFileSync(`${CHART}/values.yaml`, 'utf8')) as Record<string, unknown>;
    const { properties } = JSON.parse(readFileSync(`${CHART}/values.schema.json`, 'utf8'));
    const missing = Object.keys(properties).filter(
      (name) => !(name in values || readme.includes(`\`${name}`)),
    );
    assert.deepEqual(missing, []);
  });
});
