import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseLaneNamespace, toLaneNamespace } from './lane-scope.ts';

test('a namespace and its lane have the spelling of stored keys, and are read back from it', () => {
  for (const [text, ns, lane] of [
    ['staging', 'staging', undefined],
    ['~alice.staging', 'staging', 'alice'],
    ['~alice.eu.staging', 'eu.staging', 'alice'],
  ] as const) {
    assert.equal(toLaneNamespace(ns, lane), text);
    assert.deepEqual(parseLaneNamespace(text), { ns, lane });
  }
});

test("the registry's other names with a tilde have no lane", () => {
  for (const ns of ['~rules', '~alice.', '~.staging'])
    assert.deepEqual(parseLaneNamespace(ns), { ns, lane: undefined });
});
