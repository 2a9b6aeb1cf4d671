import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const FOLDERS = ['..', '../../../../calls/src'].map((path) => join(import.meta.dirname, path));

test('no value is imported from the bare name, which Bun 1.5 replaces with a module of its own', () => {
  const wrong = FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  )
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .filter((file) => /^import (?!type )[^;]* from 'undici';/m.test(readFileSync(file, 'utf8')));
  assert.deepEqual(wrong, [], 'import it from undici/index.js');
});
