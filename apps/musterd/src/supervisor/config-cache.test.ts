import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ConfigCache } from './config-cache.ts';

const VALUE = { text: '{\n"rate":20}', versions: 'api v1', isTrial: false, isSecret: true, tag: 'a' };

function createSlot(t: TestContext) {
  const project = mkdtempSync(join(tmpdir(), 'cache-'));
  t.after(() => rmSync(project, { recursive: true }));
  return { slot: { name: 'a', project }, path: join(project, '.muster', 'config-cache', 'a') };
}

test('a value outlasts the process, for its owner alone', (t) => {
  const { slot, path } = createSlot(t);
  new ConfigCache(assert.fail).save(slot, VALUE);

  assert.deepEqual(new ConfigCache(assert.fail).read(slot), VALUE);
  assert.deepEqual(
    [path, dirname(path)].map((made) => statSync(made).mode & 0o777),
    [0o600, 0o700],
  );
});

test('a file that is damaged, or that others can write, is as none', (t) => {
  const { slot, path } = createSlot(t);
  new ConfigCache(assert.fail).save(slot, VALUE);
  const whole = readFileSync(path, 'utf8');

  for (const damaged of ['', 'null', whole.slice(0, -5), whole.replace(':20', ':21'), '\0'.repeat(200)]) {
    writeFileSync(path, damaged);
    assert.equal(new ConfigCache(assert.fail).read(slot), undefined);
  }

  writeFileSync(path, whole);
  chmodSync(path, 0o666);
  assert.equal(new ConfigCache(assert.fail).read(slot), undefined);
});

test('a disk that cannot be written is told once, and the process keeps the value', (t) => {
  const { slot } = createSlot(t);
  writeFileSync(join(slot.project, '.muster'), '');
  const said: string[] = [];
  const cache = new ConfigCache((text) => said.push(text));

  cache.save(slot, VALUE);
  cache.save(slot, VALUE);
  assert.equal(said.length, 1);
  assert.deepEqual(cache.read(slot), VALUE);
});
