/** Valid values that do harm, with real members, instances and callers. `test/stress/configs/harm.test.ts` has the slower cases. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { EventList } from '@muster/contract';
import { listPageSizes } from '../../support/config-commands.ts';
import { createTrials, PAGE_SIZES } from '../../support/config-trials.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

describe('the trial of a configuration', () => {
  let muster: MusterCluster;
  before(async () => {
    muster = await startMuster(3);
  });
  after(() => muster?.close());

  test('one of three instances takes a value that fails calls, and a repair of that value is promoted', async (t) => {
    const trials = createTrials(t, muster.endpoints);
    const { children, counts } = await trials.start({ service: 'orders', count: 3 });

    const reason = await trials.expectRollback('orders', PAGE_SIZES.fails);
    assert.match(
      reason,
      /calls to orders-\d fail more often: POST \/items (from program harm\.test\.ts )?got 500 .* to the other instances/,
    );
    assert.ok(counts.failed > 0);
    assert.equal(children.filter((child) => listPageSizes(child).includes(PAGE_SIZES.fails)).length, 1);

    await trials.set('orders', PAGE_SIZES.fails, '--now');
    const failed = counts.failed;
    await until(() => counts.failed > failed + 100);
    await trials.set('orders', 20, '--every=3s');
    await until(() =>
      assert.deepEqual(
        children.map((child) => listPageSizes(child).at(-1)),
        [20, 20, 20],
      ),
    );
  });

  stressTest(
    'the only instance is compared with its past, also when the same value is set again',
    async (t) => {
      const trials = createTrials(t, muster.endpoints);
      await trials.start({ service: 'solo', count: 1 });

      for (const _ of [1, 2])
        assert.match(await trials.expectRollback('solo', PAGE_SIZES.fails), /calls to solo-1 fail/);
      await trials.set('solo', 20, '--every=3s');
    },
  );

  stressTest('a shared value is rolled back if it harms one of two services', async (t) => {
    const trials = createTrials(t, muster.endpoints);
    const robust = await trials.start({ service: 'robust', count: 2, config: 'shared' });
    await trials.start({ service: 'frail', count: 2, config: 'shared' });

    assert.match(
      await trials.expectRollback('shared', PAGE_SIZES.fails),
      /calls to frail-\d fail more often/,
    );
    assert.equal(robust.counts.failed, 0);
    assert.match((await trials.run(['service', 'status', 'robust'])).stderr, /shared .*rolled-back/);
    await until(() =>
      assert.deepEqual(
        robust.children.map((child) => listPageSizes(child).at(-1)),
        [10, 10],
      ),
    );

    await trials.set('shared', 20, '--now');
    const response = await fetch(`${muster.endpoints[0]}/v1/events?service=frail&limit=1&type=config`);
    const [event] = ((await response.json()) as EventList).events;
    assert.deepEqual(
      [event?.config, event?.state, event?.services?.sort()],
      ['shared', 'promoted', ['frail', 'robust']],
    );
  });

  stressTest('the metrics count readers that refuse a value, and changes by their outcome', async (t) => {
    const alone = await startMuster(1);
    t.after(() => alone.close());
    const trials = createTrials(t, alone.endpoints);
    await trials.start({ service: 'orders', count: 1, perSecond: 0 });

    const setText = (...flags: string[]) =>
      trials.run(['config', 'set', 'orders', '{"pageSize":"ten"}', ...flags]);
    assert.deepEqual([(await setText()).status, (await setText('--force')).status], [6, 1]);
    const metrics = await (await fetch(`${alone.endpoints[0]}/metrics`)).text();
    assert.deepEqual(metrics.match(/^muster_config_.* [1-9]\d*$/gm), [
      'muster_config_readers{state="refused"} 1',
      'muster_config_changes_total{outcome="promoted"} 2',
      'muster_config_changes_total{outcome="refused"} 1',
    ]);
  });

  test('without calls, health and crashes decide', async (t) => {
    const trials = createTrials(t, muster.endpoints);
    await trials.start({ service: 'idle', count: 2, perSecond: 0 });

    await trials.set('idle', 20, '--every=1s');
    assert.match(await trials.expectRollback('idle', PAGE_SIZES.crashes), /idle-\d/);
    assert.match(await trials.expectRollback('idle', PAGE_SIZES.sickens), /idle-\d has become critical/);
  });
});
