import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import { KvError, type ServiceEvent } from '@muster/contract';
import type { RangeRequest } from '@muster/kv';
import { RealClock } from '../../../test/support/real-clock.ts';
import { StoreApi } from '../../kv/test/store-api.ts';
import { Registry } from './registry.ts';
import { updateRules } from './routing/rules.ts';

const ORDERS = { ns: 'default', service: 'orders' };
const [A, B] = [
  { ...ORDERS, id: 'a' },
  { ...ORDERS, id: 'b' },
];

/** Two registries on one store, which ask each other as members do. */
function setup(t: TestContext) {
  const clock = new RealClock();
  const api = new StoreApi(clock);
  const shared = { api, clock, prng: new Prng(1), log: { debug() {}, info() {}, warn() {} } };
  const other = new Registry(shared);
  let onAsked = () => {};
  const registry = new Registry({
    ...shared,
    async queryPeers(question) {
      const answer = await other.answerMember(question);
      onAsked();
      return [{ server: 'member other', answer }];
    },
  });
  t.after(() => [registry, other].map((one) => one.close()));
  const nextQuestion = () => new Promise<void>((resolve) => (onAsked = resolve));
  return { api, registry, other, nextQuestion };
}

test('an instance is registered, read, renewed and removed', async (t) => {
  const { registry, other } = setup(t);
  const first = await registry.register(A, { url: 'http://10.0.0.1', zone: 'eu', ttl: '1m' }, {});
  assert.deepEqual([first.created, first.ttlSeconds], [true, 60]);
  await registry.register(B, { url: 'http://10.0.0.2', zone: 'us' }, {});
  assert.equal((await registry.heartbeat(A, { health: 'warning' }, {})).lease, first.lease);

  assert.equal((await other.getInstance(A, {})).instance.health, 'warning');
  const { listing } = await other.listInstances({ ...ORDERS, filter: { zone: 'eu' } }, {});
  assert.deepEqual(
    listing.entries.map(({ value }) => value.id),
    ['a'],
  );
  assert.equal((await other.pick({ ...ORDERS, filter: { zone: 'us' } }, {})).picked.value.id, 'b');
  assert.equal(
    (await other.listServices({ ...ORDERS, service: '*' }, {})).listing.entries[0]?.value.instances,
    2,
  );
  assert.equal((await other.findInstances(ORDERS, ['10.0.0.2:80'], {})).listing.entries[0]?.value.id, 'b');
  assert.deepEqual((await other.listNamespaces({ limit: 5, serializable: false }, {})).names, ['default']);

  await registry.deregister(A, first.lease, {});
  await assert.rejects(other.getInstance(A, {}), { code: 'NOT_FOUND' });
  await assert.rejects(other.pick({ ...ORDERS, filter: { zone: 'eu' } }, {}), { code: 'NO_INSTANCE' });
  await assert.rejects(registry.heartbeat(A, {}, {}), { code: 'INSTANCE_EXPIRED' });
});

test('a heartbeat is one call of a store that renews with the read, and is refused for another lease', async (t) => {
  const { api, registry } = setup(t);
  const { lease, modRevision } = await registry.register(A, { url: 'http://10.0.0.1', leaseId: '7' }, {});
  const member = new Registry({ ...registry.context, isMember: true });
  t.after(() => member.close());
  const range = api.range.bind(api);
  const reads = t.mock.method(api, 'range', async (request: RangeRequest) => ({
    ...(await range(request)),
    ...((request.renewLease === lease || request.renewLease === 0n) && { renewedSeconds: 30 }),
  }));
  const renewals = t.mock.method(api, 'leaseKeepAlive');

  for (const beat of [{ leaseId: '7' }, {}, { health: 'unknown' } as const]) {
    const renewed = await member.heartbeat(A, beat, {});
    assert.deepEqual([renewed.lease, renewed.ttlSeconds, renewed.modRevision], [lease, 30, modRevision]);
  }
  const areLocal = reads.mock.calls.map(({ arguments: [request] }) => request?.serializable === true);
  assert.deepEqual([areLocal, renewals.mock.callCount()], [[true, true, false], 0]);
  for (const leaseId of ['8', '0']) {
    await assert.rejects(member.heartbeat(A, { leaseId }, {}), { code: 'CONFLICT' });
    assert.notEqual(reads.mock.calls.at(-1)?.arguments[0]?.renewLease, 0n);
  }
  await registry.register(B, { url: 'http://10.0.0.2', permanent: true }, {});
  await assert.rejects(member.heartbeat(B, {}, {}), { detail: /is permanent/ });
});

test('concurrent changes of rules pause after a conflict, so that all of them are stored', async (t) => {
  const { registry } = setup(t);
  const set = (weight: number) =>
    updateRules(registry.context, ORDERS, {}, () => ({ routes: [{ to: [{ version: 'v1', weight }] }] }));
  const results = await Promise.all(Array.from({ length: 20 }, (_, i) => set(i + 1)));
  assert.equal(new Set(results.map(({ header }) => header.revision)).size, 20);
});

test('a member registers a new instance without a linearizable read, and no stale read misleads it', async (t) => {
  const { api, other } = setup(t);
  const member = new Registry({ ...other.context, isMember: true });
  t.after(() => member.close());
  const range = api.range.bind(api);
  let [linearizable, isDenied] = [0, false];
  // This member never gets beyond the empty store.
  api.range = async (request) => {
    if (!request.serializable) linearizable++;
    else if (isDenied) throw new KvError('PERMISSION_DENIED');
    return range(request.serializable ? { ...request, revision: 1 } : request);
  };
  const fields = { url: 'http://10.0.0.1', ttl: '1m' };
  const first = await member.register(A, fields, {});
  assert.deepEqual([first.created, linearizable], [true, 0]);

  const again = await member.register(A, fields, {});
  assert.deepEqual([again.modRevision, again.lease], [first.modRevision, first.lease]);
  assert.equal((await api.leaseLeases()).leases.length, 1);
  await member.register(A, fields, {}, ({ kv }) => assert.ok(kv));

  await other.patchOverride(A, { status: 'draining' }, {});
  await api.leaseRevoke({ id: first.lease });
  assert.equal((await member.register(A, fields, {})).created, true);
  assert.equal((await other.getInstance(A, {})).instance.status, 'draining');

  await other.register(B, { url: 'http://10.0.0.2', permanent: true }, {});
  await assert.rejects(member.register(B, fields, {}), { code: 'CONFLICT' });
  isDenied = true;
  assert.equal((await member.register({ ...ORDERS, id: 'c' }, fields, {})).created, true);
});

test('no caller can register bad fields', async (t) => {
  const { api, registry } = setup(t);
  for (const fields of [{ port: 0 }, { url: 'http://0.0.0.0' }, { permanent: true, ttl: 5 }])
    await assert.rejects(registry.register(A, fields, {}), { code: 'BAD_REQUEST' });
  assert.deepEqual((await api.leaseLeases()).leases, []);
  await assert.rejects(registry.getInstance(A, {}), { code: 'NOT_FOUND' });
});

test('half of a surrogate pair is refused in a registration and in an override', async (t) => {
  const { registry } = setup(t);
  const half = '😀'.slice(0, 1);
  const refusal = { code: 'BAD_REQUEST', message: /^\w+: .*half of a surrogate pair/ };
  const metadata = [{ metadata: { a: half } }, { metadata: { [half]: 'a' } }];
  for (const fields of [{ tags: ['a', half] }, { zone: half }, { version: half }, ...metadata])
    await assert.rejects(registry.register(A, fields, {}), refusal);
  await registry.register(A, { tags: ['😀'] }, {});
  await assert.rejects(registry.patchOverride(A, { tags: [half] }, {}), refusal);
});

test('a selection reports each change, and the cache the newest state', async (t) => {
  const { registry } = setup(t);
  const { query, toEvent } = registry.select({ name: 'orders', zone: 'eu' });
  const { header } = await registry.listInstances(query, {});
  await registry.register(A, { zone: 'eu' }, {});
  await registry.register(B, { zone: 'us' }, {});
  await registry.register(A, { zone: 'us' }, {});
  const events: ServiceEvent[] = [];
  const ended = Promise.withResolvers<void>();
  const watch = registry.watch(
    query,
    (header.revision ?? 0) + 1,
    (response) => {
      if (response.type === 'events')
        events.push(...response.batch.events.flatMap((one) => toEvent(one) ?? []));
      if (events.at(-1)?.type === 'delete') ended.resolve();
      return true;
    },
    {},
  );
  await ended.promise;
  watch.cancel();
  assert.deepEqual(
    events.map((one) => (one.type === 'put' ? one.instance.id : [one.id, one.filtered])),
    ['a', ['a', true]],
  );

  assert.equal((await registry.cache.read(ORDERS)).snapshot.states[0]?.instances.length, 2);
  const shrunk = Promise.withResolvers<void>();
  registry.cache.subscribe(ORDERS, (state) => {
    if ('snapshot' in state && state.snapshot.states[0]?.instances.length === 1) shrunk.resolve();
  });
  await registry.deregister(B, undefined, {});
  await shrunk.promise;
});

test('a drain waits until a caller on another member has seen it', async (t) => {
  const { registry, other, nextQuestion } = setup(t);
  let seen = (await registry.register(A, { url: 'http://10.0.0.1' }, {})).modRevision;
  const shop = other.trackSocket('10.0.0.9');
  const permission = { mayHaveView: true, isDenied: async () => false };
  shop.add('1', { service: { name: 'orders', calls: true } }, undefined, () => seen, permission);
  shop.add('2', { kv: { key: `${other.getPrefix('default', 'shop')}x` } }, undefined, () => seen, permission);
  assert.deepEqual((await registry.listCalls({ ns: 'default' }, {})).result.calls, [
    { from: 'shop', to: 'orders', clients: 1 },
  ]);

  const { instance } = await registry.patchOverride(A, { status: 'draining' }, {});
  assert.equal((await registry.listOverrides(ORDERS, {})).listing.entries[0]?.value.applied, true);
  const asked = nextQuestion();
  const drained = registry.listObservers({ ...ORDERS, wait: { ms: 60_000 } }, {});
  await asked;
  assert.equal((await registry.listObservers(ORDERS, {})).result.waiting, 1);
  seen = instance.modRevision;
  assert.equal((await drained).result.allSeen, true);

  await registry.undrain(A, {});
  assert.equal((await registry.getInstance(A, {})).instance.status, 'up');
  await assert.rejects(registry.clearOverride(A, {}), { code: 'NOT_FOUND' });
});

test('slow start begins whenever an instance begins to get calls, and picks follow it', async (t) => {
  const { registry } = setup(t);
  let wallMs = 0;
  t.mock.method(registry.context.clock, 'wallMs', () => wallMs);
  const fields = { url: 'http://10.0.0.1', warmup: '100s', ttl: '1h' };
  const steps: [() => Promise<unknown>, begins: boolean][] = [
    [() => registry.register(A, { ...fields, status: 'starting' }, {}), false],
    [() => registry.register(A, fields, {}), true],
    [() => registry.register(A, { ...fields, zone: 'eu' }, {}), false],
    [() => registry.heartbeat(A, { health: 'critical' }, {}), false],
    [() => registry.heartbeat(A, { health: 'passing' }, {}), true],
    [() => registry.patchOverride(A, { status: 'maintenance' }, {}), false],
    [() => registry.clearOverride(A, {}), true],
    [() => registry.register(A, { ...fields, leaseId: 'abc' }, {}), true],
  ];
  for (const [step, begins] of steps) {
    wallMs += 200_000;
    await step();
    const { servingSince } = (await registry.getInstance(A, {})).instance;
    assert.equal(servingSince === new Date(wallMs).toISOString(), begins, String(step));
  }
  await registry.register(B, { url: 'http://10.0.0.2', ttl: '1h' }, {});
  for (const expected of [1 / 11, 1 / 3, 1 / 2]) {
    const picks = await Promise.all(Array.from({ length: 2000 }, () => registry.pick(ORDERS, {})));
    const share = picks.filter(({ picked }) => picked.value.id === 'a').length / picks.length;
    assert.ok(Math.abs(share - expected) < 0.03, `${share} instead of ${expected}`);
    wallMs += 50_000;
  }
});
