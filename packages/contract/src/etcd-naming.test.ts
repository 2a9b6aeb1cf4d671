import assert from 'node:assert/strict';
import { test } from 'node:test';
import { namingTarget } from './etcd-naming.ts';

test("the prefix that Go's resolver reads for a service holds no service of a namespace with that name", () => {
  const shop = namingTarget({ ns: 'default', service: 'shop' }, true);
  const db = namingTarget({ ns: 'shop', service: 'db' }, true);
  assert.deepEqual([shop, db], ['shop', 'shop~db']);
});
