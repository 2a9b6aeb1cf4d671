/** Certificates and OIDC tokens at a member. */
import { after, describe } from 'node:test';
import { testIdentities } from '../../suites/conformance/identities.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';

describe('identities at a member', () => {
  let muster: MusterCluster;
  testIdentities(async ({ url, flags }) => {
    const store = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const urls = [`--listen-client-urls=${store},${url}`, `--advertise-client-urls=${store}`];
    muster = await startMuster(1, { flags: ['--bcrypt-cost=4', ...urls, ...flags] });
    return { store, hasGrpc: true };
  });
  after(() => muster?.close());
});
