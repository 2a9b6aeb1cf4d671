import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { bytesOfEach } from '../../../../test/support/garbage.ts';
import { decodeStored, shownInstance } from './instance-document.ts';

function shown(document: object) {
  const kv = { value: utf8(JSON.stringify(document)), lease: 0n, createRevision: 1, modRevision: 1 };
  return shownInstance({ service: 'orders', id: 'o1' }, kv);
}

test('no override puts an instance up whose URL is invalid', () => {
  const override = { status: 'up' };
  assert.equal(shown({ url: '/some/file', override }).status, 'down');
  assert.equal(shown({ url: 'http://a/', status: 'down', override }).status, 'up');
});

test('an empty URL gives way to the address and the port', () => {
  assert.equal(shown({ url: '', address: 'a', port: 80 }).url, 'http://a:80');
});

test('metadata whose names are numbers takes no more memory than other metadata', () => {
  const document = { metadata: { 1000: 'text', dropped: 1 } };
  assert.deepEqual(shown(document).metadata, { 1000: 'text' });
  assert.ok(bytesOfEach(() => shown(document)) < 4000);
});

test('half of a surrogate pair is shown as U+FFFD in every field, and all else as it is', () => {
  const fill = (text: string) => ({
    version: text,
    zone: text,
    metadata: { [text]: text },
    override: { tags: [text] },
    check: { tcp: true },
    verdict: { health: 'passing', reason: text },
  });
  for (const text of [
    '\ud83d',
    'a\ude00',
    '\ude00\ud83d',
    '\ud83d😀',
    '\\ud83d',
    '\\\ud83d',
    '\\ud83d\ude00',
  ]) {
    const { version, zone, metadata, tags, verdict } = shown(fill(text));
    const texts = [version, zone, ...Object.entries(metadata).flat(), ...tags, verdict?.reason];
    assert.deepEqual(texts, Array(6).fill(text.toWellFormed()));
  }
  assert.ok(shown(fill(`a${'😀'.repeat(1024)}`)).verdict?.reason.isWellFormed(), 'a reason that is cut');
  const escaped = utf8('{"tags":["\\uD83D\\uDE00","\\uD83D"]}');
  assert.deepEqual(decodeStored(escaped)?.tags, ['😀', '\ufffd']);
});
