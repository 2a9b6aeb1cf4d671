import { test } from 'node:test';
import { ALL_CASES } from '../../../suites/conformance/cases/index.ts';
import { runConformance, type Target } from '../../../suites/conformance/suite.ts';
import { JsonApi } from '../../../suites/conformance/targets/json-api.ts';
import { debianProgram } from '../../../support/debian.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { goProgram } from '../../../support/go.ts';

/** The oracles: what passes here is how etcd behaves. Reasons name what a release does otherwise than Muster. */
const program = debianProgram('etcd');
const newest = goProgram('etcd-3.7.5');

const NEWEST_LACKS: Target['lacks'] = {
  'watch-back-pressure': 'the server and the sockets between buffer: when the sink is full is not seen there',
  'keys-only-lease': '3.7 leaves the lease out',
  'order-of-faults':
    'in a transaction 3.7 looks at the revisions of ranges first, then at leases, then at keys',
};

const LACKS: Target['lacks'] = {
  'watch-negative-start-refused': '3.4 creates the watch, then cancels it with compact_revision -1',
  'watch-back-pressure': 'the server and the sockets between buffer: when the sink is full is not seen there',
  'progress-behind-events': '3.4 up to 3.4.24 can tell progress before the events that it covers',
  'watch-future-progress': '3.4 tells progress below a future start',
  'tombstone-kept-at-compaction': '3.4 up to 3.4.33 removes a delete at the compact revision at once',
  hashkv: '3.4 has no /v3/maintenance/hashkv',
  'hashkv-at-compaction': '3.4 refuses HashKV at the compact revision',
  'alarm-header': '3.4 leaves the header of alarm answers out',
  'alarm-none-ignored': '3.4 stores an alarm of no kind',
};

function etcd(watchOver: 'http' | 'websocket', more: Partial<Target>, path = program): Target {
  return {
    name: `etcd 3.4, watches over ${watchOver}`,
    lacks: LACKS,
    start: async () => {
      const process = await startEtcd(path as string);
      const api = new JsonApi({ url: process.url, watchOver });
      return {
        api,
        passTime: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
        stop: async () => {
          await api.close();
          await process.stop();
        },
      };
    },
    ...more,
  };
}

if (program === undefined) {
  test('conformance of etcd 3.4', { skip: 'the etcd-server package of Debian is missing' }, () => {});
} else {
  const noProgress =
    'etcd answers over HTTP/1.1 only after the request has ended, so nothing can be asked later';
  runConformance(etcd('websocket', {}), ALL_CASES);
  runConformance(
    etcd('http', { areas: ['watch'], lacks: { ...LACKS, 'progress-request': noProgress } }),
    ALL_CASES,
  );
}

if (newest === undefined) {
  test('conformance of etcd 3.7.5', { skip: 'it cannot be built here' }, () => {});
} else {
  runConformance(etcd('websocket', { name: 'etcd 3.7.5', lacks: NEWEST_LACKS }, newest), ALL_CASES);
}
