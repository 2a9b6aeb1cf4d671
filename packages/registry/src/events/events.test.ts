import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toSpan, utf8 } from '@muster/base';
import { type InstancePut, ifModRevision, KvError, type RegistryEvent } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import { login, withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster } from '../../../member/test/sim-cluster.ts';
import { putConfigRecord, startRecording } from '../../test/recording-server.ts';
import { Registry, type RegistryOptions } from '../registry.ts';
import type { EventQuery } from './events.ts';
import { putNotes } from './notes.ts';
import { planEpochMark } from './restores.ts';

const ns = 'default';
const OWN = { internal: true };

const toName = (path: string) => {
  const [id = '', service = '', other = ns] = path.split('/').reverse();
  return { ns: other, service, id };
};
const format = ({ type, instance, config }: RegistryEvent) => `${type} ${instance ?? config}`;

/** One member on simulated time. Instances are named `service/id`, or `ns/service/id`. */
async function setup(options: Partial<RegistryOptions> = {}) {
  const cluster = new SimCluster(1, 1);
  const member = await cluster.elect();
  const server = startRecording(member, cluster.prng, options);
  const { api, registry } = server;
  const wait = <T>(work: Promise<T>) => cluster.wait(work);
  const read = async (query: Partial<EventQuery> = {}, call: EtcdCallOptions = OWN) =>
    (await wait(registry.listEvents({ ns, ...query }, call))).result;
  await cluster.run(100);
  return {
    ...{ ...server, cluster, member, wait, read },
    list: async (...args: Parameters<typeof read>) => (await read(...args)).events.map(format),
    put: (key: string) => wait(api.put({ key: utf8(key), value: utf8('{}') }, OWN)),
    publish: (name: string) =>
      wait(api.txn({ compare: [], success: [putConfigRecord(name)], failure: [] }, OWN)),
    register: (path: string, fields: InstancePut = {}) =>
      wait(registry.register(toName(path), { url: 'http://10.0.0.1', ttl: 3600, ...fields }, OWN)),
  };
}

test('pages go back without repeats while new events come, and a follower gets the rest in order', async () => {
  const { register, read } = await setup();
  for (const id of 'abcde') await register(`orders/${id}`);
  const first = await read({ limit: 2 });
  for (const id of 'fgh') await register(`orders/${id}`);
  const second = await read({ limit: 2, before: first.next });
  const third = await read({ limit: 2, before: second.next });
  const newer = await read({ limit: 2, after: first.cursor });
  const newest = await read({ limit: 2, after: newer.cursor });
  const pages = [first, second, third, newer, newest, await read({ after: newest.cursor })];
  assert.deepEqual(
    pages.map(({ events }) => events.map(({ instance }) => instance).join('')),
    ['ed', 'cb', 'a', 'gf', 'h', ''],
  );
  assert.equal(third.next, undefined);
  await assert.rejects(read({ after: 'junk' }), { code: 'BAD_REQUEST' });
  await assert.rejects(read({ after: `other${first.cursor}` }), { code: 'FOREIGN_EPOCH' });
});

test('a waiting reader is woken only by an event that passes its filter, or by its signal', async () => {
  const { cluster, registry, register, read, wait } = await setup();
  const { cursor } = await read();
  const follow = (service: string, signal: AbortSignal) =>
    registry.listEvents({ ns, service, after: cursor, wait: { ms: 600_000, signal } }, OWN);
  const left = new AbortController();
  const [orders, idle] = [follow('orders', left.signal), follow('idle', left.signal)];
  await register('stock/s');
  await cluster.run(1000);
  await register('orders/a');
  assert.deepEqual((await wait(orders)).result.events.map(format), ['registered a']);
  left.abort();
  assert.deepEqual((await wait(idle)).result.events, []);
});

test('events are filtered by namespace, service, instance, type and time', async () => {
  const { cluster, registry, register, publish, list, wait } = await setup();
  for (const path of ['orders/a', 'orders/b', 'stock/s', 'staging/orders/x']) await register(path);
  await cluster.run(1000);
  const sinceMs = cluster.clock.wallMs();
  await wait(registry.deregister(toName('orders/a'), undefined, OWN));
  await publish('orders');
  assert.deepEqual(await list({ sinceMs }), ['config orders', 'deregistered a']);
  assert.deepEqual(await list({ service: 'stock' }), ['registered s']);
  assert.deepEqual(await list({ service: 'orders', instance: 'a' }), ['deregistered a', 'registered a']);
  assert.deepEqual(await list({ service: 'orders', type: ['registered'] }), ['registered b', 'registered a']);
  assert.deepEqual(await list({ ns: 'staging' }), ['config orders', 'registered x']);
});

test('the catalog and the recorder parse a document once between them', async (t) => {
  const { cluster, api, registry, list, wait } = await setup();
  const lookUp = () => wait(registry.listInstances({ ns, service: 'orders' }, OWN));
  await lookUp();
  await cluster.run(100);
  const parse = t.mock.method(JSON, 'parse');
  const document = '{"url":"http://10.0.0.1"}';

  await wait(api.put({ key: utf8('/muster/default/services/orders/a'), value: utf8(document) }, OWN));
  assert.deepEqual(await list(), ['registered a']);
  assert.equal((await lookUp()).listing.entries.length, 1);
  assert.equal(parse.mock.calls.filter((call) => call.arguments[0] === document).length, 1);
});

test('old events are hidden, and deleted with the next write', async () => {
  const { cluster, api, register, list, wait } = await setup({ eventRetentionMs: 2000 });
  await register('orders/a');
  assert.deepEqual(await list(), ['registered a']);
  await cluster.run(2100);
  assert.deepEqual(await list(), []);
  await register('orders/b');
  assert.deepEqual(await list(), ['registered b']);
  const chunks = { key: utf8('/muster-events/log/'), rangeEnd: utf8('/muster-events/log0') };
  assert.equal((await wait(api.range(chunks))).count, 1);
});

test('neither a flapping instance nor a crash loop pushes out the other events', async () => {
  const { registry, register, list, read, wait } = await setup({ eventLimit: 60 });
  for (const path of ['orders/a', 'orders/flapping', 'stock/s', 'jobs/j']) await register(path);
  await wait(registry.patchOverride(toName('jobs/j'), { weight: 2 }, OWN));
  for (let at = 0; at < 80; at++) {
    await wait(
      registry.heartbeat(toName('orders/flapping'), { health: at % 2 ? 'passing' : 'critical' }, OWN),
    );
    const { lease } = await register(`jobs/loop-${at}`);
    await wait(registry.context.api.leaseRevoke({ id: lease }, OWN));
    if (at % 10 === 0) assert.ok((await read({ limit: 1000 })).events.length <= 60);
  }
  const events = await list({ limit: 1000 });
  for (const kept of ['registered a', 'registered s', 'override j', 'expired loop-79', 'health flapping'])
    assert.ok(events.includes(kept), `${kept} is not among ${events}`);
});

test('many configurations do not push out the events of services', async () => {
  const { register, publish, list } = await setup({ eventLimit: 20 });
  await register('orders/a');
  for (let at = 0; at < 40; at++) await publish(`c${at}`);
  assert.ok((await list({ limit: 1000 })).includes('registered a'));
});

test('an override and a heartbeat give their reasons, and a reason ends with its status', async () => {
  const { registry, register, read, wait } = await setup();
  const name = toName('orders/a');
  const patch = async (fields: object) => (await wait(registry.patchOverride(name, fields, OWN))).instance;
  await register('orders/a', { health: 'passing' });
  await assert.rejects(patch({ reason: 'for nothing' }), /status, weight or tags/);
  assert.equal(
    (await patch({ status: 'draining', weight: 2, reason: 'bad disk' })).override?.reason,
    'bad disk',
  );
  await wait(registry.undrain(name, OWN));
  assert.deepEqual((await wait(registry.getInstance(name, OWN))).instance.override, { weight: 2 });
  await wait(registry.heartbeat(name, { health: 'critical', healthReason: 'no database' }, OWN));
  await wait(registry.heartbeat(name, { health: 'passing' }, OWN));
  assert.equal((await wait(registry.getInstance(name, OWN))).instance.healthReason, undefined);
  assert.deepEqual(
    (await read({ type: ['override', 'health'] })).events.map(({ to, reason }) => [to, reason]).reverse(),
    [
      ['status=draining, weight=2', 'bad disk'],
      ['weight=2', undefined],
      ['critical', 'no database'],
      ['passing', undefined],
    ],
  );
});

test("a new weight leaves a drain's reason alone", async () => {
  const { registry, register, read, wait } = await setup();
  const name = toName('orders/a');
  await register('orders/a');
  await wait(registry.patchOverride(name, { status: 'draining', reason: 'bad disk' }, OWN));
  const { instance } = await wait(registry.patchOverride(name, { weight: 2, reason: 'larger host' }, OWN));
  assert.deepEqual(instance.override, { status: 'draining', weight: 2, reason: 'bad disk' });
  assert.equal((await read()).events[0]?.reason, 'larger host');
});

test("byOperator lists shares, rollouts and removals, and nothing of an instance's own", async () => {
  const { registry, register, read, wait } = await setup();
  const service = { ns, service: 'orders' };
  const call = { source: '10.0.0.9' };
  const { lease } = await register('orders/a', { status: 'draining' });
  await register('orders/b');
  await wait(registry.rules.put(service, { routes: [{ to: [{ version: '1' }] }] }, call));
  await wait(registry.rollouts.start(service, { version: '2' }, call));
  await wait(registry.rollouts.patch(service, { state: 'rolled-back' }, call));
  await wait(registry.deregister(toName('orders/a'), lease, call));
  await wait(registry.deregister(toName('orders/b'), undefined, call));
  const { events } = await read({ byOperator: true });
  assert.deepEqual(
    events.map(({ type, instance, address }) => [type, instance, address]).reverse(),
    [['rules'], ['rollout'], ['rollout'], ['deregistered', 'b']].map(([type, id]) => [type, id, call.source]),
  );
});

test('a reader sees only the services and configurations that it may read', async () => {
  const { cluster, member, register, publish, list } = await setup();
  const orders = '/muster/default/services/orders';
  await withUsers(cluster, [
    ['read', `${orders}/`, `${orders}0`],
    ['read', 'config/orders'],
  ]);
  const ann = await login(cluster, member, 'ann');
  for (const path of ['orders/a', 'vault/v', 'staging/orders/x']) await register(path);
  for (const name of ['orders', 'orders/keys', 'vault']) await publish(name);
  assert.equal((await list()).length, 5);
  for (const query of [{}, { service: 'orders' }, { limit: 2 }])
    assert.deepEqual(await list(query, ann), ['config orders', 'registered a']);
  assert.deepEqual(await list({ ns: 'staging' }, ann), ['config orders']);
  await assert.rejects(list({ service: 'vault' }, ann), { code: 'PERMISSION_DENIED' });
  for (const call of [{}, { token: 'forged' }]) await assert.rejects(list({}, call), { code: /USER|TOKEN/ });
});

test("a configuration's event is among those of the services that read it, and names only those that the client may read", async () => {
  const { cluster, member, api, register, read, wait } = await setup();
  const orders = '/muster/default/services/orders';
  await withUsers(cluster, [
    ['read', `${orders}/`, `${orders}0`],
    ['read', 'config/shared'],
  ]);
  const ann = await login(cluster, member, 'ann');
  await register('other/a');
  const success = [putConfigRecord('shared', 1, ['default/orders', 'default/vault', 'staging/stock'])];
  await wait(api.txn({ compare: [], success, failure: [] }, OWN));

  const listServices = async (service: string, call: EtcdCallOptions) =>
    (await read({ service }, call)).events.map(({ services }) => services);
  assert.deepEqual(await listServices('orders', OWN), [['orders', 'vault']]);
  assert.deepEqual(await listServices('orders', ann), [['orders']]);
  assert.deepEqual(await listServices('stock', OWN), []);
});

test('a reader of all configurations sees their events, however many there are', async () => {
  const { api, register, list, wait } = await setup();
  await register('orders/a');
  for (let batch = 0; batch < 11; batch++) {
    const success = Array.from({ length: 100 }, (_, at) => putConfigRecord(`flags/${batch * 100 + at}`));
    await wait(api.txn({ compare: [], success, failure: [] }, OWN));
  }
  assert.deepEqual(await list({ limit: 1 }), ['config flags/1099']);
});

test("the log names the user of an operator's change, and omits an owner's", async () => {
  const { cluster, member, registry, register, read, lines, wait } = await setup();
  await withUsers(cluster, [['readwrite', '/', '0']]);
  const call = { ...(await login(cluster, member, 'ann')), source: '10.0.0.9' };
  const name = toName('orders/a');
  const { lease } = await register('orders/a');
  await wait(registry.patchOverride(name, { weight: 2, reason: 'canary' }, call));
  await wait(registry.heartbeat(name, { health: 'critical' }, call));
  await wait(registry.register(name, { url: 'http://10.0.0.1', ttl: 3600, status: 'draining' }, call));
  await wait(registry.deregister(name, lease, call));
  const author = { user: 'ann', address: '10.0.0.9', reason: 'canary' };
  assert.equal(lines.length, 1);
  assert.partialDeepStrictEqual(lines, [{ ...author, message: 'an operator changed an override' }]);
  const named = (await read()).events.filter(({ user }) => user !== undefined);
  assert.equal(named.length, 1);
  assert.partialDeepStrictEqual(named, [{ ...author, type: 'override' }]);
});

test('a write that claims an author is logged with its real user and the address that it came from', async () => {
  const { cluster, member, api, lines, wait } = await setup();
  await withUsers(cluster, [['readwrite', '/', '0']]);
  const call = { ...(await login(cluster, member, 'ann')), source: '10.6.6.6' };
  const key = utf8('/muster/default/services/orders/a');
  const value = utf8(
    JSON.stringify({ changedBy: { action: 'register', replaces: 0, user: 'bob', address: '10.0.0.1' } }),
  );
  const request = { compare: [ifModRevision(key, 0)], failure: [] };
  await wait(api.txn({ ...request, success: [{ type: 'put', put: { key, value } }] }, call));
  assert.partialDeepStrictEqual(lines, [{ user: 'ann', address: '10.0.0.1', via: '10.6.6.6' }]);
});

test('changes that were compacted while no server recorded are shown as a gap', async () => {
  const { cluster, member, api, registry, register, put, list, wait } = await setup();
  await register('orders/a');
  await list();
  await wait(registry.events.close());
  await register('orders/missed');
  await wait(api.compact({ revision: (await put('other')).header.revision ?? 0 }));
  const next = startRecording(member, cluster.prng).registry;
  await register('orders/b');
  await cluster.run(15_000);
  const { events } = (await wait(next.listEvents({ ns }, OWN))).result;
  assert.deepEqual(events.map(format), ['registered b', 'gap undefined', 'registered a']);
});

for (const [title, options, keys] of [
  ['a store that is not used as a registry', {}, ['config/app', '/muster/other', '/registry/pods/a']],
  ['a store whose events are turned off', { eventLimit: 0 }, ['/muster/default/services/orders/a']],
] as const)
  test(`${title} gets no write`, async () => {
    const { cluster, api, registry, put, list, wait } = await setup(options);
    let revision = 0;
    for (const key of keys) revision = (await put(key)).header.revision ?? 0;
    assert.deepEqual(await list(), []);
    await wait(registry.events.guardCompaction(() => api.compact({ revision })));
    await cluster.run(15_000);
    await wait(registry.events.close());
    assert.equal((await wait(api.range({ key: utf8('any') }))).header.revision, revision);
  });

test('a standby leaves the events to a server that is behind but at work, until that has stopped', async () => {
  const cluster = new SimCluster(1, 1);
  const member = await cluster.elect();
  const elected = startRecording(member, cluster.prng);
  const standby = new Registry({ ...elected.registry.context, api: Object.create(member.api) });
  let writes = 0;
  standby.context.api.txn = (request, call) => {
    writes++;
    return member.api.txn(request, call);
  };
  standby.events.record(() => false);
  const register = (id: string) =>
    cluster.wait(elected.registry.register(toName(`orders/${id}`), { url: 'http://10.0.0.1' }, OWN));

  await register('a');
  await cluster.run(1000);
  elected.api.txn = () => new Promise(() => {});
  await register('b');
  await cluster.run(3000);
  assert.equal(writes, 0);
  await cluster.run(3000);
  assert.equal(writes, 1);
});

const toRead = (version: number) =>
  ({
    type: 'secret',
    action: 'first-read',
    config: 'db',
    layer: { name: 'db', ns, version },
    user: 'orders',
  }) as const;

test('a note has its place among the other events, also if its server fails before it has moved the cursor', async () => {
  const { cluster, api, registry, register, read, wait } = await setup();
  await register('orders/a');
  const { cursor } = await read();
  await register('orders/b');
  const time = new Date(cluster.clock.wallMs()).toISOString();
  await wait(api.txn({ compare: [], success: putNotes([['id', { time, ...toRead(1) }]]), failure: [] }, OWN));
  await register('orders/c');
  await wait(Promise.resolve(registry.events.note({ id: 'id', event: toRead(1) })));
  assert.deepEqual((await read({ after: cursor })).events.map(format), [
    'registered c',
    'secret db',
    'registered b',
  ]);
});

test("services' reads of secrets displace no other events", async () => {
  const { registry, register, publish, list, wait } = await setup({ eventLimit: 20 });
  await register('orders/a');
  for (let at = 0; at < 19; at++) await publish(`c${at}`);
  const reads = Array.from({ length: 70 }, (_, version) => registry.events.note({ event: toRead(version) }));
  await wait(Promise.all(reads));
  assert.equal((await list({ type: ['config', 'registered'] })).length, 20);
  const { length } = await list({ type: ['secret'] });
  assert.ok(length >= 18 && length <= 20, `${length} reads are kept`);
});

test('a note that the store refuses holds nothing up, and is stored later', async (t) => {
  const { cluster, api, registry, list, wait } = await setup();
  const txn = t.mock.method(api, 'txn', () => Promise.reject(new KvError('NO_SPACE')));
  await wait(Promise.resolve(registry.events.note({ event: toRead(1) })));
  txn.mock.restore();
  await cluster.run(3000);
  assert.equal((await wait(api.range(toSpan('/muster-events/notes/'), OWN))).count, 1);
  assert.deepEqual(await list(), ['secret db']);
});

test("a change of etcd's users writes no key, until somebody wants events", async () => {
  const { cluster, api, registry, list, wait } = await setup();
  const event = { type: 'access', action: 'logins-enabled' } as const;
  await wait(Promise.resolve(registry.events.note({ event, isEtcdFeature: true })));
  await cluster.run(20_000);
  assert.equal((await wait(api.range(toSpan('/'), OWN))).header.revision, 1);
  assert.deepEqual(await list(), ['access undefined']);
});

test('a cursor that a restore has left far behind tells of it, also if no epoch is marked', () => {
  const cursor = { key: utf8(''), value: utf8(''), createRevision: 2, modRevision: 9, version: 1, lease: 0n };
  const isRestored = (revision: number) =>
    planEpochMark({ epoch: 'e', revision, cursor, epochMark: undefined }, 0)?.success.length !== 1;
  assert.deepEqual([isRestored(5000), isRestored(2e13)], [false, true]);
});
