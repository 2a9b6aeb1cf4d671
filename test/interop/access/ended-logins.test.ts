/** A gateway in front of etcd, which ends no watch and has no logout. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { openWatches, testNewPassword } from '../../suites/conformance/ended-logins.ts';
import { addUser, asRoot, logIn, prepare } from '../../suites/conformance/scoped-tokens/suite.ts';
import { type EtcdProcess, startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const program = goProgram('etcd-3.7.5');

describe('ended logins in front of etcd 3.7.5', { skip: program === undefined }, () => {
  let etcd: EtcdProcess;
  let gateway: ReturnType<typeof makeGateway>;
  let anonymous: Promise<string>;

  before(async () => {
    etcd = await startEtcd(program as string, ['--bcrypt-cost=4']);
    gateway = makeGateway(Number(await freePorts(1)), [etcd.url], []);
    await gateway.start();
    const signal = AbortSignal.timeout(50_000);
    const response = await fetch(`${gateway.url}/v1/watch?prefix=secrets/`, { signal });
    anonymous = response.text().catch(String);
    await prepare(etcd.url, gateway.url);
  });
  after(() => Promise.all([gateway?.stop('SIGKILL'), etcd?.stop()]));

  test('a watch without a login ends when authentication is enabled', async () => {
    assert.match(await anonymous, /USER_EMPTY/);
  });

  testNewPassword('ann', () => ({ url: gateway.url, store: etcd.url }));

  test('a watch ends with its permission', async (t) => {
    await addUser(etcd.url, 'bob', ['/muster/']);
    const streams = await openWatches(t, gateway.url, await logIn(gateway.url, 'bob'));
    await asRoot(etcd.url, 'auth/user/revoke', { name: 'bob', role: 'bob' });
    for (const read of streams) await until(() => /permission[ _]denied/i.test(read()));
  });

  test('a logout says that the token stays valid', async () => {
    await using client = connect({ endpoints: gateway.url, auth: { name: 'root', password: 'pw' } });
    await assert.rejects(client.auth.logout(), { code: 'NOT_CAPABLE', message: /stays valid/ });
  });
});
