import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceEvent } from '@muster/contract';
import { instance, setup } from '../../../packages/sdk/test/view-harness.ts';
import { stressTimeLimit } from '../../support/stress.ts';

for (const [what, serviceOf, together] of [
  ['many services at once', (i: number) => `s${i}`, true],
  ['one large service at once', () => 'orders', true],
  ['one large service, an instance at a time', () => 'orders', false],
] as const) {
  test(`the expiry of ${what} costs a view about as much as their arrival`, () => {
    const { view, begin, event } = setup();
    begin([]);
    const all = Array.from({ length: together && serviceOf(0) === 'orders' ? 100_000 : 10_000 }, (_, i) => ({
      ...instance(`${i}`, 1),
      service: serviceOf(i),
    }));
    const cost = (events: ServiceEvent[]) => {
      const before = process.cpuUsage();
      for (const batch of together ? [events] : events.map((one) => [one])) event(() => batch);
      return process.cpuUsage(before).user / 1000;
    };
    const arrival = cost(all.map((instance) => ({ type: 'put', instance })));
    const expiry = cost(all.map(({ service, id }) => ({ type: 'delete', service, id, modRevision: 1e6 })));
    assert.equal(view.all.length, 0);
    stressTimeLimit(expiry, 5 * arrival + 100);
  });
}
