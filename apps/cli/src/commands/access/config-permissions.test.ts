import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prefixEnd, utf8, utf8Text } from '@muster/base';
import { suggestAccessLine } from '@muster/contract';
import { GrantedPermissions, type Permission } from '@muster/kv';
import { listGranted, parseAccessFile } from './access-file.ts';
import { type AuthWriter, planAccess } from './plan.ts';

const SECRETS = '/muster-secrets/configs';
const parse = (yaml: string) => parseAccessFile(yaml, 'access.yaml', '.');

/** Returns the permissions of the file's only service or user. */
function readPermissions(yaml: string): GrantedPermissions {
  const file = parse(yaml);
  const roles = [...file.users.values()].flatMap(({ grants = [] }) => grants);
  return new GrantedPermissions([...file.services.values(), ...roles.map((role) => listGranted(role, file))]);
}

/** A key that ends in `@` stands for that prefix. */
function assertAccess(yaml: string, expected: Record<string, 'none' | 'read' | 'write'>): void {
  const permissions = readPermissions(yaml);
  const actual = Object.keys(expected).map((text) => {
    const key = utf8(text);
    const rangeEnd = text.endsWith('@') ? prefixEnd(key) : undefined;
    if (!permissions.mayRead(key, rangeEnd)) return [text, 'none'];
    return [text, permissions.mayWrite(key, rangeEnd) ? 'write' : 'read'];
  });
  assert.deepEqual(Object.fromEntries(actual), expected);
}

test('a service reads its names with their layers, lanes and secrets, and nothing beside them', () => {
  assertAccess('services: { prod/shop: { config: [orders, "tenants/*"], lanes: [eva] } }', {
    'config/orders': 'read',
    'config/orders@': 'read',
    'config/orders-db': 'none',
    'config/@prod/orders': 'read',
    'config/@prod/tenants/acme@': 'read',
    'config/@~eva.prod/orders': 'read',
    'config/@~max.prod/orders': 'none',
    'config/@staging/orders': 'none',
    'config/tenants': 'none',
    [`${SECRETS}/default/orders`]: 'read',
    [`${SECRETS}/default/orders-db`]: 'none',
    [`${SECRETS}/~eva.prod/tenants/acme`]: 'read',
    [`${SECRETS}/staging/orders`]: 'none',
  });
});

test('a star in the default namespace covers all its names, and no other namespace', () => {
  assertAccess('users: { ci: { publish: ["*"] } }', {
    'config/1st': 'write',
    'config/?': 'write',
    'config/A': 'write',
    'config/über': 'write',
    'config/@prod/orders': 'none',
    'config/@~eva.default/orders': 'none',
    config0: 'none',
  });
});

test('who publishes in a namespace or a lane reads what lies beneath, and no secret', () => {
  for (const holder of ['users', 'services'])
    assertAccess(`${holder}: { ci: { publish: { staging: ["*"], prod/eva: [orders] } } }`, {
      'config/@staging/stock': 'write',
      'config/@staging-2/stock': 'none',
      'config/stock': 'read',
      'config/@~eva.prod/orders': 'write',
      'config/@~eva.prod/orders@': 'read',
      'config/@prod/orders': 'read',
      'config/@prod/stock': 'none',
      [`${SECRETS}/staging/stock`]: 'none',
    });
});

test("a user's lanes permit no configuration, but extend what else is granted", () => {
  assertAccess('users: { eva: { lanes: [eva] } }', {
    'config/orders': 'none',
    'config/@~eva.default/orders': 'none',
  });
  assertAccess('users: { eva: { lanes: [eva, prod/eva], config: [orders] } }', {
    'config/@~eva.default/orders': 'read',
    'config/@~eva.prod/orders': 'none',
    [`${SECRETS}/default/orders`]: 'none',
  });
});

test('the line that a refusal suggests permits the key', () => {
  const keys = ['config/a/b', 'config/@prod/orders', 'config/@~eva.prod/orders', 'config/[x]'];
  for (const [user, isPerson] of [
    ['shop', false],
    ['prod/shop', false],
    ['ann', true],
  ] as const)
    for (const key of keys) {
      assertAccess(suggestAccessLine('read', `${key}@`, user, isPerson), { [`${key}@`]: 'read' });
      assertAccess(suggestAccessLine('write', key, user, isPerson), { [key]: 'write' });
    }

  const secret = `${SECRETS}/prod/db`;
  assertAccess(suggestAccessLine('read', secret, 'prod/shop'), { [secret]: 'read' });
  assert.equal(suggestAccessLine('read', secret, 'ann', true), 'users: { ann: { role: admin } }');
});

test('a range is granted once with all its types, and revoked first if etcd would not replace it', async () => {
  const held: readonly Permission[] =
    parse('services: { shop: { config: [a], publish: ["a*"] } }').services.get('shop') ?? [];
  const file = parse('services: { shop: { config: ["a*"], publish: { default: [a], prod: [a] } } }');
  const { writes } = planAccess(file, { users: new Map(), roles: new Map([['service:shop', held]]) });

  const calls: string[] = [];
  const note = (action: string, { key, rangeEnd }: Omit<Permission, 'type'>) => {
    if (utf8Text(key) === 'config/a') calls.push(`${action} ${rangeEnd ? 'prefix' : 'key'}`);
  };
  const recorder = {
    roleGrantPermission: async ({ permission }: { permission: Permission }) =>
      note(permission.type, permission),
    roleRevokePermission: async (range: Permission) => note('revoke', range),
  };
  const api = new Proxy(recorder, { get: (target, name) => Reflect.get(target, name) ?? (async () => {}) });
  for (const write of writes) await write(api as unknown as AuthWriter, {});

  assert.deepEqual(calls, ['revoke prefix', 'read prefix', 'revoke key', 'readwrite key']);
});
