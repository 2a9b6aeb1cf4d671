import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { permitService } from './access-file.ts';
import { wordPermissions, wordRoles } from './words.ts';

const word = (before: object, after: object, user = 'shop') =>
  wordPermissions(user, permitService(user, before), permitService(user, after)).join('; ');

for (const [line, words] of [
  [{ calls: ['stock', 'pay-*', 'prod/mail'] }, 'calls: ["pay-*", prod/mail, stock]'],
  [{ config: ['db', 'tenants/*'] }, 'config: ["tenants/*", db]'],
  [{ config: { staging: ['db'] } }, 'config: { staging: [db] }'],
  [{ config: { 'staging/ann': ['*'] } }, 'config: { staging/ann: ["*"] }'],
  [{ publish: ['*'] }, 'publish: ["*"]'],
  [{ publish: { prod: ['flags'] } }, 'publish: { prod: [flags] }'],
  [{ keys: ['app/'] }, 'keys: [app/]'],
  [{ lanes: ['ann'] }, 'lanes: [ann]'],
  [{ sync: ['legacy-*'] }, 'sync: ["legacy-*"]'],
  [{ checks: true }, 'checks: true'],
] as const)
  test(`a service that gains or loses ${words} is told so`, () => {
    assert.equal(word({}, line), `+${words}`);
    assert.equal(word(line, {}), `-${words}`);
    assert.equal(word(line, line), '');
  });

test('only the difference between two lines is told, in the namespace of the service', () => {
  const line = { calls: ['stock'], config: ['db'] };
  assert.equal(
    word(line, { calls: ['default/mail'], config: ['db', 'shop'] }, 'prod/shop'),
    '+calls: [default/mail]; +config: [shop]; -calls: [stock]',
  );
  assert.equal(word(line, { ...line, lanes: ['ann'] }), '+lanes: [ann]');
  assert.equal(word(line, { ...line, config: { default: ['db'], prod: ['db'] } }), '+config: { prod: [db] }');
});

test('a permission that was given by hand keeps the words of the store', () => {
  const own = permitService('shop', { calls: ['stock'] });
  const held = [...own, { type: 'read', key: utf8('/other') } as const];
  assert.deepEqual(wordPermissions('shop', held, own), ['-read /other']);
});

test("a user's roles are told as fields", () => {
  assert.deepEqual(
    wordRoles('+', ['root', 'lane:ann', 'rollout:prod/shop', 'publish:staging/*', 'config:default/db']),
    [
      '+role: admin',
      '+lanes: [ann]',
      '+rollouts: [prod/shop]',
      '+publish: { staging: ["*"] }',
      '+config: [db]',
    ],
  );
});
