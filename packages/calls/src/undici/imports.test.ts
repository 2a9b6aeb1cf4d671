import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const FOLDERS = ['..', '../../../sdk/src', '../../../proxy/src'].map((path) =>
  join(import.meta.dirname, path),
);

test("no value is imported from undici's main file, which is slow to load, and which Bun 1.5 replaces", () => {
  const wrong = FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
  )
    .filter((file) => /(?<!\.test)\.ts$/.test(file))
    .filter((file) =>
      /^import (?!type )[^;]* from 'undici(\/index\.js)?';/m.test(readFileSync(file, 'utf8')),
    );
  assert.deepEqual(wrong, [], 'import it from packages/calls/src/undici');
});
