/** The Kubernetes source follows the real API server and controllers. Nothing connects to the pods' addresses. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { after, before, describe, type TestContext, test } from 'node:test';
import { connect } from '@muster/sdk';
import {
  createKubernetesSource,
  type KubernetesOptions,
} from '../../../../apps/musterd/src/sync/sources/kubernetes/index.ts';
import type { SourceInstance } from '../../../../apps/musterd/src/sync/sources/source.ts';
import { RecordingSink } from '../../../../apps/musterd/test/recording-sink.ts';
import {
  CORE,
  skipWithoutKubernetes,
  startWorkloads,
  type Workloads,
} from '../../../interop/registry/sync/workloads.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { ADMIN_TOKEN } from '../../../support/kubernetes.ts';
import { startMuster } from '../../../support/muster.ts';
import { awaitOutput, listen } from '../../../support/musterd-proxy.ts';
import { stressTest } from '../../../support/stress.ts';
import { awaitIds, awaitState, QUIET, startSync } from '../../../support/sync.ts';
import { until } from '../../../support/until.ts';

const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const [A, B] = ['192.0.2.1', '192.0.2.2'];
let kube: Workloads;

function follow(t: TestContext, options: Partial<KubernetesOptions> = {}) {
  const [sink, stop] = [new RecordingSink(), new AbortController()];
  const running = createKubernetesSource({
    kubeconfig: kube.server.writeKubeconfig(),
    namespaces: ['default'],
    ...options,
  }).run(sink, stop.signal);
  t.after(() => {
    stop.abort();
    return running;
  });
  return {
    sink,
    /** Waits until the service has exactly these ids, with these values of `fields`. */
    expect: (service: string, fields: (keyof SourceInstance)[], expected: Record<string, string>) =>
      until(() => {
        const own = sink.list().filter((one) => one.service === service);
        assert.deepEqual(
          Object.fromEntries(own.map((one) => [one.id, fields.map((name) => one[name]).join(' ')])),
          expected,
        );
      }),
    expectCalls: (pattern: RegExp) => until(() => assert.match(sink.calls.join('\n'), pattern)),
    expectWarning: (pattern: RegExp) => until(() => assert.match([...sink.warnings].join('\n'), pattern)),
  };
}

const followAs = (t: TestContext, user?: object, cluster?: object) =>
  follow(t, { kubeconfig: kube.server.writeKubeconfig(user, cluster) });

/** Follows through a proxy under a path, which may change each request and each list. */
async function followThrough(
  t: TestContext,
  editRequest: (url: URL) => void,
  editList = (text: string) => text,
) {
  const ca = readFileSync(kube.server.authority.cert);
  const { port, kill } = await listen(
    createServer(({ url: path = '', headers: { accept } }, response) => {
      const url = new URL(kube.server.url + path.slice('/prefix'.length));
      editRequest(url);
      get(url, { ca, headers: { accept, authorization: `Bearer ${ADMIN_TOKEN}` } }, async (answer) => {
        response.writeHead(answer.statusCode ?? 502).flushHeaders();
        if (url.searchParams.has('watch')) pipeline(answer, response, () => {});
        else response.end(editList(String(Buffer.concat(await answer.toArray().catch(() => [])))));
      }).on('error', () => response.destroy());
    }),
  );
  t.after(kill);
  return follow(t, {
    kubeconfig: kube.server.writeKubeconfig({}, { server: `http://127.0.0.1:${port}/prefix/` }),
    watchSeconds: 4,
  });
}

describe('the Kubernetes source', { skip: skipWithoutKubernetes }, () => {
  before(async () => {
    kube = await startWorkloads();
    await kube.addService('base');
    await kube.addPod('base-1', [A]);
  });
  after(() => kube?.server.close());

  describe('translates', { concurrency: true }, () => {
    for (const [name, publishNotReadyAddresses] of [
      ['life', false],
      ['published', true],
    ] as const)
      test(`a pod's life, with publishNotReadyAddresses ${publishNotReadyAddresses}`, async (t) => {
        const { expect } = follow(t);
        const [pod, unready] = [`${name}-1`, `${name}-2`];
        await kube.addService(name, { publishNotReadyAddresses });
        await kube.addPod(unready, [B], { isReady: false });
        await kube.terminate(unready);
        for (const [act, state] of [
          [() => kube.addPod(pod, [A], { isReady: false }), 'starting unknown'],
          [() => kube.setReady(pod, true), 'up passing'],
          [() => kube.setReady(pod, false), 'up critical'],
          [() => kube.setReady(pod, true), 'up passing'],
          [() => kube.terminate(pod), 'draining passing'],
          [() => kube.setReady(pod, false), 'draining critical'],
          [() => kube.remove(pod), undefined],
        ] as const) {
          await act();
          await expect(name, ['status', 'health'], {
            [unready]: 'down unknown',
            ...(state && { [pod]: state }),
          });
        }
      });

    test('mirrored Endpoints, and hand-written slices with host names and ports without numbers', async (t) => {
      const { expect, expectWarning } = follow(t);
      await kube.addService('manual', { selector: null });
      const subsets = [{ addresses: [{ ip: A }], notReadyAddresses: [{ ip: B }], ports: [{ port: 81 }] }];
      await kube.server.call('POST', `${CORE}/endpoints`, { metadata: { name: 'manual' }, subsets });
      for (const [name, port] of [
        ['db', 82],
        ['any', null],
      ])
        await kube.server.call('POST', SLICES, {
          metadata: { name, labels: { 'kubernetes.io/service-name': 'manual' } },
          addressType: 'FQDN',
          ports: [{ port }],
          endpoints: [{ addresses: [`${name}.invalid`] }],
        });
      await expect('manual', ['status'], {
        [`${A}:81`]: 'up',
        [`${B}:81`]: 'starting',
        'db.invalid:82': 'up',
      });
      await expectWarning(/default\/manual are skipped while they lack its port 80/);
    });

    test('no pod without an address or a node, and none that has finished', async (t) => {
      const { expect } = follow(t);
      await kube.addService('job');
      await kube.addPod('job-1', []);
      await kube.addPod('job-2', [A], { spec: { nodeName: 'absent' } });
      await kube.addPod('job-3', [B]);
      await expect('job', ['status'], { 'job-3': 'up' });
      await kube.patch('pods/job-3/status', { status: { phase: 'Succeeded' } });
      await kube.setReady('job-3', false);
      await expect('job', [], {});
    });

    test('the null lists of a Service without pods', async (t) => {
      await kube.addService('empty', { ipFamilyPolicy: 'RequireDualStack' });
      const placeholder = { endpoints: null, ports: null };
      await until(async () =>
        assert.partialDeepStrictEqual(
          await kube.server.call('GET', `${SLICES}?labelSelector=kubernetes.io/service-name=empty`),
          { items: [placeholder, placeholder] },
        ),
      );
      const { sink, expectCalls } = follow(t);
      await expectCalls(/^replace/m);
      assert.doesNotMatch([...sink.warnings].join(), /default\/empty/);
    });

    test("the first TCP port or the annotated one, with the pod's number and its appProtocol", async (t) => {
      const { expect } = follow(t);
      const ports = [
        { name: 'dns', port: 53, protocol: 'UDP' },
        { name: 'web', port: 80, targetPort: 8080, appProtocol: 'kubernetes.io/h2c' },
        { name: 'admin', port: 81, targetPort: 8081 },
        { name: 'tls', port: 443, targetPort: 8443, appProtocol: 'https' },
      ];
      await kube.addService('ports', { ports });
      await kube.addPod('ports-1', [A]);
      for (const [port, url] of [
        [null, `h2c://${A}:8080`],
        ['admin', `http://${A}:8081`],
        ['443', `https://${A}:8443`],
      ] as const) {
        await kube.patch('services/ports', { metadata: { annotations: { 'muster/port': port } } });
        await expect('ports', ['url'], { 'ports-1': url });
      }
    });

    test('a named port that pods resolve differently, or lack', async (t) => {
      const { expect, expectWarning } = follow(t);
      await kube.addService('named', {
        ports: [
          { name: 'web', port: 80, targetPort: 'main' },
          { name: 'admin', port: 81 },
        ],
      });
      await kube.addPod('named-0', [A]);
      for (const n of [1, 2])
        await kube.addPod(`named-${n}`, [B], { ports: [{ name: 'main', containerPort: n }] });
      await expectWarning(/default\/named are skipped while they lack its port web/);
      await expect('named', ['port'], { 'named-1': '1', 'named-2': '2' });
    });

    test('a dual-stack pod once, and both pods that share an address', async (t) => {
      const { expect } = follow(t);
      for (const pod of ['dual-1', 'dual-2']) await kube.addPod(pod, [A, '2001:db8::1']);
      for (const [name, ipFamilies, url] of [
        ['six', ['IPv6', 'IPv4'], 'http://[2001:db8::1]:8080'],
        ['four', ['IPv4', 'IPv6'], `http://${A}:8080`],
      ] as const) {
        await kube.addService(name, {
          selector: { app: 'dual' },
          ipFamilyPolicy: 'RequireDualStack',
          ipFamilies,
        });
        await expect(name, ['url'], { 'dual-1': url, 'dual-2': url });
      }
    });

    test('a headless Service, whatever the host names of its pods', async (t) => {
      await kube.addService('headless', { clusterIP: 'None' });
      await kube.addPod('headless-1', [A], { spec: { hostname: 'first', subdomain: 'headless' } });
      await kube.addPod('headless-2', [B]);
      await follow(t).expect('headless', ['address'], { 'headless-1': A, 'headless-2': B });
    });

    test("the Service's annotations and the pods' labels, which no slice shows", async (t) => {
      await kube.addService('late', {}, {});
      await kube.addPod('late-1', [A], { labels: { version: 'v1' } });
      await follow(t, { all: true }).expect('late', ['version'], { 'late-1': 'v1' });
      const { expect, expectCalls } = follow(t);
      await expectCalls(/^replace/m);
      await expect('late', [], {});
      const annotate = (annotations: object) => kube.patch('services/late', { metadata: { annotations } });
      await annotate({ 'muster/sync': 'true' });
      await expect('late', ['version'], { 'late-1': 'v1' });
      await kube.patch('pods/late-1', { metadata: { labels: { 'app.kubernetes.io/version': '2.0.0' } } });
      await expect('late', ['version'], { 'late-1': '2.0.0' });
      await annotate({ 'muster/name': 'renamed' });
      await expect('renamed', ['version'], { 'late-1': '2.0.0' });
      await expect('late', [], {});
      await annotate({ 'muster/sync': null });
      await expect('renamed', [], {});
    });

    test("the node's zone, also for a pod without hints", async (t) => {
      await kube.server.call('POST', '/api/v1/nodes', { metadata: { name: 'bare' } });
      await kube.addService('zones', { trafficDistribution: 'PreferClose' });
      await kube.addPod('zones-1', [A], { spec: { nodeName: 'bare' } });
      await kube.addPod('zones-2', [B], { isReady: false });
      await follow(t).expect('zones', ['zone'], { 'zones-1': '', 'zones-2': 'eu-1' });
    });

    for (const [name, spec] of Object.entries({
      external: { type: 'ExternalName', externalName: 'db.invalid' },
      selectorless: { selector: null },
    }))
      test(`none of the slices that are left when a Service becomes ${name}`, async (t) => {
        const { expect } = follow(t);
        await kube.addService(name);
        await kube.addPod(`${name}-1`, [A]);
        await expect(name, ['status'], { [`${name}-1`]: 'up' });
        await kube.patch(`services/${name}`, { spec });
        await expect(name, [], {});
      });
  });

  describe('lists and watches', { concurrency: true }, () => {
    test('in pages, only the metadata of pods, and without listing again when idle watches time out', async (t) => {
      const kinds = new Set<string>();
      let watches = 0;
      const { sink, expect } = await followThrough(
        t,
        ({ searchParams }) => (searchParams.has('watch') ? watches++ : searchParams.set('limit', '3')),
        (text) => kinds.add(JSON.parse(text).kind) && text,
      );
      await expect('zones', ['zone'], { 'zones-1': '', 'zones-2': 'eu-1' });
      await until(() => watches >= 9);
      await kube.addPod('base-2', [B]);
      await expect('base', ['address'], { 'base-1': A, 'base-2': B });
      assert.deepEqual(sink.calls.slice(1), ['put base/base-2']);
      assert.deepEqual([...kinds].sort(), ['EndpointSliceList', 'PartialObjectMetadataList', 'ServiceList']);
    });

    stressTest('anew when a watch falls silent and never ends', async (t) => {
      const { expectCalls } = await followThrough(t, ({ searchParams }) =>
        searchParams.delete('timeoutSeconds'),
      );
      await expectCalls(/^unreachable: .* has ended: Body Timeout Error\nreplace/m);
    });

    test('anew when a watch is ahead of the store, as after a restore', async (t) => {
      let lists = 0;
      const { expectCalls } = await followThrough(
        t,
        () => {},
        (text) => (lists++ ? text : text.replace('"resourceVersion":"', '$&999')),
      );
      await expectCalls(/^unreachable: .* restored\nreplace/m);
    });

    test('with a client certificate, from files, from data or from a plugin', async (t) => {
      await bindRole('ada', ['list', 'watch']);
      const { cert, key } = kube.server.authority.issue({ name: 'ada' });
      const status = {
        clientCertificateData: readFileSync(cert, 'utf8'),
        clientKeyData: readFileSync(key, 'utf8'),
      };
      for (const user of [
        { 'client-certificate': cert, 'client-key': key },
        {
          'client-certificate-data': readFileSync(cert, 'base64'),
          'client-key-data': readFileSync(key, 'base64'),
        },
        { exec: { command: 'printf', args: ['%s', JSON.stringify({ status })] } },
      ])
        await followAs(t, user).expectCalls(/^replace/m);
    });

    test("only if the server's certificate fits", async (t) => {
      const untrusted = { 'certificate-authority': null };
      await followAs(t, undefined, untrusted).expectCalls(/^unreachable: .*certificate/m);
      await followAs(t, undefined, { 'tls-server-name': 'other.invalid' }).expectCalls(
        /^unreachable: .*other.invalid/m,
      );
      await followAs(t, undefined, { 'tls-server-name': '192.0.2.1' }).expectCalls(
        /^unreachable: .*192\.0\.2\.1 is not in/m,
      );
      await followAs(t, undefined, { 'tls-server-name': '127.0.0.1' }).expectCalls(/^replace/m);
      await followAs(t, undefined, { ...untrusted, 'insecure-skip-tls-verify': true }).expectCalls(
        /^replace/m,
      );
    });

    test('with a new token from the plugin after a 401', async (t) => {
      const file = join(temporaryDirectory('plugin'), 'output');
      writeFileSync(file, JSON.stringify({ status: { token: 'revoked' } }));
      const { expectCalls } = followAs(t, { exec: { command: 'cat', args: [file] } });
      await expectCalls(/^refused: .*renew the token.* 401/m);
      writeFileSync(file, JSON.stringify({ status: { token: ADMIN_TOKEN } }));
      await expectCalls(/^replace/m);
    });

    test('nothing with a role that lacks a verb or a kind', async (t) => {
      await bindRole('lister', ['list']);
      await bindRole('podless', ['list', 'watch'], ['services', 'endpointslices']);
      for (const [name, lack] of Object.entries({ lister: 'watch', podless: 'list resource "pods"' })) {
        const { cert, key } = kube.server.authority.issue({ name });
        const { sink, expectCalls } = followAs(t, { 'client-certificate': cert, 'client-key': key });
        await expectCalls(new RegExp(`refused: bind the importer to a role .* cannot ${lack}`));
        assert.deepEqual(sink.list(), []);
      }
    });

    test('so that the only Service goes if it was deleted while no importer ran', async (t) => {
      const [base, metadata] = ['/api/v1/namespaces/lonely', { name: 'lonely' }];
      await kube.server.call('POST', '/api/v1/namespaces', { metadata });
      await kube.server.call('POST', `${base}/services`, { metadata, spec: { ports: [{ port: 80 }] } });
      const subsets = [{ addresses: [{ ip: A }], ports: [{ port: 80 }] }];
      await kube.server.call('POST', `${base}/endpoints`, { metadata, subsets });
      const { account } = await kube.installRole('lonely', { namespaces: ['lonely'] });
      const file = kube.server.writeKubeconfig({ token: await kube.server.createToken('default', account) });
      const registry = await startMuster(1);
      t.after(() => registry.close());
      await using muster = connect({ endpoints: registry.endpoints, ...QUIET });
      const start = () => {
        const args = ['kubernetes', '--all', '--kube-namespace=lonely', `--kubeconfig=${file}`];
        const importer = startSync(registry.endpoints, args);
        t.after(() => importer.stop('SIGKILL'));
        return importer;
      };
      const first = start();
      await awaitIds(muster, 'lonely', [`${A}:80@kubernetes`]);
      await awaitState(muster, 'synced');
      await first.stop();
      await kube.server.call('DELETE', `${base}/services/lonely`);
      assert.equal((await awaitOutput(start(), /is (in|out of) sync/))[0], 'is in sync');
      await awaitIds(muster, 'lonely', []);
    });

    test("single namespaces with the chart's roles for them", async (t) => {
      const namespaces = ['kube-public', 'default'];
      const { account } = await kube.installRole('narrow', { namespaces });
      const kubeconfig = kube.server.writeKubeconfig({
        token: await kube.server.createToken('default', account),
      });
      await follow(t, { kubeconfig, namespaces }).expectCalls(/^replace [1-9]/m);
      await follow(t, { kubeconfig, namespaces: ['kube-system'] }).expectCalls(
        /^refused: .*--kube-namespace/m,
      );
    });
  });

  test('lists anew when a version has expired, as all do in a restart', async (t) => {
    const readStore = () => {
      const { sink } = follow(t, { namespaces: ['kube-public'] });
      return until(() => sink.store ?? false);
    };
    const store = await readStore();
    await kube.server.stop();
    await kube.server.start();
    await until(async () => (await readStore()) === store);
    const { expectCalls } = await followThrough(t, ({ searchParams }) => {
      if (searchParams.has('watch')) searchParams.set('resourceVersion', '1');
    });
    await expectCalls(/^unreachable: .* 410 .*\nreplace/m);
  });

  stressTest(
    'leaves a server that shuts down with open watches, and deletes nothing when it comes back wiped',
    async (t) => {
      const { sink, expectCalls } = follow(t, { all: true, watchSeconds: 2 });
      await expectCalls(/^replace [1-9]/m);
      const { store } = sink;
      const narrow = follow(t, { namespaces: ['kube-public'], watchSeconds: 2 });
      const narrowStore = await until(() => narrow.sink.store ?? false);
      kube.server.beginShutdown();
      await expectCalls(/^unreachable: cannot reach Kubernetes at .*ECONNREFUSED/m);
      await kube.server.wipe();
      await kube.server.start();
      await expectCalls(/^replace 0/m);
      assert.ok(store && sink.store !== store);
      await until(() => narrow.sink.store !== narrowStore);
      // Outside of tests, the API server writes such a slice for itself.
      await until(() => kube.server.call('GET', `${CORE}/services/kubernetes`));
      await kube.addService('last', { selector: null, ports: [{ name: 'https', port: 443 }] });
      for (const name of ['kubernetes', 'last'])
        await kube.server.call('POST', SLICES, {
          metadata: { name, labels: { 'kubernetes.io/service-name': name } },
          addressType: 'IPv4',
          ports: [{ name: 'https', port: 443 }],
          endpoints: [{ addresses: [A] }],
        });
      await until(() => sink.instances.has(`last/${A}:443`));
      assert.equal(sink.instances.size, 1);
      assert.doesNotMatch(sink.calls.join('\n'), /^delete/m);
    },
  );
});

async function bindRole(name: string, verbs: string[], resources = ['services', 'endpointslices', 'pods']) {
  const [base, metadata] = ['/apis/rbac.authorization.k8s.io/v1', { name }];
  await kube.server.call('POST', `${base}/clusterroles`, {
    metadata,
    rules: [{ apiGroups: ['*'], resources, verbs }],
  });
  await kube.server.call('POST', `${base}/clusterrolebindings`, {
    metadata,
    roleRef: { kind: 'ClusterRole', name },
    subjects: [{ kind: 'User', name }],
  });
}
