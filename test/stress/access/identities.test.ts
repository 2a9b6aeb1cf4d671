/** Certificates and OIDC tokens through a gateway in front of a member. */
import { after, describe } from 'node:test';
import { testIdentities } from '../../suites/conformance/identities.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';

describe('identities through a gateway in front of a member', () => {
  let muster: MusterCluster;
  let gateway: ReturnType<typeof makeGateway>;
  testIdentities(async ({ url, flags }) => {
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4', '--allow-lanes'] });
    const [port] = (await freePorts(1)) as [number];
    const urls = `--listen-urls=http://127.0.0.1:${port},${url}`;
    gateway = makeGateway(port, muster.endpoints, ['--token-user=root:pw', urls, ...flags]);
    await gateway.start();
    return { store: muster.endpoints[0] as string, hasGrpc: false };
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), muster?.close()]));
});
