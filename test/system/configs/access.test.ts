/** The permissions of readers at a member, and at a gateway in front of one. */
import { after, before, describe } from 'node:test';
import { addConfigUsers, configAccessTests } from '../../suites/config-access.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';
import { PASSWORD } from '../../support/users.ts';

for (const hasGateway of [false, true]) {
  describe(hasGateway ? 'a gateway in front of a member' : 'a member', () => {
    let cluster: MusterCluster;
    let gateway: ReturnType<typeof makeGateway> | undefined;
    const getStore = () => cluster.endpoints[0] as string;

    before(async () => {
      cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', createTokenSecretFlag()] });
      await addConfigUsers(getStore());
      if (!hasGateway) return;

      const [port, peerPort] = (await freePorts(2)) as [number, number];
      const flags = [`--token-user=root:${PASSWORD}`, `--listen-peer-address=127.0.0.1:${peerPort}`];
      gateway = makeGateway(port, [getStore()], flags);
      await gateway.start();
    });
    after(() => Promise.all([gateway?.stop('SIGKILL'), cluster.close()]));

    configAccessTests(() => ({ url: gateway?.url ?? getStore(), store: getStore() }));
  });
}
