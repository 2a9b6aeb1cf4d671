import { after, before, describe } from 'node:test';
import { musterctlRoutingSuite } from '../suites/musterctl-routing-suite.ts';
import { debianProgram, skipWithout } from '../support/debian.ts';
import { type EtcdProcess, startEtcd } from '../support/etcd.ts';

describe('rules and lanes on plain etcd', { skip: skipWithout('etcd') }, () => {
  let etcd: EtcdProcess;
  before(async () => {
    etcd = await startEtcd(debianProgram('etcd') as string);
  });
  after(() => etcd?.stop());
  musterctlRoutingSuite(() => etcd.url);
});
