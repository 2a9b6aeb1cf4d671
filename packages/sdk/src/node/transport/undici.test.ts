import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import manifest from '../../../package.json' with { type: 'json' };

const FOLDERS = ['..', '../../../../calls/src'].map((path) => join(import.meta.dirname, path));

test('the SDK accepts no undici in which a response can end the calling process', () => {
  const lowest = manifest.dependencies.undici.replace('^', '');
  assert.ok(lowest.localeCompare('7.30.5', 'en', { numeric: true }) >= 0, lowest);
});

test('no value is imported from the bare name, which Bun 1.5 replaces with a module of its own', () => {
  const wrong = FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  )
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .filter((file) => /^import (?!type )[^;]* from 'undici';/m.test(readFileSync(file, 'utf8')));
  assert.deepEqual(wrong, [], 'import it from undici/index.js');
});
