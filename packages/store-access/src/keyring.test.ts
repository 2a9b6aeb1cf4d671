import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { findKeyId, Keyring } from './keyring.ts';

const [FIRST, SECOND] = ['ab'.repeat(32), 'cd'.repeat(32)];

test('a file as people save it has the same keys, and a mistake is named without being quoted', () => {
  const keyring = Keyring.parse(`${FIRST}\n${SECOND}`);
  const saved = `\ufeff# ours\r\n\r\n ${FIRST.toUpperCase()} # old\r\n${SECOND}\r\n`;
  assert.deepEqual(Keyring.parse(saved).ids, keyring.ids);
  assert.deepEqual(Keyring.parse(keyring.format()).ids, keyring.ids);
  assert.equal(keyring.newest, Keyring.parse(SECOND).newest);

  assert.throws(() => Keyring.parse(`${FIRST}\n${SECOND}0`), /^Error: line 2 is no key: (?!.*cdcd)/);
  assert.throws(() => Keyring.parse('# none\n'), /it has no key/);
});

test('a value opens only whole, with its key and in its context', () => {
  const keyring = Keyring.parse(FIRST);
  const id = keyring.newest as string;
  const value = keyring.encrypt(id, utf8('hunter2'), 'db@1');
  assert.equal(findKeyId(value), id);
  assert.equal(findKeyId(utf8('hunter2')), undefined);
  assert.notDeepEqual(keyring.encrypt(id, utf8('hunter2'), 'db@1'), value);
  assert.equal(utf8Text(keyring.withNewKey().decrypt(value, 'db@1') ?? assert.fail()), 'hunter2');

  assert.equal(keyring.decrypt(value, 'db@2'), undefined);
  assert.equal(Keyring.parse(SECOND).decrypt(value, 'db@1'), undefined);
  for (const at of value.keys()) {
    assert.equal(keyring.decrypt(value.subarray(0, at), 'db@1'), undefined);
    assert.equal(keyring.decrypt(value.with(at, (value[at] as number) ^ 1), 'db@1'), undefined);
  }
});
