/** `ctl config` beside three instances that read with a schema. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { createCommands, listPageSizes, startReaders } from '../../../support/config-commands.ts';
import { startMuster } from '../../../support/muster.ts';
import { until } from '../../../support/until.ts';

const CALL_PAUSE_MS = 10;

/** Calls `orders` until the test ends. */
function keepCalling(t: TestContext, endpoints: readonly string[]): void {
  const muster = connect({ endpoints: [...endpoints], logger: { info() {}, warn() {} } });
  let isEnded = false;
  const call = async () => {
    const { body } = await muster.dispatcher.request({
      origin: 'http://orders.muster',
      path: '/',
      method: 'GET',
    });
    await body.dump();
  };
  const calling = (async () => {
    while (!isEnded) await Promise.allSettled([call(), sleep(CALL_PAUSE_MS)]);
    await muster.close();
  })();
  t.after(() => {
    isEnded = true;
    return calling;
  });
}

test('ctl config with readers', async (t) => {
  const muster = await startMuster(1);
  t.after(() => muster.close());
  const ctl = createCommands(muster.endpoints);
  await ctl.config('set', 'checkout', '{"pageSize":10,"newCheckout":true}');
  const readers = await startReaders(t, muster.endpoints, { name: 'orders', config: 'checkout' });
  const assertAllHave = (size: number) =>
    until(() =>
      assert.deepEqual(
        readers.map((reader) => listPageSizes(reader).at(-1)),
        [size, size, size],
      ),
    );

  await t.test('a misspelt field shows as one that is gone, and one that no reader kept', async () => {
    const { stdout, stderr } = await ctl.succeed([
      'set',
      'checkout',
      '{"pageSize":20,"newChekout":true}',
      '--steps=30,60',
      '--every=1s',
    ]);

    assert.equal(stdout, 'checkout is at version 2\n');
    assert.match(stderr, /are gone from checkout in namespace default: newCheckout$/m);
    assert.match(stderr, /no reader has kept these new fields: newChekout$/m);
    assert.match(stderr, /^Trial, step 2 of 2, .*orders-\d of orders/m);
    assert.match(stderr, /^The change was on trial at 1 of 3 instances, .* no call has tried the value$/m);
    assert.match(stderr, /confirmed by 3 readers/);
    await assertAllHave(20);
  });

  await t.test('status says who has a version, and service status names the change', async () => {
    const rows = (await ctl.config('status', 'checkout', '2')).split('\n').slice(1, -1);
    assert.deepEqual(
      rows.sort(),
      [1, 2, 3].map((n) => `orders-${n}, orders, default, 2, taken, `),
    );
    assert.deepEqual((await ctl.json('status', 'checkout', '1')).readers, []);

    await until(async () =>
      assert.match((await ctl.run(['service', 'status'])).stdout, /^orders, .*checkout.*version 2/m),
    );
    assert.match((await ctl.run(['service', 'status', 'orders'])).stderr, /checkout.*version 2/);
  });

  await t.test(
    'a value of the wrong type ends with 6, names the instance and the field, and changes nothing',
    async () => {
      const stderr = await ctl.fail(6, ['set', 'checkout', '{"pageSize":"many"}']);

      assert.match(stderr, /version 3 of checkout in namespace default was refused/);
      assert.match(stderr, /instance orders-\d of orders refuses it: .*pageSize/);
      assert.deepEqual(readers.map(listPageSizes), Array(3).fill([10, 20]));
    },
  );

  await t.test(
    'a rollback passes over the refused version, and returns when the readers have its value',
    async () => {
      await ctl.config('set', 'checkout', '{"pageSize":-1}', '--now');

      const { version, restores, rollout } = await ctl.json('rollback', 'checkout');
      assert.deepEqual([version, restores, rollout.readers.taken], [5, 2, 3]);
      await assertAllHave(20);
    },
  );

  await t.test('a change that demands calls says how many it got', async (t) => {
    keepCalling(t, muster.endpoints);
    const { stderr } = await ctl.succeed([
      'set',
      'checkout',
      '{"pageSize":20,"newCheckout":false}',
      '--every=1s',
      '--min-calls=20',
    ]);

    const [evidence = '', calls] =
      /tried by 1 of 3 instances, with (\d+) calls and no errors/.exec(stderr) ?? [];
    const { rollout } = await ctl.json('status', 'checkout');
    assert.ok(Number(calls) >= 20, stderr);
    assert.deepEqual([rollout.evidence, rollout.services[0].calls], [evidence, Number(calls)]);
    assert.ok((await ctl.succeed(['status', 'checkout'])).stderr.includes(evidence));
  });

  await t.test('a value that fails calls is rolled back from the one instance that tried it', async (t) => {
    keepCalling(t, muster.endpoints);
    const stderr = await ctl.fail(6, ['set', 'checkout', '{"pageSize":-2}', '--every=2m']);

    assert.match(stderr, /version 7 of checkout in namespace default was rolled back: .*orders-\d/);
    await assertAllHave(20);
    assert.equal(readers.filter((reader) => listPageSizes(reader).includes(-2)).length, 1);
  });
});
