import assert from 'node:assert/strict';
import { chmodSync, chownSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/at-exit.ts';
import { codeCache } from './compile-cache.ts';

test('compiled code is never read from a folder that came from elsewhere', () => {
  const own = temporaryDirectory('caches');
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), join(own, 'muster/code'));
  const ofService = temporaryDirectory('caches');
  assert.equal(
    codeCache({ XDG_CACHE_HOME: own, CACHE_DIRECTORY: `${ofService}:/x` }),
    join(ofService, 'code'),
  );
  assert.equal(codeCache({ XDG_CACHE_HOME: '.cache' }), undefined);
  const { HOME } = process.env;
  process.env.HOME = '';
  assert.equal(codeCache({}), undefined);
  process.env.HOME = temporaryDirectory('home');
  assert.equal(codeCache({}), undefined);
  writeFileSync(join(process.env.HOME, '.profile'), '');
  assert.equal(codeCache({ NODE_DISABLE_COMPILE_CACHE: '1' }), undefined);
  assert.deepEqual(readdirSync(process.env.HOME), ['.profile']);
  assert.equal(codeCache({}), join(process.env.HOME, '.cache/muster/code'));
  process.env.HOME = HOME;
  writeFileSync(join(own, 'file'), '');
  assert.equal(codeCache({ XDG_CACHE_HOME: join(own, 'file') }), undefined);
  assert.equal(statSync(join(own, 'muster')).mode & 0o777, 0o700);
  chmodSync(join(own, 'muster'), 0o775);
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), undefined);
  chmodSync(join(own, 'muster'), 0o755);
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), join(own, 'muster/code'));
  // Only root gives folders away.
  if (process.getuid?.() !== 0) return;
  chownSync(join(own, 'muster'), 12_345, 12_345);
  assert.equal(codeCache({ XDG_CACHE_HOME: own }), undefined);
});
