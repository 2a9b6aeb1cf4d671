/** The StatefulSet of the manifests, as processes: started again when they end, with lost disks, more of them, and fewer. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { clusterAdmin } from '../../../apps/server/src/container/cluster-admin.ts';
import { leaveOnScaleDown } from '../../../apps/server/src/container/scale-down.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { type Pod, podsOf } from '../../support/pod.ts';
import { stressTest } from '../../support/stress.ts';

const MANIFESTS = fileURLToPath(new URL('../../../apps/musterd/deploy/kubernetes.yaml', import.meta.url));
const FOUNDERS = 3;
const NAMES = ['muster-0', 'muster-1', 'muster-2'];
const PASSWORD = 'root-secret';

let pods: readonly Pod[] = [];
let admin: ReturnType<typeof clusterAdmin>;

before(async () => {
  // One more than there are to be at first.
  pods = await podsOf(MANIFESTS, FOUNDERS + 1, { ETCD_ROOT_PASSWORD: PASSWORD });
  admin = clusterAdmin(pods[0]?.env ?? {}, PASSWORD);
});
after(() => Promise.all(pods.map((pod) => pod.delete('SIGKILL'))));

/** Resolves with the ids of the voters once these pods are all that there are. */
async function voters(...names: readonly string[]): Promise<ReadonlyMap<string, bigint>> {
  return pods[0]?.until(async () => {
    const members = await admin.members();
    assert.deepEqual(members.map(({ name }) => name).sort(), names);
    assert.ok(members.every(({ isLearner }) => !isLearner));
    return new Map(members.map(({ name, id }) => [name, id]));
  }) as Promise<ReadonlyMap<string, bigint>>;
}

describe('the pods of a StatefulSet', () => {
  it('found a cluster in which root has its password', async () => {
    for (const pod of pods.slice(0, FOUNDERS)) pod.create();
    await voters(...NAMES);
    for (const pod of pods.slice(0, FOUNDERS)) await pod.until(() => pod.probe('readinessProbe'));
    await pods[0]?.until(() =>
      assert.rejects(clusterAdmin(pods[0]?.env ?? {}, undefined).members(), /permission denied/),
    );
  });

  it('replace a member that lost its disk', async () => {
    const [, lost] = pods as [Pod, Pod];
    const ids = await voters(...NAMES);
    await lost.delete('SIGKILL');
    rmSync(lost.env.ETCD_DATA_DIR as string, { recursive: true });
    lost.create();
    await lost.until(async () =>
      assert.notEqual((await voters(...NAMES)).get('muster-1'), ids.get('muster-1')),
    );
    assert.equal((await voters(...NAMES)).get('muster-0'), ids.get('muster-0'));
  });

  stressTest('grow, shrink, and grow again', async () => {
    const fourth = pods[3] as Pod;
    fourth.create();
    await voters(...NAMES, 'muster-3');
    const kubernetes = await startKubernetes();
    const leave = (name: string) => leaveOnScaleDown({ name, ...kubernetes }, admin);
    assert.equal(await leave('muster-2'), 'muster-2 will be back');
    assert.equal(await leave('muster-3'), 'muster-3 has left the cluster');
    await fourth.delete('SIGTERM');
    await voters(...NAMES);
    fourth.create();
    await voters(...NAMES, 'muster-3');
    assert.ok(readdirSync(fourth.env.ETCD_DATA_DIR as string).includes('removed'));
  });

  stressTest('wait for the one that has the data, and go on from it as the chart describes', async () => {
    // The survivor was replaced above, so its id is not the one that the flags give it.
    const [first, survivor, third] = pods as [Pod, Pod, Pod];
    const lost = [first, third];
    const recreate = async (env: Readonly<Record<string, string>>) => {
      await Promise.all(pods.map((pod) => pod.delete('SIGKILL')));
      for (const pod of [survivor, ...lost]) pod.create('Always', env);
    };
    const survivorId = (await admin.members()).find(({ name }) => name === 'muster-1')?.id;
    await Promise.all(pods.map((pod) => pod.delete('SIGKILL')));
    for (const pod of lost) rmSync(pod.env.ETCD_DATA_DIR as string, { recursive: true });

    for (const pod of lost) pod.create();
    for (const pod of lost) await pod.until(async () => assert.match(pod.output, /waits for all members/));
    await assert.rejects(first.probe('readinessProbe'));
    await first.probe('livenessProbe');

    survivor.create();
    await first.until(async () => assert.match(first.output, /cannot join.*ETCD_FORCE_NEW_CLUSTER=true/));
    await recreate({ ETCD_FORCE_NEW_CLUSTER: 'true' });
    await voters('muster-1');
    await recreate({});
    assert.equal((await voters(...NAMES)).get('muster-1'), survivorId);
  });
});

/** As much of Kubernetes' API as a pod asks: a StatefulSet that is to have as many pods as there were founders. */
async function startKubernetes(): Promise<{ host: string; port: string; account: string }> {
  const authority = new CertificateAuthority();
  const { cert, key } = authority.issue({ name: 'kubernetes' });
  const account = temporaryDirectory('account');
  writeFileSync(join(account, 'ca.crt'), readFileSync(authority.cert));
  writeFileSync(join(account, 'token'), 'token of the pod');
  writeFileSync(join(account, 'namespace'), 'default');
  const server = createServer(
    { cert: readFileSync(cert), key: readFileSync(key) },
    ({ url, headers }, answer) => {
      const isAsked =
        url === '/apis/apps/v1/namespaces/default/statefulsets/muster' &&
        headers.authorization === 'Bearer token of the pod';
      answer.writeHead(isAsked ? 200 : 403).end(JSON.stringify({ spec: { replicas: FOUNDERS } }));
    },
  );
  server.listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  return { host: '127.0.0.1', port: String((server.address() as AddressInfo).port), account };
}
