import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8Text } from '@muster/base';
import { parseAccessFile } from './access-file.ts';

const parse = (file: object) => parseAccessFile(JSON.stringify(file), 'access.yaml', '.');
const withIssuer = (fields: object, rule: object = {}) => ({
  issuers: [
    {
      url: 'https://id.example',
      audience: 'muster',
      rules: [{ claim: 'sub', value: 'ann', role: 'viewer', ...rule }],
      ...fields,
    },
  ],
});

for (const [field, text, range] of [
  ['calls', 'pay-*', '/muster/default/services/pay- /muster/default/services/pay.'],
  ['calls', 'prod/pay-*', '/muster/prod/services/pay- /muster/prod/services/pay.'],
  ['sync', 'pay-*', '/muster/default/services/pay- /muster/default/services/pay.'],
  ['keys', 'app/*', 'app/ app0'],
  ['keys', 'app/', 'app/ app0'],
] as const)
  test(`${field}: ["${text}"] permits the keys that begin so`, () => {
    const permissions = parse({ services: { shop: { [field]: [text] } } }).services.get('shop') ?? [];
    const ranges = permissions.map(({ key, rangeEnd = key }) => `${utf8Text(key)} ${utf8Text(rangeEnd)}`);
    assert.ok(ranges.includes(range), ranges.join('\n'));
  });

for (const [place, file] of [
  ['services.shop*', { services: { 'shop*': {} } }],
  ['services.shop.calls', { services: { shop: { calls: ['a*b'] } } }],
  ['services.shop.calls', { services: { shop: { calls: ['*/orders'] } } }],
  ['services.shop.keys', { services: { shop: { keys: ['a*/b'] } } }],
  ['services.shop.keys', { services: { shop: { keys: ['*'] } } }],
  ['services.shop.keys', { services: { shop: { keys: ['/m*'] } } }],
  ['services.shop.sync', { services: { shop: { sync: ['**'] } } }],
  ['services.shop.lanes', { services: { shop: { lanes: ['a*'] } } }],
  ['users.dev-*', { users: { 'dev-*': { role: 'viewer' } } }],
  ['users.ci.rollouts', { users: { ci: { rollouts: ['pay-*'] } } }],
  ['issuers[0].audience', withIssuer({ audience: 'muster-*' })],
  ['issuers[0].rules[0].value', withIssuer({}, { value: 'repo:acme/*' })],
] as const)
  test(`a star that is no prefix is refused in ${place}: ${JSON.stringify(file).slice(-40)}`, () => {
    assert.throws(
      () => parse(file),
      (error: Error) => error.message.includes(`${place}: expected`),
    );
  });
