/** The registry as a team with an etcd gets it: `musterd gateway` from the tarball, on the machine's own Node. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { Child } from '../../support/child.ts';
import { healthy } from '../../support/etcd.ts';
import { startEtcdCluster } from '../../support/etcd-cluster.ts';
import { goProgram } from '../../support/go.ts';
import { installed, packed, plainEnv } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const etcd = goProgram('etcd-3.7.5');

test('two packed gateways before three members of etcd serve on when one of each is killed', {
  skip: etcd === undefined,
}, async (t) => {
  const musterd = join(await installed(await packed(NAMES.musterd)), 'node_modules/.bin/musterd');
  const store = await startEtcdCluster(etcd as string, 3);
  t.after(() => store.close());
  const endpoints = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const gateways = new Map<string, Child>();
  for (const url of endpoints) {
    const args = ['gateway', `--endpoints=${store.endpoints}`, `--listen-urls=${url}`];
    const gateway = new Child(musterd, args, { env: plainEnv() });
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.ready(() => healthy(url), 60_000);
    gateways.set(url, gateway);
  }
  await using muster = connect({ endpoints });
  const register = (id: string) => {
    const server = createServer((_, response) => response.end(id)).listen(0, '127.0.0.1');
    t.after(() => server.close());
    return muster.services.register({ name: 'orders', id, server, ttl: '60s', shutdown: false });
  };
  const call = async () => (await muster.fetch('http://orders.muster/')).text();
  const first = await register('first');
  assert.equal(await call(), 'first');

  const status = muster.status();
  const inUse = ('endpoint' in status && gateways.get(status.endpoint)) || assert.fail('not connected');
  await Promise.all([inUse.stop('SIGKILL'), store.members[0]?.stop('SIGKILL')]);
  assert.equal(await call(), 'first');
  await register('second');
  await until(async () => (await call()) === 'second');
  const { allSeen, unknown } = await first.drain({ waitForObservers: true, timeout: '30s' });
  assert.equal(allSeen, false);
  assert.match(unknown.join(), /other gateways/);
  for (let i = 0; i < 10; i++) assert.equal(await call(), 'second');
});
