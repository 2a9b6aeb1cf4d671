/** `musterctl import` beside clients that switch, leases that end, and interruptions. Each test has its own prefix. */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { EventList } from '@muster/contract';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import type { EtcdApi, RequestOp } from '@muster/kv';
import { Child } from '../support/child.ts';
import { MUSTERCTL } from '../support/programs.ts';
import { until } from '../support/until.ts';
import { canRun, type Servers, startServers } from './servers.ts';

const SHORT_TTL = 3;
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

/** Renews a lease until the test ends or the returned function is called. */
function renew(t: TestContext, api: EtcdApi, id: bigint): () => void {
  const timer = setInterval(() => api.leaseKeepAlive({ id }).catch(() => {}), 200);
  t.after(() => clearInterval(timer));
  return () => clearInterval(timer);
}

const said = (child: Child, pattern: RegExp) => child.ready(async () => assert.match(child.output, pattern));

let servers: Servers[] = [];
let remotes: RemoteEtcd[] = [];
let old: EtcdApi;
let fresh: EtcdApi;

before(async () => {
  servers = await Promise.all([startServers(canRun('etcd') ? 'etcd' : 'muster'), startServers('muster')]);
  remotes = servers.map(({ endpoints }) => connectEtcd({ endpoints }));
  [old, fresh] = remotes.map(({ api }) => api) as [EtcdApi, EtcdApi];
  // The import needs seconds to find out that an old etcd was never compacted.
  await compact();
});

after(async () => {
  await Promise.all(remotes.map((remote) => remote.close()));
  await Promise.all(servers.map((one) => one.stop()));
});

function start(t: TestContext, prefix: string, ...flags: string[]): Child {
  const [from, to] = servers.map(({ addresses }) => addresses[0]) as [string, string];
  const own = [`--prefix=${prefix}`, `--marker=marker/${prefix}`];
  const child = new Child(MUSTERCTL, [`--endpoints=${from}`, 'import', ...own, ...flags, to]);
  t.after(() => child.stop('SIGKILL'));
  return child;
}

async function following(t: TestContext, prefix: string, ...flags: string[]): Promise<Child> {
  const child = start(t, prefix, ...flags);
  await said(child, /, verified/);
  return child;
}

const arrives = (child: Child, prefix: string, expected: string) =>
  child.ready(async () => assert.equal(await listed(fresh, prefix), expected));

const compact = async () => old.compact({ revision: (await put(old, 'other', '')).header.revision ?? 0 });

describe('an import beside clients of the destination', { concurrency: true, timeout: 60_000 }, () => {
  test('their writes stay, and each conflict is reported', async (t) => {
    const lease = await grant(old, 300);
    for (const key of ['put', 'deleted', 'gone']) await put(old, `a/${key}`, 'old');
    await put(old, 'a/revoked', 'old', lease);
    const child = await following(t, 'a/');
    for (const key of ['put', 'deleted', 'created']) await put(fresh, `a/${key}`, 'new');
    await fresh.deleteRange({ key: bytes('a/gone') });
    await fresh.leaseRevoke({ id: lease });
    await old.deleteRange({ key: bytes('a/deleted') });
    await put(old, 'a/revoked', 'late', lease);
    for (const key of ['put', 'gone', 'created', 'plain']) await put(old, `a/${key}`, 'late');
    await arrives(child, 'a/', 'put=new deleted=new created=new plain=late');
    for (const key of ['put', 'deleted', 'gone', 'created', 'revoked'])
      await said(child, new RegExp(`conflict: .*"a/${key}"`));
  });

  test('a lease that is renewed there keeps its keys, and one that nobody renews loses them', async (t) => {
    const [moved, dead, revoked] = [
      await grant(old, SHORT_TTL),
      await grant(old, SHORT_TTL),
      await grant(old, 300),
    ];
    const stops = [moved, dead].map((id) => renew(t, old, id));
    for (const key of ['same', 'rewritten']) await put(old, `b/${key}`, 'old', moved);
    for (const key of ['dead', 'reborn']) await put(old, `b/${key}`, 'old', dead);
    await put(old, 'b/revoked', 'old', revoked);
    const child = await following(t, 'b/');
    await old.leaseRevoke({ id: revoked });
    for (const stop of stops) stop();
    const stop = renew(t, fresh, moved);
    await put(fresh, 'b/rewritten', 'new');
    await child.ready(async () => assert.equal(await listed(old, 'b/'), ''));
    await put(old, 'b/reborn', 'again');
    await arrives(child, 'b/', 'same=old rewritten=new reborn=again');
    stop();
    await arrives(child, 'b/', 'rewritten=new reborn=again');
  });

  test('a lease whose id the source grants again loses its former keys, and keeps its new ones', async (t) => {
    const id = await grant(old, SHORT_TTL);
    const stop = renew(t, old, id);
    for (const key of ['dead', 'same', 'moved', 'plain']) await put(old, `r/${key}`, 'old', id);
    const child = await following(t, 'r/');
    stop();
    const stopThere = renew(t, fresh, id);
    await said(child, /has ended at the source/);
    await old.leaseGrant({ id, ttlSeconds: 300 });
    await put(old, 'r/moved', 'new', id);
    await put(old, 'r/same', 'old', id);
    await put(old, 'r/plain', 'new');
    await arrives(child, 'r/', 'moved=new same=old plain=new');
    stopThere();
    // A lease of the same length shows when the other would have expired.
    await put(fresh, 'timer-r', '', await grant(fresh, SHORT_TTL + 1));
    await arrives(child, 'timer-r', '');
    assert.equal(await listed(fresh, 'r/'), 'moved=new same=old plain=new');
    assert.doesNotMatch(child.output, /conflict/);
  });

  test('keys that expire during a stall are restored in their order', async (t) => {
    for (const key of ['z', 'a']) {
      const lease = await grant(old, SHORT_TTL);
      renew(t, old, lease);
      await put(old, `c/${key}`, '', lease);
    }
    const child = await following(t, 'c/');
    child.process.kill('SIGSTOP');
    await arrives(child, 'c/', '');
    child.process.kill('SIGCONT');
    await arrives(child, 'c/', 'z= a=');
    await said(child, /restored "c\/z"/);
  });

  test('a resumed import restores keys, reports a changed queue, and mends it with --overwrite', async (t) => {
    const lease = await grant(old, SHORT_TTL);
    renew(t, old, lease);
    await put(old, 'd/leader', '', lease);
    await put(old, 'd/waiter', '', await grant(old, 300));
    const first = await following(t, 'd/');
    first.process.kill('SIGSTOP');
    await arrives(first, 'd/', 'waiter=');
    await first.stop('SIGKILL');
    const second = start(t, 'd/');
    await said(second, /"d\/" have another order.*--overwrite/s);
    assert.doesNotMatch(second.output, /verified/);
    assert.equal(await listed(fresh, 'd/'), 'waiter= leader=');
    await second.stop('SIGINT');
    await following(t, 'd/', '--overwrite');
    assert.equal(await listed(fresh, 'd/'), 'leader= waiter=');
  });

  test('a key with another lease is a difference', async (t) => {
    await put(old, 'e/k', 'v', await grant(old, 300));
    await (await following(t, 'e/')).stop('SIGINT');
    await put(fresh, 'e/k', 'v');
    const child = start(t, 'e/', '--follow=false');
    assert.equal(await child.exited, 'exit code 1');
    assert.match(child.output, /"e\/k" has another value or lease/);
  });

  test('large values are copied, and one that does not fit is named', async (t) => {
    for (const value of ['a', 'b']) await put(old, 'f/large', value.repeat(1_000_000));
    const child = await following(t, 'f/');
    await put(old, 'f/huge', 'a'.repeat(1_572_780));
    await said(child, /"f\/huge" with its 1572780 bytes.*--max-request-bytes/);
  });
});

test('compacted keys keep their order of creation, also when the import resumes', async (t) => {
  const lease = await grant(old, 300);
  await put(old, 'g/z', '1', lease);
  await put(old, 'g/y', '1', lease);
  for (const key of ['x', 'w', 'v']) await put(old, `g/${key}`, '1');
  const success = ['t', 'u'].map((key) => ({
    type: 'put' as const,
    put: { key: bytes(`g/${key}`), value: bytes('1') },
  }));
  await old.txn({ compare: [], success, failure: [] });
  await put(old, 'g/z', '2', lease);
  await put(old, 'g/t', '2');
  await compact();
  const first = await following(t, 'g/');
  assert.equal(await listed(fresh, 'g/'), 'z=2 y=1 x=1 w=1 v=1 t=2 u=1');
  const { kvs } = await fresh.range(under('g/'));
  assert.equal(kvs[0]?.createRevision, kvs[1]?.createRevision);
  await first.stop('SIGINT');

  for (const key of ['x', 'v']) await old.deleteRange({ key: bytes(`g/${key}`) });
  for (const key of ['x', 'w']) await put(old, `g/${key}`, '3');
  await compact();
  const refused = start(t, 'g/');
  await said(refused, /the source is compacted .* --overwrite/);
  await following(t, 'g/', '--overwrite');
  assert.equal(await listed(fresh, 'g/'), 'z=2 y=1 w=3 t=2 u=1 x=3');
});

test('make-mirror, unlike the import, copies no leases and writes over the destination', async (t) => {
  await put(old, 'h/k', 'old', await grant(old, 300));
  const [from, to] = servers.map(({ addresses }) => addresses[0]) as [string, string];
  const child = new Child(MUSTERCTL, [`--endpoints=${from}`, 'make-mirror', '--prefix=h/', to]);
  t.after(() => child.stop('SIGKILL'));
  await arrives(child, 'h/', 'k=old');
  await put(fresh, 'h/k', 'new');
  await put(old, 'h/k', 'late', await grant(old, 300));
  await arrives(child, 'h/', 'k=late');
  assert.equal((await fresh.range(under('h/'))).kvs[0]?.lease, 0n);
});

describe('revisions that change a key twice', { timeout: 60_000 }, () => {
  const txn = (...success: RequestOp[]) => ({ compare: [], success, failure: [] });
  const putOp = (key: string, lease = 0n): RequestOp => ({
    type: 'put',
    put: { key: bytes(key), value: bytes('new'), lease },
  });
  /** etcd's check for duplicate keys overlooks a range without an end. These tests have the last prefixes. */
  const deleteFrom = (key: string): RequestOp => ({
    type: 'deleteRange',
    deleteRange: { key: bytes(key), rangeEnd: bytes('\0') },
  });

  async function changeTwice(prefix: string): Promise<void> {
    const lease = await grant(old, 300);
    for (const key of ['x', 'a']) await put(old, prefix + key, 'old', lease);
    for (const key of ['y', 'z']) await put(old, prefix + key, 'old');
    await old.txn(txn(putOp(`${prefix}z`), putOp(`${prefix}zz`), deleteFrom(`${prefix}z`)));
    await old.txn(txn(deleteFrom(`${prefix}y`), putOp(`${prefix}y`)));
    await old.txn(txn(deleteFrom(`${prefix}x`), putOp(`${prefix}x`, lease), putOp(`${prefix}y`)));
  }

  test('are imported without a conflict, and a leased key that is created anew loses its place', async (t) => {
    await changeTwice('y/');
    const child = start(t, 'y/', '--follow=false');
    await said(child, /imported|rror/);
    assert.match(child.output, /, verified/);
    assert.doesNotMatch(child.output, /warning/);
    assert.equal(await listed(fresh, 'y/'), 'a=old y=new x=new');
  });

  test('do not end make-mirror', async (t) => {
    const revision = (await put(old, 'other', '')).header.revision;
    await changeTwice('z/');
    await put(old, 'z/end', '');
    const [from, to] = servers.map(({ addresses }) => addresses[0]) as [string, string];
    const child = new Child(MUSTERCTL, [
      `--endpoints=${from}`,
      'make-mirror',
      '--prefix=z/',
      `--rev=${revision}`,
      to,
    ]);
    t.after(() => child.stop('SIGKILL'));
    await arrives(child, 'z/', 'x=new a=old y=new end=');
  });
});

for (const command of ['import', 'make-mirror']) {
  test(`${command} leaves the events and the gateways of each cluster to its own servers`, async (t) => {
    const clusters = await Promise.all([startServers('muster'), startServers('muster')]);
    t.after(() => Promise.all(clusters.map((one) => one.stop())));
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
    const child = new Child(MUSTERCTL, [`--endpoints=${from}`, command, to]);
    t.after(() => child.stop('SIGKILL'));
    await until(async () => (await listEvents(to)).includes('registered a'));
    if (command === 'import') await said(child, /, verified/);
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
    if (command !== 'import') return;

    // This writes with compares of revisions, as an operator does, and must not make the importer the author.
    await child.stop('SIGINT');
    const changedBy = { action: 'register', replaces: 0 };
    await send(`${from}/v1/kv//muster/default/services/orders/a`, 'PUT', { url: 'http://b/', changedBy });
    const { revision } = await (await fetch(`${from}/v1/status`)).json();
    await send(`${from}/v3/kv/compaction`, 'POST', { revision });
    const again = new Child(MUSTERCTL, [`--endpoints=${from}`, command, '--overwrite', '--follow=false', to]);
    assert.equal(await again.exited, 'exit code 0', again.output);
  });
}
