/** The last release's examples for containers that need no engine, and of Kubernetes only its API server. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { condaProgram } from '../../../support/conda.ts';
import { KubeApiServer } from '../../../support/kubernetes.ts';
import { startMuster } from '../../../support/muster.ts';
import { installed, packed } from '../../../support/packed.ts';
import { addUsers, PASSWORD } from '../../../support/users.ts';
import { Examples } from './examples.ts';
import { Terminal } from './terminal.ts';

const API_SERVER = condaProgram('kube-apiserver');
const skip = API_SERVER === undefined;
const examples = new Examples(import.meta.filename);
const installation = await installed(await packed(NAMES.musterd));

/** `musterd init` copies files of the published package, so this terminal has that. */
function createTerminal(env: NodeJS.ProcessEnv = {}): Terminal {
  const terminal = new Terminal(env);
  terminal.addCommand('musterd', `'${installation}/node_modules/.bin/musterd'`);
  terminal.addCommand('helm', `'${condaProgram('helm')}'`);
  return terminal;
}

test('each `init` writes a Dockerfile and its own files', async () => {
  const lines = examples.take('docs/operating/containers.md', 'init compose').trimEnd().split('\n');
  const expected = [/^ {2}m3:/m, /^apiVersion: v2$/m, /^kind: StatefulSet$/m];
  assert.equal(lines.length, expected.length);
  for (const [i, pattern] of expected.entries()) {
    const terminal = createTerminal();
    await terminal.run(lines[i] as string);
    assert.match(terminal.read('Dockerfile'), /^FROM /m);
    assert.match(await terminal.run(`find . -name '*.yaml' -exec cat {} +`), pattern);
  }
});

describe('with an API server', { skip }, () => {
  let kubernetes: KubeApiServer;
  before(async () => {
    kubernetes = await KubeApiServer.create(API_SERVER as string);
  });
  after(() => kubernetes?.close());

  test('the chart is installed', async () => {
    const terminal = createTerminal({ KUBECONFIG: kubernetes.writeKubeconfig() });
    await terminal.run(examples.take('apps/musterd/deploy/chart/README.md', 'helm install'));
    const members = await kubernetes.call('GET', '/apis/apps/v1/namespaces/default/statefulsets/my-muster');
    assert.match(JSON.stringify(members), /"image":"registry\.example\.com\//);
  });

  test('a service account logs in to a registry outside of Kubernetes', async (t) => {
    await kubernetes.call('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
    for (const name of ['orders', 'muster'])
      await kubernetes.call('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata: { name } });
    const terminal = new Terminal({ MUSTER_USER: 'root', MUSTER_PASSWORD: PASSWORD });
    terminal.write({
      'reader-token': await kubernetes.createToken('shop', 'muster'),
      'kubernetes-ca.pem': readFileSync(kubernetes.authority.cert),
      'access.yaml': `services: { orders: {} }\n${examples.take('docs/operating/access.md', 'API_SERVER', {
        'https://kubernetes.default.svc.cluster.local': kubernetes.issuer,
        'https://API_SERVER': kubernetes.url,
      })}`,
    });
    const flags = [
      '--bcrypt-cost=4',
      `--issuer-token-file=${kubernetes.issuer}=${terminal.cwd}/reader-token`,
    ];
    const cluster = await startMuster(1, { flags });
    t.after(() => cluster.close());
    const endpoints = String(cluster.endpoints);
    await addUsers(endpoints);
    await terminal.run(`MUSTER_ENDPOINTS=${endpoints} musterd ctl access apply access.yaml`);

    const token = await kubernetes.createToken('shop', 'orders', { audiences: ['muster'] });
    await using pod = connect({ endpoints, auth: { token } });
    const instance = { url: kubernetes.url, shutdown: false } as const;
    await pod.services.register({ name: 'orders', ...instance });
    await assert.rejects(pod.services.register({ name: 'payments', ...instance }), /permission/i);
  });
});

test('no example is left out', { skip }, () => examples.assertAllTaken());
