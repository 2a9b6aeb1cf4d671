import assert from 'node:assert/strict';
import { chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/at-exit.ts';
import { codeCache } from './compile-cache.ts';

test('compiled code is never read from a folder that came from elsewhere', () => {
  const own = temporaryDirectory('caches');
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), join(own, 'muster/code'));
  assert.equal(codeCache({ XDG_CACHE_HOME: own, CACHE_DIRECTORY: '/var/cache/m:/x' }), '/var/cache/m/code');
  assert.equal(codeCache({ XDG_CACHE_HOME: '.cache' }), undefined);
  const { HOME } = process.env;
  process.env.HOME = '';
  assert.equal(codeCache({}), undefined);
  process.env.HOME = HOME;
  mkdirSync(join(own, 'muster'));
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), join(own, 'muster/code'));
  // Only root gives folders away.
  if (process.getuid?.() !== 0) return;
  chownSync(join(own, 'muster'), 12_345, 12_345);
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), undefined);
});
