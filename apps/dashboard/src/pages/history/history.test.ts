import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shownInstance } from '@muster/contract';
import { fieldChanges } from './fields.ts';
import { earlier, later } from './position.ts';

const known = (revision: number, ...steps: number[]) => ({
  revision,
  oldest: 5,
  steps: steps.map((one) => ({ revision: one })),
});

test('steps lead from change to change, and end at the oldest state and at the last change', () => {
  assert.deepEqual([earlier(known(35, 20, 30, 40), 35), later(known(35, 20, 30, 40), 35)], [20, 40]);
  assert.deepEqual([earlier(known(20, 20), 20), later(known(20, 20), 20)], [5, undefined]);
  assert.deepEqual([earlier(known(5, 20), 5), later(known(5, 20), 5)], [undefined, 20]);
});

test('a step that overtakes the answers skips no change', () => {
  const history = known(40, 20, 30, 40);
  assert.deepEqual(
    [30, 20, 19, 5].map((at) => earlier(history, at)),
    [20, 19, 18, undefined],
  );
  assert.deepEqual([earlier(history, 90), later(history, 10)], [89, undefined]);
});

test('fields are compared as callers see them, member by member', () => {
  const instance = (modRevision: number, fields: object) =>
    shownInstance(
      { service: 's', id: 'i' },
      { value: new TextEncoder().encode(JSON.stringify(fields)), lease: 0n, createRevision: 2, modRevision },
    );
  const before = instance(2, { tags: ['a'], metadata: { same: '1', team: 'red' } });
  const after = instance(3, { metadata: { same: '1', team: 'blue' }, override: { status: 'draining' } });
  assert.deepEqual(fieldChanges(before, after).map(Object.values), [
    ['status', 'up', 'draining'],
    ['tags', 'a', undefined],
    ['metadata.team', 'red', 'blue'],
    ['override.status', undefined, 'draining'],
  ]);
});
