import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/sdk/browser';
import { groupsOf, type Row } from './groups.ts';

function row(service: string, id: string, more: Partial<Instance> = {}, gone?: Row['gone']): Row {
  const instance: Instance = {
    service,
    id,
    status: 'up',
    health: 'passing',
    weight: 1,
    tags: [],
    metadata: {},
    createRevision: 1,
    modRevision: 1,
    ...more,
  };
  return { instance, sinceMs: 0, gone, flash: 0 };
}

const shown = (rows: readonly Row[], filter = '') =>
  groupsOf(rows, filter).map(({ name, rows: list }) => [name, ...list.map(({ instance }) => instance.id)]);

test('trouble comes first, services and instances alike', () => {
  const rows = [
    row('api', 'a2'),
    row('api', 'a1'),
    row('web', 'w1'),
    row('web', 'w2', { status: 'draining' }),
    row('web', 'w3', { health: 'critical' }),
    row('mail', 'm1', { status: 'maintenance' }),
    row('jobs', 'j1', {}, 'deregistered'),
  ];
  assert.deepEqual(shown(rows), [
    ['web', 'w3', 'w2', 'w1'],
    ['mail', 'm1'],
    ['api', 'a1', 'a2'],
    ['jobs', 'j1'],
  ]);
});

test('a filter finds health, version, addresses and tags, and each of its words has to be there', () => {
  const rows = [
    row('api', 'a1', { health: 'critical', version: '2.1.0', address: '10.0.0.7', port: 8080 }),
    row('api', 'a2', { version: '2.2.0', address: '10.0.0.8', port: 8080, tags: ['Blue'] }),
  ];
  for (const [filter, ids] of [
    ['critical', ['a1']],
    ['2.2.0', ['a2']],
    ['10.0.0.7:8080', ['a1']],
    ['blue', ['a2']],
    [' api  passing ', ['a2']],
    [':8080', ['a1', 'a2']],
  ] as const)
    assert.deepEqual(shown(rows, filter), [['api', ...ids]], filter);
  assert.deepEqual(shown(rows, 'critical blue'), []);
});

test('a malformed document is trouble, and is not up', () => {
  const rows = [row('api', 'a1'), row('api', 'a2', { malformed: true })];
  assert.deepEqual(shown(rows), [['api', 'a2', 'a1']]);
  assert.deepEqual(shown(rows, 'up'), [['api', 'a1']]);
  assert.deepEqual(shown(rows, 'malformed'), [['api', 'a2']]);
});

test('a group that did not change is the same object, and one that did is another', () => {
  const [api, web] = [row('api', 'a1'), row('web', 'w1')];
  const before = groupsOf([api, web], '');
  const [sameApi, otherWeb] = groupsOf([api, row('web', 'w1', { health: 'warning' })], '', before).reverse();
  assert.equal(sameApi, before[0]);
  assert.notEqual(otherWeb, before[1]);
  assert.equal(groupsOf([api, row('api', 'a2')], '', before)[0]?.rows.length, 2);
});
