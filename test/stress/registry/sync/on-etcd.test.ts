import { after, before, describe } from 'node:test';
import { syncSuite } from '../../../suites/sync-suite.ts';
import { debianProgram } from '../../../support/debian.ts';
import { startEtcd } from '../../../support/etcd.ts';
import { makeGateway } from '../../../support/gateway.ts';
import { freePorts } from '../../../support/ports.ts';

const program = debianProgram('etcd');

describe('musterd sync cluster, with a gateway in front of etcd on each side', { skip: !program }, () => {
  const urls = { eu: [] as string[], us: [] as string[] };
  const stack = new AsyncDisposableStack();
  before(async () => {
    for (const list of Object.values(urls)) {
      const etcd = stack.adopt(await startEtcd(program as string), (one) => one.stop());
      const gateway = makeGateway((await freePorts(1))[0] as number, [etcd.url]);
      stack.defer(async () => void (await gateway.stop('SIGKILL')));
      await gateway.start();
      list.push(gateway.url);
    }
  });
  after(() => stack.disposeAsync());
  syncSuite(() => urls);
});
