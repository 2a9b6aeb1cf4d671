import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from './instance.ts';
import { explainExclusion } from './serving.ts';

test('an instance is left out if its url is none', () => {
  const instance = { status: 'up', weight: 1, url: 'http://' } as Instance;
  assert.equal(explainExclusion(instance), 'http:// is not a valid url');
});
