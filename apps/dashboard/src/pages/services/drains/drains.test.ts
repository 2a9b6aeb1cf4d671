import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance, RegistryEvent } from '@muster/contract';
import { chooseOwnDrain, groupDrains } from './drains.ts';

test("drains differ by author, reason and time, and the user's latest is chosen", () => {
  const rows = [
    ['bobs', 'bob', 100, undefined],
    ['a', 'ann', 99, undefined],
    ['b', 'ann', 98, undefined],
    ['disk', 'ann', 97, 'its disk'],
    ['earlier', 'ann', 20, undefined],
  ] as const;
  const instances = [...rows, ['forgotten']].map(
    ([id, , , reason]) => ({ service: 's', id, override: { status: 'draining', reason } }) as Instance,
  );
  const events = rows.map(([instance, user, second]): RegistryEvent => {
    const time = new Date(1000 * second).toISOString();
    return { type: 'override', revision: second, service: 's', instance, user, time, to: 'status=draining' };
  });
  const drains = groupDrains(instances, events, []);
  assert.deepEqual(
    drains.map((drain) => drain.instances.map(({ id }) => id).join()),
    ['bobs', 'a,b', 'disk', 'earlier', 'forgotten'],
  );
  assert.equal(chooseOwnDrain(drains, 'ann'), drains[1]);
  assert.equal(chooseOwnDrain(drains, 'cy'), undefined);

  const anonymous = events.map(({ user: _, ...event }) => event);
  assert.equal(chooseOwnDrain(groupDrains(instances, anonymous, []), undefined), undefined);
  const remembered = groupDrains(instances, anonymous, [{ timeMs: 98_000, revisions: [98, 99] }]);
  assert.deepEqual(chooseOwnDrain(remembered, undefined)?.instances, instances.slice(1, 3));
});
