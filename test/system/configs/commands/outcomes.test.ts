/** A change succeeds only if it has reached the user's goal, in the commands, in the SDK and in REST alike. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type TestContext, test } from 'node:test';
import type { ConfigRollout } from '@muster/contract';
import { type Client, connect, type MusterError } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { createCommands } from '../../../support/config-commands.ts';
import { startMuster } from '../../../support/muster.ts';
import { until } from '../../../support/until.ts';

const SILENT = { info() {}, warn() {} };

test('the outcome of a change', { concurrency: true }, async (t) => {
  const muster = await startMuster(1);
  t.after(() => muster.close());
  const ctl = createCommands(muster.endpoints);

  const open = (t: TestContext, namespace = 'default'): Client => {
    const client = connect({ endpoints: [...muster.endpoints], namespace, logger: SILENT });
    t.after(() => client.close());
    return client;
  };
  const operator = open(t);
  const set = (
    name: string,
    value: object,
    options: Parameters<typeof configs.set>[2] = {},
    ns = 'default',
  ) => send(operator, configs.set({ name, ns }, { text: JSON.stringify(value) }, options));
  const awaitReaders = (name: string, count: number) =>
    until(async () => (await send(operator, configs.readers({ name }))).body.counts.taken === count);

  const hidden = t.test('a kill switch fails and names the layer that hides it', async (t) => {
    for (const ns of ['default', 'prod']) await set('flags', { checkout: true }, {}, ns);
    const flags = await open(t, 'prod').config<{ checkout: boolean }>('flags');
    await awaitReaders('flags', 1);

    const words = /does not reach 1 reader, because flags in namespace prod overrides checkout/;
    assert.match(await ctl.fail(1, ['set', 'flags', '{"checkout":false}', '--now']), words);
    assert.match(await ctl.fail(1, ['set', 'flags', '{"checkout":false}', '--now']), words);
    await assert.rejects(set('flags', { checkout: false }, { now: true }), {
      code: 'CONFIG_UNCONFIRMED',
      message: words,
    });

    const url = `${muster.endpoints[0]}/v1/configs/flags?now=true`;
    const response = await fetch(url, { method: 'PUT', body: Buffer.from('{"checkout":0}') });
    assert.equal(response.status, 409);
    assert.match(await response.text(), words);

    const { stderr } = await ctl.succeed(['set', 'flags', '{"checkout":null}']);
    assert.match(stderr, words);
    assert.doesNotMatch(stderr, /confirmed by/);
    assert.equal(flags.value.checkout, true);
  });

  const sdk = t.test("the SDK's calls wait for the verdict", async (t) => {
    await set('shop', { db: 'good' });
    const shop = await open(t).config<{ db: string }>('shop');
    await awaitReaders('shop', 1);
    shop.on('change', ({ value }) => assert.notEqual(value.db, 'typo'));

    await assert.rejects(set('shop', { db: 'typo' }), ({ code, problem }: MusterError) => {
      const { state, done } = (problem as { rollout: ConfigRollout }).rollout;
      assert.deepEqual([code, state, done], ['CONFIG_REFUSED', 'rolled-back', true]);
      return true;
    });
    const { status, body } = await set('shop', { db: 'better' }, { every: '1s' });
    assert.deepEqual([status, body.state, body.done, shop.value.db], [200, 'promoted', true, 'better']);

    const slow = configs.set({ name: 'shop' }, { text: '{"db":"slow"}' }, { every: '1h' });
    await assert.rejects(send(operator, slow, { timeout: '1s' }), { code: 'DEADLINE' });
    await assert.rejects(set('shop', { db: 'slower' }, { every: '1h', wait: '1s' }), {
      code: 'CONFIG_UNCONFIRMED',
    });
    assert.equal((await send(operator, configs.rollback({ name: 'shop' }))).body.state, 'rolled-back');
    assert.equal(shop.value.db, 'better');
  });

  const demand = t.test('a demand for calls needs readers and a trial', async () => {
    assert.match(
      await ctl.fail(6, ['set', 'unread', '1', '--min-calls=5']),
      /was held back.*demands 5 calls/,
    );
    assert.match(
      await ctl.fail(128, ['set', 'unread', '1', '--min-calls=5', '--now']),
      /--now skips the trial/,
    );
  });

  const drained = t.test(
    'a value that fails calls is not promoted because its instance was drained',
    async (t) => {
      await set('items', { status: 200 });
      const takers: string[] = [];
      for (const id of ['a', 'b', 'c']) {
        const client = open(t);
        const config = await client.config<{ status: number }>('items');
        // The first instance on trial drains, and shows no fault in the calls that are still on their way.
        const findStatus = () => (id === takers[0] ? 200 : config.value.status);
        const server = createServer((_, response) => response.writeHead(findStatus()).end('data'));
        await once(server.listen(0, '127.0.0.1'), 'listening');
        t.after(() => server.close().closeAllConnections());

        const registration = await client.services.register({ name: 'items', id, server, shutdown: false });
        config.on('change', ({ value }) => {
          if (value.status === 500 && takers.push(id) === 1) void registration.drain();
        });
      }
      await awaitReaders('items', 3);

      const caller = open(t);
      const call = async () => (await caller.fetch('http://items.muster/')).text();
      await call();
      const calling = setInterval(() => void call().catch(() => {}), 50);
      t.after(() => clearInterval(calling));

      await assert.rejects(set('items', { status: 500 }), {
        code: 'CONFIG_REFUSED',
        message: /rolled back: items/,
      });
      assert.equal(takers.length, 2);
    },
  );

  await Promise.all([hidden, sdk, demand, drained]);
});
