import assert from 'node:assert/strict';
import { test } from 'node:test';
import manifest from '../../package.json' with { type: 'json' };

test('the SDK accepts no undici in which a response can end the calling process', () => {
  const lowest = manifest.dependencies.undici.replace('^', '');
  assert.ok(lowest.localeCompare('7.30.5', 'en', { numeric: true }) >= 0, lowest);
});
