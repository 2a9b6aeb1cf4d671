import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HistoryFirst } from './history-first.ts';

test('a configuration follows its history, also if other names sort between them', () => {
  const keys = [
    'a',
    'config/db',
    'config/db-2',
    'config/db-2@1',
    'config/db/x',
    'config/db@1',
    'config/db@2',
    'config/dbs',
    'config/z',
  ];
  const order = new HistoryFirst();

  const added = keys.flatMap((key) => order.add({ key: Buffer.from(key), value: Buffer.alloc(0) }));
  assert.deepEqual(
    [...added, ...order.end()].map(({ key }) => String(key)),
    [
      'a',
      'config/db-2@1',
      'config/db-2',
      'config/db/x',
      'config/db@1',
      'config/db@2',
      'config/db',
      'config/dbs',
      'config/z',
    ],
  );
});
