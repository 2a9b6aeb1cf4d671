/** A caller starts while the registry is down. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import { dirname, join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { stressTest } from '../../../support/stress.ts';
import { until } from '../../../support/until.ts';
import { count, keysOf, portOf, rig, vanish } from './rig.ts';

const ORDERS = 'http://orders.muster/';

const AT_ONCE = { now: true, force: true, wait: 'offer' } as const;

const setRate = (muster: Client, text: string) =>
  send(muster, configs.set({ name: 'rate' }, { text }, AT_ONCE));

/** Registers `a` and `b`, and lets an earlier run of the caller save them. */
async function saved(t: TestContext) {
  const world = await rig(t);
  const register = async (id: string) => {
    const server = await world.listen((_, response) => response.end(id));
    await world.rest('PUT', id, { url: `http://127.0.0.1:${portOf(server)}`, tags: [id] });
  };
  for (const id of ['a', 'b']) await register(id);
  const cacheFile = join(temporaryDirectory('cache'), 'new folder', 'muster.json');
  const earlier = world.client({ cacheFile });
  await earlier.fetch(ORDERS);
  await earlier.services.discover('orders', { tag: ['b'] });
  await earlier.close();
  return { ...world, register, cacheFile };
}

describe('with a cacheFile', { concurrency: 4 }, () => {
  for (const signal of ['SIGKILL', 'SIGSTOP'] as const) {
    test(`calls succeed although the only member has had ${signal}`, async (t) => {
      const { member, client, cacheFile, warnings } = await saved(t);
      assert.deepEqual(readdirSync(dirname(cacheFile)), ['muster.json']);
      assert.equal(statSync(cacheFile).mode & 0o777, 0o600);
      member.process?.kill(signal);
      const muster = client({ cacheFile });
      assert.deepEqual(keysOf(await count(200, () => muster.fetch(ORDERS), 10)), ['a', 'b']);
      const view = await muster.services.discover('orders', { tag: ['b'] });
      assert.deepEqual(await count(10, () => view.fetch('/')), { b: 10 });
      assert.match(view.stale ? view.stale.cause : '', /saved in .*muster.json/);
      assert.ok(warnings.some((line) => /the instances saved at .* are used/.test(line)));
      const elsewhere = client({ cacheFile, namespace: 'staging' });
      await assert.rejects(elsewhere.services.discover('orders', { signal: AbortSignal.timeout(1000) }), {
        code: 'ABORTED',
      });
      member.process?.kill('SIGCONT');
    });
  }

  test('the registry takes over when it is back, with what has changed meanwhile', async (t) => {
    const { member, client, cacheFile, rest, register } = await saved(t);
    for (const id of ['a', 'b']) await rest('DELETE', id);
    await register('c');
    await member.stop();
    const view = await client({ cacheFile }).services.discover('orders');
    const diff = new Promise((resolve) =>
      view.on('change', ({ added, removed }) =>
        resolve([added.map(({ id }) => id), removed.map(({ reason }) => reason)]),
      ),
    );
    await member.start();
    assert.deepEqual(await diff, [['c'], ['deregistered', 'deregistered']]);
    assert.equal(view.stale, false);
    assert.deepEqual(await count(50, () => view.fetch('/')), { c: 50 });
    await until(() => readFileSync(cacheFile, 'utf8').includes('"id":"c"'));
  });

  stressTest(
    'the saved instances outlast a registry that comes back empty, and another restart',
    async (t) => {
      const { member, client, cacheFile, startEmpty } = await saved(t);
      await member.stop();
      const first = client({ cacheFile });
      const view = await first.services.discover('orders');
      await startEmpty();
      await until(
        () => view.explain().instances.filter(({ why }) => /kept as a suspect/.test(why)).length === 2,
      );
      await first.close();
      await member.stop();
      const second = client({ cacheFile });
      assert.deepEqual(keysOf(await count(200, () => second.fetch(ORDERS), 10)), ['a', 'b']);
    },
  );

  stressTest(
    'a caller that starts after the registry has come back empty calls the saved instances',
    async (t) => {
      const { member, client, cacheFile, startEmpty } = await saved(t);
      await member.stop();
      await startEmpty();
      const muster = client({ cacheFile });
      assert.deepEqual(keysOf(await count(200, () => muster.fetch(ORDERS), 10)), ['a', 'b']);
    },
  );

  stressTest('saved instances that have expired meanwhile get no calls without a confirmation', async (t) => {
    const { member, client, cacheFile } = await saved(t);
    await client().kv.delete('/muster/default/services/orders/a');
    await client().kv.delete('/muster/default/services/orders/b');
    await member.stop();
    const view = await client({ cacheFile }).services.discover('orders');
    await member.start();
    await until(() => view.stale === false);
    await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
  });

  test('a saved instance that had expired must confirm again, also while the registry is down', async (t) => {
    const { member, client, instance, listen, relayed, cut } = await rig(t);
    const [dead] = await Promise.all(['a', 'b'].map((id) => instance(id, { by: relayed, ttl: '2s' })));
    const cacheFile = join(temporaryDirectory('cache'), 'muster.json');
    const earlier = client({ cacheFile });
    await earlier.fetch(ORDERS);
    cut();
    await until(() => readFileSync(cacheFile, 'utf8').match(/"trusted"/g)?.length === 2);
    await earlier.close();

    await member.stop('SIGKILL');
    await vanish(dead?.server as Server);
    await listen((_, response) => response.end('a stranger'), dead?.port);
    const muster = client({ cacheFile });
    assert.deepEqual(await count(50, () => muster.fetch(ORDERS), 5), { b: 50 });
  });

  stressTest(
    'a configuration outlasts a registry that is down or comes back empty, but not its deletion',
    async (t) => {
      const { member, client, cacheFile, startEmpty, warnings } = await saved(t);
      const schema = z.number().default(0);
      const start = async () => {
        const muster = client({ cacheFile });
        return { muster, config: await muster.config('rate', schema) };
      };
      const first = await start();
      await first.muster.config('unset', schema);
      await setRate(first.muster, '1');
      await until(() => first.config.value === 1);
      await setRate(first.muster, '"invalid"');
      await until(() => first.config.invalid ?? false);
      await first.muster.close();
      const second = await start();
      assert.equal(second.config.value, 1);
      await second.muster.close();

      await member.stop();
      const third = await start();
      assert.deepEqual([third.config.value, (await third.muster.config('unset', schema)).value], [1, 0]);
      assert.ok(warnings.some((line) => /config\/rate yet, so the value saved at .* is used/.test(line)));
      await startEmpty();
      assert.match((await until(() => third.config.invalid ?? false)).message, /restored or wiped/);
      assert.equal(third.config.value, 1);
      await third.muster.close();

      const { muster, config } = await start();
      await until(() => config.invalid ?? false);
      assert.equal(config.value, 1);
      await setRate(muster, '2');
      await until(() => config.value === 2 && !config.invalid);
      await send(muster, configs.delete({ name: 'rate' }, AT_ONCE));
      await until(() => config.value === 0);
    },
  );

  test('what was saved from another cluster is not used', async (t) => {
    const { cacheFile, client: own } = await saved(t);
    const earlier = own({ cacheFile });
    await send(earlier, configs.set({ name: 'rate' }, { text: '1' }));
    await earlier.config('rate', z.number());
    await earlier.close();
    const { client } = await rig(t);
    const config = await client({ cacheFile }).config('rate', z.number().default(0));
    await until(() => config.value === 0);
    const view = await client({ cacheFile }).services.discover('orders');
    // On a slow machine the view starts from the file.
    await until(() => !view.stale);
    await assert.rejects(view.fetch('/'), { code: 'NO_INSTANCE' });
  });

  stressTest('programs that start together all get their services into the file', async (t) => {
    const { client, cacheFile, instance } = await saved(t);
    const names = ['w', 'x', 'y', 'z'];
    for (const name of names) await instance(name, { name });
    await Promise.all(names.map((name) => client({ cacheFile }).services.discover(name)));
    await until(() => names.every((name) => readFileSync(cacheFile, 'utf8').includes(`"service":"${name}"`)));
  });

  stressTest('programs that share the file keep the services of each other', async (t) => {
    const { member, client, cacheFile, instance } = await saved(t);
    await instance('x', { name: 'billing' });
    const other = client({ cacheFile });
    await other.fetch('http://billing.muster/');
    await other.close();
    await member.stop();
    for (const name of ['orders', 'billing'])
      assert.ok((await client({ cacheFile }).fetch(`http://${name}.muster/`)).ok);
  });

  test('damage causes a warning, and the file is replaced', async (t) => {
    const { client, cacheFile, warnings } = await saved(t);
    const sound = readFileSync(cacheFile, 'utf8');
    for (const text of ['', 'null', sound.slice(0, 100), sound.replaceAll('"weight":1', '"weight":"1"')]) {
      writeFileSync(cacheFile, text);
      const muster = client({ cacheFile });
      assert.ok((await muster.fetch(ORDERS)).ok);
      await muster.close();
      assert.match(warnings.splice(0).join(), /the cacheFile .* is damaged or unreadable/);
      assert.match(readFileSync(cacheFile, 'utf8'), /"weight":1/);
    }
  });

  test('a path that cannot be written causes a warning, and no failure', async (t) => {
    const { client, cacheFile, warnings } = await saved(t);
    const muster = client({ cacheFile: join(cacheFile, 'below a file') });
    assert.ok((await muster.fetch(ORDERS)).ok);
    await muster.close();
    assert.match(warnings.join(), /cannot be written/);
    assert.ok(existsSync(cacheFile));
    assert.throws(() => connect({ cacheFile: true as never }), {
      message: /cacheFile: expected the path of a file/,
    });
  });
});
