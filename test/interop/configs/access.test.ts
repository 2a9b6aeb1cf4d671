/** The permissions of readers at a gateway in front of etcd. */
import { after, before, describe } from 'node:test';
import { addConfigUsers, configAccessTests } from '../../suites/config-access.ts';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';
import { PASSWORD } from '../../support/users.ts';

const ETCD = goProgram('etcd-3.7.5');

describe('a gateway in front of etcd', { skip: ETCD === undefined }, () => {
  let etcd: Awaited<ReturnType<typeof startEtcd>>;
  let gateway: ReturnType<typeof makeGateway>;

  before(async () => {
    etcd = await startEtcd(ETCD as string, ['--bcrypt-cost=4']);
    await addConfigUsers(etcd.url);

    const [port, peerPort] = (await freePorts(2)) as [number, number];
    const flags = [`--token-user=root:${PASSWORD}`, `--listen-peer-address=127.0.0.1:${peerPort}`];
    gateway = makeGateway(port, [etcd.url], [...flags, createTokenSecretFlag()]);
    await gateway.start();
  });
  after(() => Promise.all([gateway.stop('SIGKILL'), etcd.stop()]));

  configAccessTests(() => ({ url: gateway.url, store: etcd.url }));
});
