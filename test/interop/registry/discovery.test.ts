/** Discovery by prefix through a gateway in front of etcd. */
import { after, before, describe } from 'node:test';
import { discoveryTests } from '../../suites/discovery-suite.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';

const program = goProgram('etcd-3.7.5');

describe('discovery in front of etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let gateway: ReturnType<typeof makeGateway>;

  before(async () => {
    etcd = await startEtcd(program as string, ['--bcrypt-cost=4']);
    const [port] = await freePorts(1);
    gateway = makeGateway(port as number, [etcd.url], ['--token-user=root:pw', createTokenSecretFlag()]);
    await gateway.start();
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), etcd?.stop()]));

  discoveryTests(() => ({ url: gateway.url, store: etcd.url }));
});
