/** Discovery by prefix at a member. */
import { after, before } from 'node:test';
import { discoveryTests } from '../../suites/discovery-suite.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { createTokenSecretFlag } from '../../support/token-secret.ts';

let cluster: MusterCluster;

before(async () => {
  cluster = await startMuster(1, { flags: ['--bcrypt-cost=4', createTokenSecretFlag()] });
});
after(() => cluster?.close());

discoveryTests(() => ({ url: cluster.endpoints[0] as string, store: cluster.endpoints[0] as string }));
