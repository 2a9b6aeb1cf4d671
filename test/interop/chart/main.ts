/** `test/tools/foreign/kubernetes-chart.sh`: the API server takes the chart's objects, and tells a pod whether it goes for good. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { type RequestOptions, request } from 'node:https';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { leaveOnScaleDown } from '../../../apps/server/src/container/scale-down.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { goProgram } from '../../support/go.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { CHART } from './manifests.ts';

const [bin = ''] = process.argv.slice(2);
const ADMIN = 'token-of-the-administrator';
const folder = temporaryDirectory('kubernetes');
const etcd = await startMuster(1);
const [port = 0] = await freePorts(1);
execFileSync('openssl', ['genrsa', '-out', join(folder, 'account.key'), '2048'], { stdio: 'ignore' });
writeFileSync(join(folder, 'tokens.csv'), `${ADMIN},admin,admin,system:masters\n`);

const server = new Child(join(bin, 'kube-apiserver'), [
  `--etcd-servers=${etcd.endpoints[0]}`,
  `--secure-port=${port}`,
  '--bind-address=127.0.0.1',
  `--cert-dir=${folder}`,
  '--service-cluster-ip-range=10.0.0.0/24',
  '--authorization-mode=RBAC',
  `--token-auth-file=${join(folder, 'tokens.csv')}`,
  '--service-account-issuer=https://kubernetes.default.svc',
  `--service-account-signing-key-file=${join(folder, 'account.key')}`,
  `--service-account-key-file=${join(folder, 'account.key')}`,
]);

/** Rejects with what the API server finds fault with. */
async function call(method: string, path: string, body?: object, type = 'application/json') {
  const options: RequestOptions = {
    method,
    rejectUnauthorized: false,
    headers: { authorization: `Bearer ${ADMIN}`, 'content-type': type },
  };
  const text = await new Promise<string>((resolve, reject) => {
    const asked = request(`https://127.0.0.1:${port}${path}`, options, async (answer) => {
      const said = Buffer.concat(await answer.toArray()).toString();
      if ((answer.statusCode ?? 500) < 300) resolve(said);
      else reject(new Error(`${method} ${path}: ${said}`));
    });
    asked.on('error', reject).end(body && JSON.stringify(body));
  });
  return text.startsWith('{') ? JSON.parse(text) : text;
}

await server.ready(() => call('GET', '/readyz'), 120_000);

const PLURALS: Readonly<Record<string, string>> = { NetworkPolicy: 'networkpolicies' };
const pathOf = ({ apiVersion, kind }: { apiVersion: string; kind: string }) =>
  `${apiVersion.includes('/') ? '/apis' : '/api'}/${apiVersion}/namespaces/default/${PLURALS[kind] ?? `${kind.toLowerCase()}s`}?fieldValidation=Strict`;

try {
  const helm = goProgram('helm-chart') ?? assert.fail('it takes Go');
  const text = execFileSync(helm, [CHART, 'my', 'default'], { encoding: 'utf8', stdio: 'pipe' });
  for (const document of parseAllDocuments(text)) {
    const object = parse(String(document));
    await call('POST', pathOf(object), object);
    console.log(`taken: ${object.kind} ${object.metadata.name}`);
  }
  // What a pod of the chart may ask, with the token that it would get.
  const account = join(folder, 'account');
  const { status } = await call('POST', '/api/v1/namespaces/default/serviceaccounts/my-muster/token', {
    spec: {},
  });
  execFileSync('mkdir', [account]);
  writeFileSync(join(account, 'token'), status.token);
  writeFileSync(join(account, 'namespace'), 'default');
  writeFileSync(join(account, 'ca.crt'), readFileSync(join(folder, 'apiserver.crt')));
  const left: bigint[] = [];
  const members = async () => [0, 1, 2].map((i) => ({ id: BigInt(i), name: `my-muster-${i}` }) as never);
  const admin = { members, remove: async (id: bigint) => void left.push(id), addLearner: members };
  const leave = (name: string) =>
    leaveOnScaleDown({ name, host: '127.0.0.1', port: String(port), account }, admin);
  assert.equal(await leave('my-muster-2'), 'my-muster-2 will be back');
  const scale = '/apis/apps/v1/namespaces/default/statefulsets/my-muster/scale';
  await call('PATCH', scale, { spec: { replicas: 2 } }, 'application/merge-patch+json');
  assert.equal(await leave('my-muster-1'), 'my-muster-1 will be back');
  assert.equal(await leave('my-muster-2'), 'my-muster-2 has left the cluster');
  assert.deepEqual(left, [2n]);
  console.log('a pod sees whether it goes for good');
} finally {
  await server.stop('SIGKILL');
  await etcd.close();
}
