import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { musterctlRoutingSuite, runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { freePorts } from '../../support/ports.ts';

describe('services, rules and lanes on etcd', { skip: skipWithout('etcd') }, () => {
  let etcd: EtcdProcess;
  let gateway: ReturnType<typeof makeGateway>;
  before(async () => {
    etcd = await startEtcd(debianProgram('etcd') as string);
    const [port] = await freePorts(1);
    gateway = makeGateway(port as number, [etcd.url]);
    await gateway.start();
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), etcd?.stop()]));
  musterctlRoutingSuite(() => gateway.url);

  test('without a gateway, each command says that it needs one', async () => {
    for (const line of [
      'list',
      'watch a',
      'register a --url=http://a',
      'drain --undo a b',
      'show a --user=a:b',
    ])
      await assert.rejects(
        runMusterctl(etcd.url, `service ${line}`),
        {
          code: 1,
          stderr: /does not serve Muster's API under \/v1.*"musterd gateway --endpoints http:/,
        },
        line,
      );
  });
});
