import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegistryEvent } from '@muster/contract';
import { describeChange } from './status.ts';

test("a change's author is not named as the one who stopped it", () => {
  const tell = (event: Partial<RegistryEvent>) =>
    describeChange({ config: 'shop', time: 'noon', user: 'ann', ...event } as RegistryEvent);

  assert.equal(tell({ state: 'promoted', to: 'version 2' }), 'Configuration shop at noon: version 2 by ann');
  assert.equal(
    tell({ state: 'rolled-back', to: 'version 3, rolled-back', reason: 'calls fail' }),
    'Configuration shop at noon: version 3, rolled-back (calls fail), written by ann',
  );
});
