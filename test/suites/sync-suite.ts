/** What `musterd sync cluster` does between any two registries. Each test has a namespace of its own. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { deregisterInstance, getSyncStatus, listEvents, overrideInstance, send } from '@muster/sdk/admin';
import { slowCaller } from '../support/slow-caller.ts';
import {
  awaitIds,
  awaitState,
  declare,
  listIds,
  listInstances,
  QUIET,
  runSync,
  startSync,
} from '../support/sync.ts';
import { until } from '../support/until.ts';

type Registries = () => { readonly eu: readonly string[]; readonly us: readonly string[] };

export function syncSuite(getRegistries: Registries): void {
  const prepare = (t: TestContext, namespace: string, ...flags: string[]) => {
    const urls = getRegistries();
    const open = (endpoints: readonly string[]) => connect({ endpoints, namespace, ...QUIET });
    const [eu, us] = [open(urls.eu), open(urls.us)];
    t.after(() => Promise.all([eu.close(), us.close()]));
    const start = () => {
      const child = startSync(urls.us, [
        'cluster',
        `--from=${urls.eu}`,
        '--name=eu',
        `--namespace=${namespace}`,
        ...flags,
      ]);
      t.after(() => child.stop('SIGKILL'));
      return child;
    };
    return {
      eu,
      us,
      urls,
      start,
      run: (...args: string[]) => runSync(urls.us, [...args, `--namespace=${namespace}`]),
    };
  };

  test("it copies changes, keeps an operator's override, and touches nothing else", async (t) => {
    const { eu, us, start } = prepare(t, 'copies');
    const fields = { version: '2.1', zone: 'eu-1', weight: 3, tags: ['blue'], metadata: { team: 'x' } };
    const long = 'x'.repeat(127);
    await declare(eu, 'orders', 'a', fields);
    await declare(eu, 'orders', 'taken');
    for (const last of '12') await declare(eu, 'long', long + last);
    await eu.kv.put('/muster/copies/services/orders/garbage', 'no JSON');
    await eu.kv.put('/muster/copies/services/orders/wild', { url: 'http://0.0.0.0:1' });
    await eu.kv.put('/muster/copies/services/orders/b@asia', {
      url: 'http://127.0.0.1:1',
      origin: 'asia',
      cluster: 'asia',
    });
    for (const id of ['a', 'taken@eu', 'lookalike@eu']) await declare(us, 'orders', id, { version: 'own' });
    const own = await listInstances(us, 'orders');
    const first = start();
    await awaitState(us, 'synced');
    const [copy, ...others] = await listInstances(us, 'orders', 'eu');
    assert.deepEqual([copy, others], [{ ...copy, ...fields, id: 'a@eu', origin: 'eu', cluster: 'eu' }, []]);
    assert.equal((await listIds(us, 'long')).length, 2);

    const name = { service: 'orders', id: 'a@eu' };
    await send(us, overrideInstance(name, { status: 'draining', reason: 'too far' }));
    for (const id of ['a', 'taken']) await send(eu, deregisterInstance({ ...name, id }));
    await awaitIds(
      us,
      'orders',
      own.map(({ id }) => id),
    );
    await eu.kv.put('/muster/copies/services/orders/garbage', 'still none');
    await declare(eu, 'orders', 'a', { version: '2.2' });
    const back = await until(async () => (await listInstances(us, 'orders', 'eu'))[0] ?? false);
    assert.deepEqual([back.version, back.status, back.override?.reason], ['2.2', 'draining', 'too far']);
    const { body: cleared } = await send(us, overrideInstance(name, { status: null }));
    assert.equal(await first.stop(), 'exit code 0');
    assert.deepEqual(first.output.match(/[\w@]+(?= is skipped)/g)?.sort(), ['garbage', 'taken@eu', 'wild']);

    await awaitState(us, 'stopped');
    start();
    await awaitState(us, 'synced');
    assert.deepEqual(
      await listInstances(us, 'orders', 'eu'),
      [cleared],
      'a new importer writes only differences',
    );
    assert.deepEqual(await listInstances(us, 'orders', 'local'), own);
  });

  test('a source that comes back empty removes nothing, until a command does', async (t) => {
    const { eu, us, urls, start, run } = prepare(t, 'empty');
    const readMetric = async () =>
      Number(
        /since_seconds\{ns="empty",origin="eu"\} (.+)/.exec(
          await (await fetch(`${urls.us[0]}/metrics`)).text(),
        )?.[1],
      );
    await declare(eu, 'orders', 'a');
    await declare(us, 'orders', 'own');
    const first = start();
    await awaitState(us, 'synced');
    await until(async () => (await readMetric()) === 0);
    assert.match(await run('remove', 'eu'), /^exit code 1: .*stop its importers first/);
    await first.stop();
    await send(eu, deregisterInstance({ service: 'orders', id: 'a' }));
    const second = start();
    const { since } = await awaitState(us, 'empty');
    assert.deepEqual(await listIds(us, 'orders'), ['a@eu', 'own']);
    await until(async () => (await readMetric()) === Date.parse(since) / 1000);
    assert.equal(
      await run('status'),
      `exit code 1: eu: empty since ${since}: the source has come back without instances`,
    );
    await until(async () => {
      const { events } = (await send(us, listEvents({ type: ['sync'] }))).body;
      assert.match(
        events.map(({ origin, to }) => `${origin} ${to}`).join(),
        /^eu empty,eu stopped,.*eu synced/,
      );
    });

    assert.equal(await run('remove', 'eu'), 'exit code 0: Removed the instances of eu: 1');
    await awaitState(us, 'synced');
    await declare(eu, 'orders', 'b');
    await awaitIds(us, 'orders', ['b@eu', 'own']);
    await second.stop();
    await awaitState(us, 'stopped');
    await run('remove', 'eu');
    assert.deepEqual(await listIds(us, 'orders'), ['own']);
    await until(async () => (await send(us, getSyncStatus())).body.origins.length === 0);
  });

  test('--service chooses services, and --via gives them another address', async (t) => {
    const { eu, us, start } = prepare(t, 'via', '--service=orders', '--via=https://{service}.localhost:8443');
    for (const scheme of ['grpc', 'http', 'redis'])
      await declare(eu, 'orders', scheme, { url: `${scheme}://127.0.0.1:1` });
    await declare(eu, 'private', 'a');
    start();
    await awaitState(us, 'synced');
    const urls = (await listInstances(us, 'orders')).map(({ url }) => url);
    assert.deepEqual(urls, ['grpcs://orders.localhost:8443', 'https://orders.localhost:8443']);
    assert.deepEqual(await us.services.names(), ['orders']);
  });

  test('a drain waits for the callers in the importing cluster, or says that it cannot know', async (t) => {
    const { eu, us, urls, start } = prepare(t, 'default');
    const ask = async (service: string, wait = '1s') =>
      (await send<ObserverList>(eu, { path: `/v1/services/${service}/observers`, query: { wait } })).body;
    const drain = (service: string) =>
      send(eu, overrideInstance({ service, id: 'a' }, { status: 'draining' }));
    for (const service of ['slow', 'quick', 'streamed']) await declare(eu, service, 'a');
    const importer = start();
    await awaitState(us, 'synced');
    const caller = await slowCaller(urls.us[0] as string, 'slow', 'far away');
    t.after(caller.close);
    await until(async () => {
      const { body } = await send<ObserverList>(us, { path: '/v1/services/slow/observers' });
      return body.allSeen && body.seen === 1;
    });
    await using view = await us.services.discover('quick');
    await drain('slow');
    await drain('quick');
    await until(async () => (await ask('quick')).allSeen);
    assert.equal(view.all[0]?.status, 'draining');
    assert.partialDeepStrictEqual(await ask('slow'), { allSeen: false, waiting: 1 });
    await caller.acknowledge();
    await until(async () => (await ask('slow')).allSeen);

    const stream = await fetch(`${urls.us[0]}/v1/watch?service=streamed&calls=true`);
    await drain('streamed');
    const { unknown, linger } = await ask('streamed', '50s');
    assert.match(`${unknown} ${linger}`, /importing cluster \w+ that have acknowledged nothing 3$/);
    await stream.body?.cancel();

    await importer.stop();
    await until(async () =>
      assert.match(`${(await ask('quick')).unknown}`, /whose importer is not connected/),
    );
    start();
    await until(async () => (await ask('quick')).allSeen);
  });
}
