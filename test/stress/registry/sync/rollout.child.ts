/** Runs in namespaces of its own, whose only route leads to the pods. Everything that it starts ends with it. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect } from '@muster/sdk';
import { CONTROLLERS, CORE, startWorkloads } from '../../../interop/registry/sync/workloads.ts';
import { Child } from '../../../support/child.ts';
import { startMuster } from '../../../support/muster.ts';
import { awaitOutput } from '../../../support/musterd-proxy.ts';
import { MUSTERD } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

const [PODS, SURGE] = [150, 30];
const [OLD_PORT, NEW_PORT, ADMIN_PORT] = [8080, 8081, 9000];
const SECRETS = '/var/run/secrets/kubernetes.io/serviceaccount';

assert.equal(process.pid, 1, 'kubernetes-rollout.test.ts starts this');
const servers = spawn(
  'unshare',
  ['--net', process.execPath, fileURLToPath(new URL('pods.child.ts', import.meta.url))],
  { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] },
);
await once(servers, 'message');
execFileSync('ip', ['-batch', '-'], {
  input: `link set lo up
link add pods type veth peer name eth0 netns ${servers.pid}
address add 10.9.0.1/24 dev pods
link set pods up
route add 10.244.0.0/16 via 10.9.0.2`,
});
execFileSync('nsenter', [`--target=${servers.pid}`, '--net', 'ip', '-batch', '-'], {
  input: `link set lo up
address add 10.9.0.2/24 dev eth0
link set eth0 up
route add local 10.244.0.0/16 dev lo`,
});

const [kube, { endpoints }] = await Promise.all([startWorkloads(), startMuster(1)]);
const { account, args } = await kube.installRole('muster');
execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', '/var/run']);
mkdirSync(SECRETS, { recursive: true });
copyFileSync(kube.server.authority.cert, `${SECRETS}/ca.crt`);
async function projectToken(): Promise<void> {
  writeFileSync(`${SECRETS}/next`, await kube.server.createToken('default', account));
  renameSync(`${SECRETS}/next`, `${SECRETS}/token`);
}
await projectToken();
const env = {
  HOME: SECRETS,
  KUBECONFIG: undefined,
  KUBERNETES_SERVICE_HOST: '127.0.0.1',
  KUBERNETES_SERVICE_PORT: new URL(kube.server.url).port,
  MUSTER_ENDPOINTS: endpoints.join(),
};
const first = new Child(process.execPath, [MUSTERD, ...args], { env });
await awaitOutput(first, /is in sync/);
const second = new Child(process.execPath, [MUSTERD, ...args], { env });
process.on('exit', (code) => code && console.log(`${first.output}\n${second.output}`));

const listPods = (version: string) =>
  Array.from({ length: PODS }, (_, i) => ({
    name: `orders-${version}-${i}`,
    address: `10.244.${version}.${i + 1}`,
    version,
  }));
type Pods = ReturnType<typeof listPods>;
const [oldPods, newPods] = [listPods('1'), listPods('2')];
const muster = connect({ endpoints });
const view = await muster.services.discover('orders');

async function answer(pods: Pods, status: number, ports = [OLD_PORT, NEW_PORT]): Promise<void> {
  servers.send([pods.map(({ address }) => address), ports, status]);
  await once(servers, 'message');
}

const expectStatus = (pods: Pods, status: string | undefined) =>
  until(() =>
    pods.every(({ name }) => view.all.find(({ id }) => id === `${name}@kubernetes`)?.status === status),
  );

async function startPods(pods: Pods): Promise<void> {
  await answer(pods, 500, [OLD_PORT, NEW_PORT, ADMIN_PORT]);
  await Promise.all(
    pods.map(({ name, address, version }) =>
      kube.addPod(name, [address], { labels: { version }, isReady: false }),
    ),
  );
  await expectStatus(pods, 'starting');
  await answer(pods, 200);
  await Promise.all(pods.map(({ name }) => kube.setReady(name, true)));
  await expectStatus(pods, 'up');
}

await kube.addService('orders');
for (let at = 0; at < PODS; at += SURGE) await startPods(oldPods.slice(at, at + SURGE));

let calls = 0;
const vanished: string[] = [];
view.on('change', ({ removed }) => {
  for (const { instance } of removed) if (instance.status !== 'draining') vanished.push(instance.id);
});
// A POST is not repeated, and a failure ends the process.
void (async () => {
  for (; ; calls++) {
    const response = await muster.fetch('http://orders.muster/', { method: 'POST' });
    assert.equal(response.status, 200, `${await response.text()} must not get calls`);
    await setTimeout(10);
  }
})();

/** Stands for a pod's preStop hook, in which the calls under way end. */
function awaitCalls() {
  const target = calls + 10;
  return until(() => calls >= target);
}

function setPorts(targetPort: number) {
  const ports = [
    { name: 'admin', port: 70, targetPort: ADMIN_PORT },
    { name: 'web', port: 80, targetPort, appProtocol: 'http' },
  ];
  return kube.patch('services/orders', { spec: { ports } });
}

/** One of these happens in each step of the rollout. */
const DISTURBANCES = [
  () => {},
  () => setPorts(OLD_PORT),
  async () => {
    // A new account with the same name makes the first token worthless.
    await kube.server.call('DELETE', `${CORE}/serviceaccounts/${account}`);
    await kube.server.call('POST', `${CORE}/serviceaccounts`, { metadata: { name: account } });
    await projectToken();
    await kube.server.stop();
    await until(() => /out of sync/.test(first.output + second.output));
    await kube.server.start();
    // Their own backoff would take up to a minute.
    await kube.server.startControllers(CONTROLLERS);
  },
  () => first.stop('SIGKILL'),
  async () => {
    await setPorts(NEW_PORT);
    await until(() => view.all.every(({ port }) => port === NEW_PORT));
    await awaitCalls();
    await answer([...oldPods, ...newPods], 500, [OLD_PORT]);
  },
];

for (const [step, disturb] of DISTURBANCES.entries()) {
  const [from, to] = [step * SURGE, (step + 1) * SURGE];
  const leaving = oldPods.slice(from, to);
  await startPods(newPods.slice(from, to));
  await disturb();
  await Promise.all(leaving.map(({ name }) => kube.terminate(name)));
  await expectStatus(leaving, 'draining');
  await awaitCalls();
  await answer(leaving, 500);
  await awaitCalls();
  await Promise.all(leaving.map(({ name }) => kube.remove(name)));
  await expectStatus(leaving, undefined);
  assert.deepEqual(vanished, []);
}

await awaitCalls();
assert.deepEqual(
  view.all.map(({ url, version, zone, origin }) => `${url} ${version} ${zone} ${origin}`).sort(),
  newPods.map(({ address }) => `http://${address}:${NEW_PORT} 2 eu-1 kubernetes`).sort(),
);
assert.equal(await second.stop(), 'exit code 0');
console.log(`${calls} calls succeeded`);
process.exit(0);
