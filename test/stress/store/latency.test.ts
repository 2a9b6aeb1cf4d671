/** How long users wait for what they do most often. */
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { startMuster as startTestKit } from '../../../apps/musterd/src/test-kit/index.ts';
import { skip, startGateways } from '../../interop/sdk/gateways.ts';
import { assertMedianBelow } from '../../support/medians.ts';
import { startMuster } from '../../support/muster.ts';

for (const [name, start, options] of [
  ['members of Muster', startMuster, {}],
  ['gateways before etcd', startGateways, { skip }],
] as const) {
  test(`on ${name}, a registration is seen by a watcher within 100 ms at the median`, options, async (t) => {
    const cluster = await start(3);
    t.after(() => cluster.close());
    await using muster = connect({ endpoints: cluster.endpoints });
    const view = await muster.services.discover('fast');
    await assertMedianBelow(100, 21, async (i) => {
      const id = `f${i}`;
      const seen = Promise.withResolvers<number>();
      const off = view.on('change', ({ added }) => {
        if (added.some((instance) => instance.id === id)) seen.resolve(performance.now());
      });
      const startedAt = performance.now();
      await using _ = await muster.services.register({ name: 'fast', id, url: 'http://f/' });
      return (await seen.promise.finally(off)) - startedAt;
    });
  });
}

test('the test kit starts again and again within 300 ms', async () => {
  await assertMedianBelow(300, 50, async () => {
    const startedAt = performance.now();
    await using _ = await startTestKit();
    return performance.now() - startedAt;
  });
});
