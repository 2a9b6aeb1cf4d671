/** Equal subscriptions at a stand-alone gateway, counted by the server behind it. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { prefixEnd, utf8 } from '@muster/base';
import { connectEtcd } from '@muster/etcd-client';
import { connect } from '@muster/sdk';
import { startEtcd } from '../../support/etcd.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { countWatches, OWN_WATCHES, startMuster, waitForWatches } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const etcd = goProgram('etcd-3.7.5');
const FLAGS = ['--bcrypt-cost=4'];
const password = 'long enough';

/** Prepares a gateway in front of the server at `url`, where ann and bob may read `k/`, and eve may not. */
async function start(t: TestContext, url: string) {
  const gateway = makeGateway((await freePorts(1))[0] as number, [url]);
  const remote = connectEtcd({ endpoints: [url], credentials: { name: 'root', password } });
  const over = new AbortController();
  t.after(() => {
    over.abort();
    remote.close();
    return gateway.stop('SIGKILL');
  });
  const { api } = remote;
  /** The gateway has no user, so it then has no watches of its own. */
  const startWithUsers = async () => {
    for (const name of ['root', 'ann', 'bob', 'eve']) {
      const key = utf8(name === 'eve' ? 'k/eve' : 'k/');
      await api.userAdd({ name, password });
      await api.roleAdd({ name });
      await api.roleGrantPermission({ name, permission: { type: 'read', key, rangeEnd: prefixEnd(key) } });
      await api.userGrantRole({ user: name, role: name });
    }
    await api.authEnable();
    await gateway.start();
  };
  const login = async (name: string) => (await api.authenticate({ name, password })).token;
  const put = (key: string) => api.put({ key: utf8(key) });
  const subscribe = async (token: string) => {
    const init = { headers: { authorization: `Bearer ${token}` }, signal: AbortSignal.any([over.signal]) };
    const response = await fetch(`${gateway.url}/v1/watch?prefix=k/`, init);
    const stream = { text: '' };
    const read = async () => {
      for await (const chunk of response.body ?? []) stream.text += Buffer.from(chunk);
    };
    return Object.assign(stream, { ended: read().catch(() => {}) });
  };
  const watchers = () => countWatches(url);
  const settlesAt = (count: number) => waitForWatches(url, count);
  return { gateway, api, startWithUsers, login, put, subscribe, watchers, settlesAt };
}

async function startBeforeEtcd(t: TestContext) {
  const { url, stop } = await startEtcd(etcd as string, FLAGS);
  t.after(stop);
  return start(t, url);
}

test('fifty clients that discover a service cost etcd as many watchers as one', {
  skip: !etcd,
}, async (t) => {
  const { gateway, put, watchers } = await startBeforeEtcd(t);
  await gateway.start();
  await using clients = new AsyncDisposableStack();
  const register = (id: number) =>
    fetch(`${gateway.url}/v1/services/orders/instances/${id}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ url: 'http://a/', ttl: '10m' }),
    });
  const views = [];
  for (let i = 0; i < 50; i++) {
    views.push(await clients.use(connect({ endpoints: gateway.url })).services.discover('orders'));
    await (i % 2 ? register(i) : put('elsewhere'));
  }
  for (const view of views) await until(() => view.instances.length === 25);
  // One is the subscribers', one may be the catalog's, and one follows the recorded events.
  await until(async () => (await watchers()) <= 3 + OWN_WATCHES);
  await register(50);
  for (const view of views) await until(() => view.instances.length === 26);
});

test('in front of etcd, users share one watcher, but etcd checks each of them', {
  skip: !etcd,
}, async (t) => {
  const { api, startWithUsers, login, put, subscribe, settlesAt } = await startBeforeEtcd(t);
  await startWithUsers();
  const streams = [];
  const bob = await login('bob');
  for (let i = 0; i < 20; i++) {
    const stream = await subscribe(i % 2 ? bob : await login('ann'));
    await until(async () => (await put('k/first')) && stream.text.includes('k/first'));
    streams.push(stream);
    await put('elsewhere');
  }
  await settlesAt(1);
  await api.userRevokeRole({ name: 'bob', role: 'bob' });
  const refused = await Promise.all([bob, await login('eve'), 'forged'].map(subscribe));
  await put('k/news');
  for (const stream of streams) await until(() => stream.text.includes('k/news'));
  for (const stream of refused) {
    await stream.ended;
    assert.match(stream.text, /PERMISSION_DENIED|INVALID_AUTH_TOKEN/);
    assert.doesNotMatch(stream.text, /k\/news/);
  }
  await settlesAt(1);
});

test('in front of Muster, each token has its watcher, which ends with its permission', async (t) => {
  const cluster = await startMuster(1, { flags: FLAGS });
  t.after(() => cluster.close());
  const { api, startWithUsers, login, put, subscribe, settlesAt } = await start(t, cluster.endpoints.join());
  await startWithUsers();
  const five = (token: string) => Promise.all(Array.from({ length: 5 }, () => subscribe(token)));
  const [anns, bobs] = [await five(await login('ann')), await five(await login('bob'))];
  await until(
    async () => (await put('k/first')) && [...anns, ...bobs].every(({ text }) => text.includes('k/first')),
  );
  await settlesAt(2 + OWN_WATCHES);
  await api.userRevokeRole({ name: 'bob', role: 'bob' });
  await put('k/secret');
  for (const stream of anns) await until(() => stream.text.includes('k/secret'));
  for (const stream of bobs) {
    await stream.ended;
    assert.match(stream.text, /PERMISSION_DENIED/);
    assert.doesNotMatch(stream.text, /k\/secret/);
  }
  await settlesAt(1 + OWN_WATCHES);
});
