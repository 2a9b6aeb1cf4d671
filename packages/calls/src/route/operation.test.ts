import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Operations } from './operation.ts';

const spell = (number: number) =>
  String(number).replace(/\d/g, (digit) => 'abcdefghij'.charAt(Number(digit)));

test('an operation has neither ids nor a query', () => {
  const operations = new Operations();
  for (const [path, name] of Object.entries({
    '/': 'GET /',
    '/v2/orders/7/items?token=secret': 'GET /v2/orders/{id}/items',
    '/product/OLJCESPC7Z': 'GET /product/{id}',
    '/users/ann@example.com/': 'GET /users/{id}/',
    '/assets/index-DiwrgTda.js?v': 'GET /assets/{id}',
    '/invitations/kXbQwTzRmaLpVcYeHdsNu/accept': 'GET /invitations/{id}/accept',
    '/shop.Users/GetUserByID': 'GET /shop.Users/GetUserByID',
    '/products.json': 'GET /products.json',
  }))
    assert.equal(operations.find('GET', path, false).name, name);
  assert.equal(operations.find('POST', '/shop.v1.Cart/Add', true).name, '/shop.v1.Cart/Add');
});

test('endless names under one path leave room for other operations', () => {
  const operations = new Operations();
  for (let i = 0; i < 1000; i++) operations.find('GET', `/users/${spell(i)}/cart`, false);
  assert.equal(operations.find('GET', '/users/zoe/cart', false).name, 'GET /users/{id}/cart');
  assert.equal(operations.find('GET', '/pay', false).name, 'GET /pay');
});

test('100,000 different paths make a bounded number of operations', () => {
  const [operations, found] = [new Operations(), new Set()];
  for (let i = 0; i < 100_000; i++)
    found.add(operations.find('GET', `/${[...spell(i)].join('/')}`, i % 2 === 0));
  assert.equal(found.size, 201);
});
