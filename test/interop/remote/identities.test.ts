/** Certificates and OIDC tokens through a gateway in front of etcd, which knows neither. */
import { after, describe } from 'node:test';
import { testIdentities } from '../../suites/conformance/identities.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';

const program = goProgram('etcd-3.7.5');

describe('identities in front of etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let gateway: ReturnType<typeof makeGateway>;
  testIdentities(async ({ url, flags }) => {
    etcd = await startEtcd(program as string, ['--bcrypt-cost=4']);
    const [port] = (await freePorts(1)) as [number];
    const urls = `--listen-urls=http://127.0.0.1:${port},${url}`;
    gateway = makeGateway(port, [etcd.url], ['--token-user=root:pw', urls, ...flags]);
    await gateway.start();
    return { store: etcd.url, hasGrpc: false };
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), etcd?.stop()]));
});
