/** A name that is added to the OpenAPI document needs one row in each of these tables, as CONTRIBUTING.md shows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SOURCES } from '../../../apps/musterd/src/sync/command.ts';
import type { XDS_CONDITIONS } from '../../../packages/adapters/src/xds/routes.ts';
import type { Instance, InstancePut, Origin, RouteRule } from '../../../packages/contract/src/resources.ts';
import {
  decodeStored,
  type REGISTRY_MEMBERS,
} from '../../../packages/services/src/instance/instance-document.ts';
import { INSTANCE_FIELDS } from '../../../packages/services/src/instance/instance-schema.ts';
import type { ROUTE_CONDITIONS } from '../../../packages/services/src/routing/rules.ts';

/** Is `true` only if the table's type demands a row for each name, and admits no other row. */
type HasRows<Table, Names extends string> =
  Table extends Record<Names, unknown> ? ([keyof Table] extends [Names] ? true : false) : false;

type Condition = Exclude<keyof RouteRule, 'name' | 'to'>;

// The compiler checks these lines. They fail if a table's type is loosened, so that a missing row would go unnoticed.
true satisfies HasRows<typeof ROUTE_CONDITIONS, Condition>;
true satisfies HasRows<typeof XDS_CONDITIONS, Condition>;
true satisfies HasRows<typeof INSTANCE_FIELDS, keyof InstancePut & keyof Instance>;
true satisfies HasRows<typeof REGISTRY_MEMBERS, keyof typeof REGISTRY_MEMBERS & keyof Instance>;
true satisfies HasRows<typeof SOURCES, Origin['source']>;

test("a stored document keeps each field that the field's row accepts", () => {
  const samples = [1, true, 'a', 'up', 'passing', 'http://a', ['a'], { a: 'b' }, { tcp: true }];
  const dropped = Object.entries(INSTANCE_FIELDS).filter(([name, { accepts }]) => {
    const document = JSON.stringify({ [name]: samples.find(accepts) });
    return samples.some(accepts) && !(name in (decodeStored(Buffer.from(document)) ?? {}));
  });
  // These two fields are part of the instance's key, and of the store's record of that key.
  assert.deepEqual(
    dropped.map(([name]) => name),
    ['lane', 'leaseId'],
  );
});
