import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KnownInstance } from './instance.ts';
import { explainExclusion } from './serving.ts';

test('an instance is left out if its url is none', () => {
  const instance = { status: 'up', weight: 1, url: 'http://' } as KnownInstance;
  assert.equal(explainExclusion(instance), 'http:// is not a valid url');
});
