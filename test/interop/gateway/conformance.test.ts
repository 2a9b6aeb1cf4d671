/** The stand-alone gateway before three members of the real etcd, through its JSON and as a user who is not root. */
import { test } from 'node:test';
import { ALL_CASES } from '../../suites/conformance/cases/index.ts';
import { runConformance, type Target } from '../../suites/conformance/suite.ts';
import { JsonApi } from '../../suites/conformance/targets/json-api.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { post } from '../../support/etcd-json.ts';
import { AS_ORDINARY_USER, ETCD, ETCD_RELEASE, QUICK_LOGINS } from '../../support/etcd-releases.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const SINCE_3_6: Target['lacks'] = {
  'order-of-faults':
    'in a transaction etcd looks at the revisions of ranges first, then at leases, then at keys',
};

const RELEASE_LACKS: Record<typeof ETCD_RELEASE, Target['lacks']> = {
  '3.4': {
    'watch-negative-start-refused': '3.4 creates the watch, then cancels it with compact_revision -1',
    'tombstone-kept-at-compaction': '3.4 up to 3.4.33 removes a delete at the compact revision at once',
    'hashkv-at-compaction': '3.4 refuses HashKV at the compact revision',
    'alarm-header': '3.4 leaves the header of alarm answers out',
    'alarm-none-ignored': '3.4 stores an alarm of no kind',
  },
  '3.5.37': {},
  '3.6.8': SINCE_3_6,
  '3.7.5': SINCE_3_6,
};

const LACKS: Target['lacks'] = {
  'one-member': 'there are three, and the one that is asked need not lead',
  'watch-back-pressure': 'the server and the sockets between buffer: when the sink is full is not seen there',
  ...RELEASE_LACKS[ETCD_RELEASE],
};

function gateway(watchOver: 'http' | 'websocket', more: Partial<Target>): Target {
  return {
    name: `the gateway before three members of etcd ${ETCD_RELEASE}, watches over ${watchOver}`,
    lacks: LACKS,
    start: async () => {
      const cluster = await startEtcdCluster(ETCD as string, 3, QUICK_LOGINS);
      await addUsers(cluster.endpoints[0] as string, 'READWRITE');
      const [port] = await freePorts(1);
      const process = makeGateway(port as number, cluster.endpoints, AS_ORDINARY_USER);
      await process.start();
      const root = { name: 'root', password: PASSWORD };
      const { token } = (await post(process.url, '/v3/auth/authenticate', root)) as { token: string };
      const api = new JsonApi({ url: process.url, watchOver, rootToken: token });
      return {
        api,
        passTime: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
        stop: async () => {
          await api.close();
          await process.stop();
          await cluster.close();
        },
      };
    },
    ...more,
  };
}

if (ETCD === undefined) {
  test('conformance of the gateway', { skip: 'etcd is missing' }, () => {});
} else {
  const noProgress =
    'this client sends its whole request first, as etcd needs it, so nothing can be asked later';
  runConformance(gateway('websocket', {}), ALL_CASES);
  if (IS_STRESS)
    runConformance(
      gateway('http', { areas: ['watch'], lacks: { ...LACKS, 'progress-request': noProgress } }),
      ALL_CASES,
    );
}
