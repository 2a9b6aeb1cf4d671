import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { experimental } from '@grpc/grpc-js';
import type { Diff, Instance, ServiceView } from '@muster/sdk';
import { type ResolverClient, ServiceResolver } from './service-resolver.ts';
import { SharedViews } from './shared-views.ts';

const instance = (id: string): Instance => ({
  service: 'orders',
  id,
  url: 'http://[::1]:8080/',
  status: 'up',
  health: 'unknown',
  weight: 1,
  tags: [],
  metadata: {},
  createRevision: 1,
  modRevision: 1,
});

/** A view whose contents the test controls. */
class ShownView {
  all: readonly Instance[] = [];
  stale: ServiceView['stale'] = false;
  called = true;
  routes = [];
  lowLevel = { readSession: () => undefined };
  refreshes = 0;
  readonly #listeners = new Map<string, (diff: Diff) => void>();

  on(event: string, listener: (diff: Diff) => void) {
    this.#listeners.set(event, listener);
    return () => this.#listeners.delete(event);
  }

  emit(event: 'change' | 'stale' | 'suspects', changed: Diff['changed'] = []) {
    this.#listeners.get(event)?.({ added: [], changed, removed: [], revision: 1 });
  }

  explain() {
    const seen = { called: this.called, why: '', inFlight: 0, latencyMs: undefined };
    return { instances: this.all.map((one) => ({ instance: one, ...seen })), last: undefined };
  }

  refresh() {
    this.refreshes++;
  }

  pick() {
    throw new Error(this.all.length > 0 ? 'all are down' : 'nobody');
  }
}

type Told = experimental.StatusOr<experimental.Endpoint[]>;

/** Starts a resolver on the view and records its updates. */
async function resolving(t: TestContext, view: ShownView, names = async () => ['billing']) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const published: Told[] = [];
  const registry = { services: { names } } as unknown as ResolverClient;
  const views = new SharedViews(async () => view as unknown as ServiceView);
  const listener: experimental.ResolverListener = (endpoints) => {
    published.push(endpoints);
    return true;
  };
  const resolver = new ServiceResolver({ registry, views }, 'orders', listener, {});
  resolver.updateResolution();
  const settled = async (ms = 1_000) => {
    await new Promise(setImmediate);
    t.mock.timers.tick(ms);
    await new Promise(setImmediate);
    return published.splice(0);
  };
  return Object.assign(settled, { resolver });
}

test('a channel that loses a connection has its view refreshed', async (t) => {
  const view = new ShownView();
  const settled = await resolving(t, view);
  await settled();
  settled.resolver.updateResolution();
  assert.equal(view.refreshes, 1);
});

/** This test uses a fake view because real suspects take more than a minute to expire. */
test('a view that is stale and empty leaves the channel with those that were there', async (t) => {
  const view = new ShownView();
  view.all = [instance('a')];
  const settled = await resolving(t, view);
  const endpoint = { addresses: [{ host: '::1', port: 8080 }], service: 'orders', id: 'a', weight: 1 };
  assert.deepEqual(await settled(), [{ ok: true, value: [endpoint] }]);

  view.stale = { since: new Date(), cause: 'away' };
  view.all = [];
  view.emit('change');
  assert.deepEqual(await settled(), []);

  view.stale = false;
  view.emit('stale');
  assert.deepEqual(
    (await settled()).map((one) => (one.ok ? one.value : one.error.details)),
    [[], [], 'nobody; there are billing'],
  );
});

test('the channel loses its instances while the permission to look them up is taken', async (t) => {
  const view = new ShownView();
  view.all = [instance('a')];
  const settled = await resolving(t, view);
  const before = await settled();

  t.mock.method(view, 'pick', () => {
    throw Object.assign(new Error('may not look up orders'), { code: 'PERMISSION_DENIED' });
  });
  view.stale = { since: new Date(), cause: 'may not look up orders' };
  view.all = [];
  view.emit('change');
  assert.deepEqual(
    (await settled()).map((told) => (told.ok ? told.value : told.error.details)),
    [[], [], 'may not look up orders; there are billing'],
  );

  view.stale = false;
  view.all = [instance('a')];
  view.emit('change');
  assert.deepEqual(await settled(), before);
});

test('the channel hears of suspects that the view does not list', async (t) => {
  const view = new ShownView();
  view.all = [instance('a')];
  const settled = await resolving(t, view);
  await settled();
  view.all = [instance('a'), instance('b')];
  view.emit('suspects');
  assert.deepEqual(
    (await settled()).map((one) => one.ok && one.value.length),
    [2],
  );
});

test('instances that come at once make few lists, of which the last has all', async (t) => {
  const view = new ShownView();
  view.all = [instance('0')];
  const settled = await resolving(t, view);
  await settled();
  for (let i = 1; i < 100; i++) {
    view.all = [...view.all, instance(`${i}`)];
    view.emit('change');
  }
  const lists = (await settled()).map((one) => (one.ok ? one.value.length : 0));
  assert.deepEqual(lists, [2, 100]);
});

test('the last instance is taken from the channel although the registry is slow to list the names', async (t) => {
  const view = new ShownView();
  view.all = [instance('a')];
  const settled = await resolving(t, view, () => new Promise(() => {}));
  await settled();
  view.all = [];
  view.emit('change');
  assert.deepEqual(await settled(0), [{ ok: true, value: [] }]);
});

test('the reason for an empty list follows the view', async (t) => {
  const view = new ShownView();
  const settled = await resolving(t, view);
  assert.match(JSON.stringify(await settled()), /nobody/);
  view.all = [{ ...instance('a'), status: 'down' }];
  view.called = false;
  view.emit('change');
  assert.match(JSON.stringify(await settled()), /all are down/);
});

test('a drain does not wait for the rest after a slow update', async (t) => {
  const view = new ShownView();
  const [a, b] = [instance('a'), instance('b')];
  view.all = [a];
  const settled = await resolving(t, view);
  await settled();
  let nowMs = 0;
  t.mock.method(performance, 'now', () => (nowMs += 100));
  view.all = [a, b];
  view.emit('change');
  view.all = [b];
  view.emit('change', [{ before: a, after: { ...a, status: 'draining' } }]);
  const lists = (await settled(1)).map((one) => (one.ok ? one.value.length : 0));
  assert.deepEqual(lists, [2, 1]);
});

test('a registry that refuses is asked again, and nothing is said to a channel that has gone', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let asked = 0;
  const views = new SharedViews(async () => {
    asked++;
    throw new Error('wrong password');
  });
  const registry = { status: () => ({ state: 'idle' }) } as unknown as ResolverClient;
  const published: string[] = [];
  const listener: experimental.ResolverListener = (endpoints) => {
    published.push(endpoints.ok ? '' : endpoints.error.details);
    return true;
  };
  const resolver = new ServiceResolver({ registry, views }, 'orders', listener, {});
  resolver.updateResolution();
  await new Promise(setImmediate);
  assert.deepEqual([asked, published], [1, ['wrong password']]);
  t.mock.timers.tick(10_000);
  await new Promise(setImmediate);
  assert.deepEqual([asked, published.length], [2, 2]);
  resolver.destroy();
  t.mock.timers.tick(60_000);
  await new Promise(setImmediate);
  assert.deepEqual([asked, published.length], [2, 2]);
});
