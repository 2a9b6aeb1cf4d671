import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDeclarations } from './declarations.ts';

test('ids stay as they are written, and instances may share fields', () => {
  const text = `services:
  db:
    007: &first {address: a, port: 1, check: {tcp: true}}
    1.10: {<<: *first, port: 2}
  gone: {}`;
  const declared = parseDeclarations(text, 'f').services;
  const ports = [...(declared.get('db') ?? [])].map(([id, { put }]) => [id, put.port, put.check?.interval]);
  assert.deepEqual(ports, [
    ['007', 1, '10s'],
    ['1.10', 2, '10s'],
  ]);
  assert.equal(declared.get('gone')?.size, 0);
});

test('every wrong instance is named', () => {
  const db = {
    a: { address: 'a', prot: 1 },
    b: { url: 'http://b', version: 1.2 },
    c: { url: 'http://c', ttl: 5 },
    d: { url: 'redis://d', check: { tcp: true } },
    e: {},
    'f/g': {},
  };
  const expected = [
    'namespace: .*--namespace',
    'db/a: prot: expected one of the fields url, address',
    'db/b: version: expected text.* got 1.2: put the value in quotes',
    'db/c: permanent: expected neither ttl',
    'db/d: check: expected a host and a port',
    'db/e: url: expected a value, or else address and port',
    'db/f/g: id: expected an id that begins',
    'list: expected instances by their ids',
  ];
  const text = JSON.stringify({ namespace: 'x', services: { db, list: [] } });
  assert.throws(() => parseDeclarations(text, 'f'), new RegExp(expected.join('.*\n  ')));
});

test('an empty file, a repeated id and a second document are refused', () => {
  assert.throws(() => parseDeclarations('', 'f'), /expected a map/);
  assert.throws(
    () => parseDeclarations('services:\n  db:\n    a: {}\n    a: {}', 'f'),
    /line 4: the name "a" is repeated/,
  );
  assert.throws(() => parseDeclarations('services: {}\n---\nservices: {}', 'f'), /line 3: a second document/);
});

test('rules stand beside the instances, or alone if their service is named', () => {
  const rules = { routes: [{ to: [{ version: '2' }] }] };
  const parse = (file: object, only?: string) => parseDeclarations(JSON.stringify(file), 'f', only);
  assert.deepEqual([...parse({ rules: { orders: rules } }).rules], [['orders', rules]]);
  assert.deepEqual([...parse(rules, 'orders').rules], [['orders', rules]]);
  assert.throws(() => parse(rules), /name their service with --service/);
  assert.throws(() => parse({ services: {} }, 'orders'), /rules of orders: services: expected/);
  assert.throws(
    () => parse({ rules: { a: { routes: [{ to: [] }] } } }),
    /rules of a: routes\/0\/to: expected/,
  );
  assert.throws(
    () => parse({ services: { a: { b: { url: 'http://b', lane: 'c' } } } }),
    /a\/b: lane: expected none/,
  );
});
