/** `make-mirror` from etcd to Muster. Each test has its own prefix. */
import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { EventList } from '@muster/contract';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { EtcdApi, RequestOp } from '@muster/kv';
import { Child } from '../../support/child.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';
import { canRun, type Servers, startServers } from '../store/clients/servers.ts';

const bytes = (text: string) => Buffer.from(text);
const under = (prefix: string) => ({ key: bytes(prefix), rangeEnd: bytes(`${prefix}~`) });
const put = (api: EtcdApi, key: string, value: string, lease = 0n) =>
  api.put({ key: bytes(key), value: bytes(value), lease });
const grant = async (api: EtcdApi, ttlSeconds: number) => (await api.leaseGrant({ id: 0n, ttlSeconds })).id;

/** Lists `key=value` without the prefix, in order of creation. */
async function listed(api: EtcdApi, prefix: string): Promise<string> {
  const { kvs } = await api.range({ ...under(prefix), sortTarget: 'create', sortOrder: 'ascend' });
  return kvs
    .map(({ key, value }) => `${Buffer.from(key.subarray(prefix.length))}=${Buffer.from(value)}`)
    .join(' ');
}

let servers: Servers[] = [];
let remotes: RemoteEtcd[] = [];
let old: EtcdApi;
let fresh: EtcdApi;

before(async () => {
  servers = await Promise.all([startServers(canRun('etcd') ? 'etcd' : 'muster'), startServers('muster')]);
  remotes = servers.map(({ endpoints }) => connectEtcd({ endpoints }));
  [old, fresh] = remotes.map(({ api }) => api) as [EtcdApi, EtcdApi];
});

after(async () => {
  await Promise.all(remotes.map((remote) => remote.close()));
  await Promise.all(servers.map((cluster) => cluster.stop()));
});

function startMirror(t: TestContext, clusters: readonly Servers[], ...flags: string[]): Child {
  const [from, to] = clusters.map(({ addresses }) => addresses[0]) as [string, string];
  const child = new Child(MUSTERCTL, [`--endpoints=${from}`, 'make-mirror', ...flags, to]);
  t.after(() => child.stop('SIGKILL'));
  return child;
}

const arrives = (child: Child, prefix: string, expected: string) =>
  child.ready(async () => assert.equal(await listed(fresh, prefix), expected));

test('make-mirror copies no leases and writes over the destination', async (t) => {
  await put(old, 'h/k', 'old', await grant(old, 300));
  const child = startMirror(t, servers, '--prefix=h/');
  await arrives(child, 'h/', 'k=old');
  await put(fresh, 'h/k', 'new');
  await put(old, 'h/k', 'late', await grant(old, 300));
  await arrives(child, 'h/', 'k=late');
  assert.equal((await fresh.range(under('h/'))).kvs[0]?.lease, 0n);
});

test('revisions that change a key twice do not end make-mirror', async (t) => {
  const txn = (...success: RequestOp[]) => ({ compare: [], success, failure: [] });
  const putOp = (key: string, lease = 0n): RequestOp => ({
    type: 'put',
    put: { key: bytes(key), value: bytes('new'), lease },
  });
  /** etcd's check for duplicate keys overlooks a range without an end. This test has the last prefix. */
  const deleteFrom = (key: string): RequestOp => ({
    type: 'deleteRange',
    deleteRange: { key: bytes(key), rangeEnd: bytes('\0') },
  });

  const revision = (await put(old, 'other', '')).header.revision;
  const lease = await grant(old, 300);
  for (const key of ['z/x', 'z/a']) await put(old, key, 'old', lease);
  for (const key of ['z/y', 'z/z']) await put(old, key, 'old');
  await old.txn(txn(putOp('z/z'), putOp('z/zz'), deleteFrom('z/z')));
  await old.txn(txn(deleteFrom('z/y'), putOp('z/y')));
  await old.txn(txn(deleteFrom('z/x'), putOp('z/x', lease), putOp('z/y')));
  await put(old, 'z/end', '');
  await arrives(startMirror(t, servers, '--prefix=z/', `--rev=${revision}`), 'z/', 'x=new a=old y=new end=');
});

test('make-mirror leaves the events and the gateways of each cluster to its own servers', async (t) => {
  const clusters = await Promise.all([startServers('muster'), startServers('muster')]);
  t.after(() => Promise.all(clusters.map((cluster) => cluster.stop())));
  const [from, to] = clusters.map(({ endpoints }) => endpoints[0]) as [string, string];
  const send = async (url: string, method: string, body: object = {}) => {
    const init = { method, body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
    assert.ok((await fetch(url, init)).ok, url);
  };
  const register = (url: string, id: string) =>
    send(`${url}/v1/services/orders/instances/${id}`, 'PUT', { url: 'http://a/', permanent: true });
  /** Reading the events has them recorded. */
  const listEvents = async (url: string) => {
    const { events } = (await (await fetch(`${url}/v1/events`)).json()) as EventList;
    return events.map(({ type, instance }) => `${type} ${instance}`).reverse();
  };
  const gatewayKey = '/v1/kv//muster-secrets/gateways/';
  await register(to, 'former');
  await send(`${to}/v1/services/orders/instances/former`, 'DELETE');
  await send(`${from}${gatewayKey}1`, 'PUT');
  await register(from, 'a');
  for (const url of [to, from]) await until(async () => (await listEvents(url)).length > 0);
  const child = startMirror(t, clusters);
  await until(async () => (await listEvents(to)).includes('registered a'));
  await send(`${from}${gatewayKey}2`, 'PUT');
  await register(from, 'b');
  await listEvents(from);
  await register(from, 'c');
  await until(async () => (await listEvents(to)).includes('registered c'));
  assert.deepEqual(await listEvents(to), [
    'registered former',
    'deregistered former',
    'registered a',
    'registered b',
    'registered c',
  ]);
  for (const id of [1, 2]) assert.equal((await fetch(to + gatewayKey + id)).status, 404);
  assert.doesNotMatch(child.output, /warning/);
});

test("make-mirror refuses to lose configurations unasked, and leaves the destination's own alone", async (t) => {
  const clusters = await Promise.all([startServers('muster'), startServers('muster')]);
  t.after(() => Promise.all(clusters.map((cluster) => cluster.stop())));
  const [from, to] = clusters.map(({ endpoints }) => `${endpoints[0]}/v1`) as [string, string];
  await callRest(`${from}/configs/orders`, undefined, 'PUT', { rate: 1 });

  const refused = startMirror(t, clusters);
  await until(() => /default\/orders.*--skip-config-layers/.test(refused.output));

  const mirror = startMirror(t, clusters, '--skip-config-layers');
  await mirror.ready(async () =>
    assert.match(await (await fetch(`${to}/configs/orders`)).text(), /plain key/),
  );
  await callRest(`${to}/configs/orders`, undefined, 'PUT', { rate: 9 });
  await callRest(`${from}/configs/orders`, undefined, 'PUT', { rate: 2 });
  await callRest(`${from}/kv/later`, undefined, 'PUT', {});

  await mirror.ready(async () => assert.equal((await fetch(`${to}/kv/later`)).status, 200));
  assert.deepEqual(await callRest(`${to}/configs/orders`), { rate: 9 });
  await until(() => /a key is not copied: .*orders is a configuration/.test(mirror.output));
});
