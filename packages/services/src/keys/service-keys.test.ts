import assert from 'node:assert/strict';
import { test } from 'node:test';
import { instanceOfKey, serviceOfPrefix, servicesPrefix } from './service-keys.ts';

test('the key of an instance is below the prefix of its service, and says whose it is', () => {
  const key = `${servicesPrefix('shop', 'orders')}o1`;
  assert.equal(key, '/muster/shop/services/orders/o1');
  assert.ok(key.startsWith(servicesPrefix('shop')));
  assert.equal(servicesPrefix('shop', '*'), servicesPrefix('shop'));
  assert.deepEqual(instanceOfKey(key), { namespace: 'shop', service: 'orders', id: 'o1' });
});

test('what an operator has set, and what others write, is no instance', () => {
  for (const key of [
    '/muster/default/services/orders/o1/override',
    '/muster/default/services/orders/',
    'a',
  ]) {
    assert.equal(instanceOfKey(key), undefined, key);
  }
});

test('a pattern has one prefix of keys, which names the pattern again', () => {
  assert.equal(servicesPrefix('shop', 'pay*'), '/muster/shop/services/pay');
  for (const name of ['pay', 'pay*', 'pay-*', '*'])
    assert.deepEqual(serviceOfPrefix(servicesPrefix('shop', name)), { ns: 'shop', name });
});
