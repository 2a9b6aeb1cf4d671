/** Configurations in front of an etcd whose quota is reached. */
import { type TestContext, test } from 'node:test';
import { checkTrialsAtQuota, FULL_BYTES } from '../../support/config-outages.ts';
import { checkDeletionAtQuota } from '../../support/config-room.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';

const ETCD = goProgram('etcd-3.7.5');

async function start(t: TestContext) {
  const etcd = await startEtcd(ETCD as string, [`--quota-backend-bytes=${FULL_BYTES}`]);
  t.after(() => etcd.stop());
  const [port = 0] = await freePorts(1);
  const gateway = makeGateway(port, [etcd.url]);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  return { etcd, gateway };
}

test('config delete frees the room of a configuration that has filled etcd', { skip: !ETCD }, async (t) => {
  const { etcd, gateway } = await start(t);
  await checkDeletionAtQuota(gateway.url, etcd.url);
});

test('a trial ends during the alarm NOSPACE, and stays ended for the next gateway', {
  skip: !ETCD,
}, async (t) => {
  const { etcd, gateway } = await start(t);
  await checkTrialsAtQuota(t, gateway.url, etcd.url, async (makeRoom) => {
    await gateway.stop('SIGTERM');
    await makeRoom();
    await gateway.start();
  });
});
