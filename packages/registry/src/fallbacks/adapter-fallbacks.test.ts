import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng, runSteps, utf8 } from '@muster/base';
import { type InstancePut, KvError, toLaneNamespace } from '@muster/contract';
import { codeOf, withUsers } from '../../../member/test/auth-harness.ts';
import { SimCluster } from '../../../member/test/sim-cluster.ts';
import { remote } from '../../test/remote.ts';
import type { KnownService } from '../cache/cached-service.ts';
import type { Snapshot } from '../catalog/snapshot.ts';
import { Registry } from '../registry.ts';
import { AdapterFallbacks, type Network } from './adapter-fallbacks.ts';

/** A trusted suspect has one mark after its id, and any other suspect has two. */
const summarize = (snapshot: Snapshot): string =>
  runSteps(snapshot.instances({}))
    .entries.map(({ value }) => value.id + ('trusted' in value ? '?' : 'suspect' in value ? '??' : ''))
    .join();

async function setup({ isRemote = false } = {}) {
  const cluster = new SimCluster(3, 1);
  const member = await cluster.elect();
  const { clock } = cluster;
  const prng = new Prng(1);
  const context = { api: member.api, clock, prng, log: { debug() {}, info() {}, warn() {} } };
  const delayed = remote(
    () => member.api,
    clock,
    () => 1 + prng.float() * 30,
  );
  const api = isRemote ? { ...delayed, put: member.api.put } : member.api;
  const [writer, registry] = [new Registry(context), new Registry({ ...context, api })];
  const world = {
    dead: new Set<string>(),
    /** The URLs at which another program listens. */
    taken: new Set<string>(),
    probed: [] as string[],
    hosts: new Map<string, readonly string[] | undefined>(),
    lookups: 0,
    lookupMs: 5,
  };
  const network: Network = {
    probe(url, done) {
      world.probed.push(url);
      const timer = clock.schedule(5, () => done(world.dead.has(url) ? 'refused' : 'accepted'));
      return () => clock.cancel(timer);
    },
    confirm(url, _name, report) {
      const timer = clock.schedule(5, () => report(!world.dead.has(url) && !world.taken.has(url)));
      return () => clock.cancel(timer);
    },
    async resolve(host) {
      world.lookups++;
      await new Promise<void>((resolve) => clock.schedule(world.lookupMs, resolve));
      return world.hosts.get(host);
    },
  };
  registry.routing.follow(new AbortController().signal);
  registry.cache.useOverlays(new AdapterFallbacks(registry.context, registry, network));
  await cluster.run(500);
  const call = { internal: true };
  const toName = (path: string) => {
    const [id = '', service = 'orders', lane] = path.split('/').reverse();
    return { ns: lane ? toLaneNamespace('default', lane) : 'default', service, id };
  };
  const leases = new Map<string, bigint>();
  /** `path` is an id in `orders`, `SERVICE/ID` or `LANE/SERVICE/ID`. */
  const register = async (path: string, port: number, more: InstancePut = {}) => {
    const put = { url: `http://10.0.0.1:${port}`, ttl: 3600, ...more };
    leases.set(path, (await cluster.wait(writer.register(toName(path), put, call))).lease);
  };
  const expire = (...paths: string[]) =>
    cluster.wait(
      Promise.all(paths.map((path) => member.api.leaseRevoke({ id: leases.get(path) ?? 0n }, call))),
    );
  const deregister = (path: string) => cluster.wait(writer.deregister(toName(path), undefined, call));
  const read = (service = 'orders') =>
    cluster.wait(Promise.resolve(registry.cache.read({ ns: 'default', service })));
  const follow = () => {
    const seen: KnownService[] = [];
    registry.cache.subscribe({ ns: 'default', service: 'orders' }, (state) => {
      if (!(state instanceof KvError)) seen.push(state);
    });
    return seen;
  };
  const shownAfter = async (ms: number, service?: string) => {
    await cluster.run(ms);
    return summarize((await read(service)).snapshot);
  };
  return { cluster, member, world, register, expire, deregister, read, follow, shownAfter };
}

test("another cluster's instances neither outvote an expired one nor displace it from its address", async () => {
  const { cluster, member, register, expire, shownAfter } = await setup();
  const putImported = (path: string, port: number) => {
    const fields = {
      url: `http://10.0.0.1:${port}`,
      cluster: 'eu',
      registeredAt: new Date(cluster.clock.wallMs()),
    };
    const [key, value] = [utf8(`/muster/default/services/${path}@eu`), utf8(JSON.stringify(fields))];
    return cluster.wait(member.api.put({ key, value }, { internal: true }));
  };
  await register('a', 1);
  for (const path of ['orders/x', 'orders/y']) await putImported(path, 2);
  await expire('a');
  assert.equal(await shownAfter(5000), 'a?,x@eu,y@eu');
  for (const path of ['orders/z', 'stock/z']) await putImported(path, 1);
  assert.equal(await shownAfter(60_000), 'a?,x@eu,y@eu,z@eu');
});

for (const isRemote of [false, true]) {
  test(`expired instances stay without a gap until they end, ${isRemote ? 'in a gateway' : 'on a member'}`, async () => {
    const { cluster, world, register, expire, read, follow, shownAfter } = await setup({ isRemote });
    for (const [i, id] of ['a', 'b', 'c'].entries()) await register(id, i + 1);
    const seen = follow();
    await cluster.run(500);
    await expire('a', 'b', 'c');
    for (let i = 0; i < 20; i++) assert.match(await shownAfter(5), /^a\W*,b\W*,c/);
    assert.equal(await shownAfter(60_000), 'a?,b?,c?');
    assert.equal(summarize((await read()).registered), '');
    assert.equal(await shownAfter(0, '*'), 'a?,b?,c?');
    for (const { snapshot } of seen) assert.match(summarize(snapshot), /^a\W*,b\W*,c/);
    await register('a', 1);
    assert.equal(await shownAfter(500), 'a,b?,c?');
    for (const [port, left] of [
      [2, 'a,c??'],
      [3, 'a'],
    ] as const) {
      const { changedAt } = await read();
      world.dead.add(`http://10.0.0.1:${port}`);
      await cluster.run(25_000);
      const last = seen.at(-1) as KnownService;
      assert.deepEqual([summarize(last.snapshot), last.changedAt > changedAt], [left, true]);
    }
    world.probed.length = 0;
    await cluster.run(60_000);
    assert.deepEqual(world.probed, []);
  });
}

test('a service that was never asked for has its expired instances, but none that left or did not serve', async () => {
  const { cluster, world, register, expire, deregister, read, shownAfter } = await setup();
  await register('kept', 1);
  await register('left', 2);
  await register('sick', 3, { health: 'critical' });
  await register('dead', 4);
  world.dead.add('http://10.0.0.1:4');
  await deregister('left');
  await expire('kept', 'sick', 'dead');
  assert.equal(await shownAfter(500), 'kept?');
  assert.deepEqual(world.probed.sort(), ['http://10.0.0.1:1', 'http://10.0.0.1:4']);
  await withUsers(cluster, []);
  await cluster.run(11_000);
  assert.equal(await codeOf(read()), 'USER_EMPTY');
});

test('an expired instance goes when the program at its address does not confirm it', async () => {
  const { world, register, expire, shownAfter } = await setup();
  for (const [i, id] of ['a', 'b'].entries()) await register(id, i + 1);
  world.taken.add('http://10.0.0.1:2');
  await expire('a', 'b');
  assert.equal(await shownAfter(1500), 'a?');
  assert.equal(await shownAfter(60_000), 'a?');
});

test('an expired instance goes when another service has registered at its address', async () => {
  const { cluster, register, expire, shownAfter } = await setup();
  await register('a', 1);
  await register('sibling/a', 1);
  await expire('a');
  assert.equal(await shownAfter(25_000), 'a?');
  await register('billing/b', 1);
  await cluster.run(25_000);
  assert.equal(await shownAfter(0), '');
});

test('an expired instance goes at once when an instance in a lane has its address', async () => {
  const { world, register, expire, shownAfter } = await setup();
  for (const [i, id] of ['a', 'b', 'c'].entries()) await register(id, i + 1);
  await register('alice/billing/before', 1);
  await register('alice/orders/expired', 4);
  await expire('a', 'b', 'c', 'alice/orders/expired');
  assert.equal(await shownAfter(500), 'b?,c?');
  await register('alice/orders/after', 2);
  assert.equal(await shownAfter(500), 'c?');
  assert.ok(!world.probed.includes('http://10.0.0.1:4'));
});

test('host names are resolved before the first answer, are followed, and outlast the resolver and the quorum', async () => {
  const { cluster, member, world, register, read, follow } = await setup();
  const show = (known: KnownService | undefined) => known?.snapshot.hosts?.get('db.test')?.join();
  world.hosts.set('db.test', ['10.0.0.5']);
  for (const port of [1, 2]) await register(`i${port}`, 0, { url: `tcp://DB.test:${port}` });
  await register('plain', 3);
  assert.deepEqual([show(await read()), world.lookups], ['10.0.0.5', 1]);
  world.hosts.set('db.test', ['10.0.0.6']);
  await cluster.run(60_000);
  assert.equal(world.lookups, 1, 'nobody has asked');
  assert.equal(show(await read()), '10.0.0.6');
  const seen = follow();
  for (const addresses of [['10.0.0.7'], undefined, ['10.0.0.7'], [], ['10.0.0.8']]) {
    world.hosts.set('db.test', addresses);
    await cluster.run(11_000);
  }
  for (const other of cluster.members) if (other !== member) cluster.crash(other);
  await cluster.run(10_000);
  world.hosts.set('db.test', ['10.0.0.9']);
  await cluster.run(15_000);
  assert.deepEqual(seen.map(show), ['10.0.0.7', '', '10.0.0.8', '10.0.0.9']);
});

test('a slow name holds an answer back only briefly, and its subscribers get it later', async () => {
  const { cluster, world, register, read, follow } = await setup();
  world.hosts.set('db.test', ['10.0.0.5']);
  world.lookupMs = 3000;
  await register('a', 0, { url: 'tcp://db.test:1' });
  const startMs = cluster.clock.nowMs();
  assert.deepEqual((await read()).snapshot.hosts?.get('db.test'), []);
  assert.ok(cluster.clock.nowMs() - startMs < 1000);
  const seen = follow();
  await cluster.run(3000);
  assert.deepEqual(seen.at(-1)?.snapshot.hosts?.get('db.test'), ['10.0.0.5']);
});
