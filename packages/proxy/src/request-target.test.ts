import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitHeaders } from './exchange.ts';
import { parseTarget } from './request-target.ts';

test('a target keeps the spelling of its authority and its path', () => {
  for (const [target, ...expected] of [
    ['/a/../B?c', 'http', 'Orders.muster:80', '/a/../B?c'],
    ['//cart.muster/', 'http', 'Orders.muster:80', '//cart.muster/'],
    ['*', 'http', 'Orders.muster:80', '*'],
    ['HTTPS://Cart.muster', 'https', 'Cart.muster', '/'],
    ['http://[::1]:81?a', 'http', '[::1]:81', '/?a'],
  ] as const) {
    const request = {
      ...splitHeaders(['Host', 'Orders.muster:80']),
      method: 'OPTIONS',
      target,
      isHttp2: false,
    };
    const { scheme, authority, path } = parseTarget(request);
    assert.deepEqual([scheme, authority, path], expected);
  }
});
