import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { Operation, Operations } from './operation.ts';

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

test('a route that is called again and again gets its operation although a scanner came first', () => {
  const operations = new Operations();
  for (let i = 0; i < 10_000; i++) operations.find('GET', `/w${spell(i % 40)}/${spell(i)}`, false);
  const names = Array.from({ length: 5 }, () => operations.find('GET', '/pay', false).name);
  assert.deepEqual([names[0], names[4]], ['other', 'GET /pay']);
});

test('100,000 different paths make a bounded number of operations', () => {
  const operations = new Operations();
  const found = new Set();
  for (let i = 0; i < 100_000; i++)
    found.add(operations.find('GET', `/${[...spell(i)].join('/')}`, i % 2 === 0));
  assert.equal(found.size, 201);
});

test('users who leave after similar waits by chance are no timer, and a later timer is still found', () => {
  const operation = new Operation('GET /events');
  const prng = new Prng(1);
  let atMs = 0;
  const countTimeouts = (length: number, drawWaitMs: () => number) =>
    Array.from({ length }, drawWaitMs).filter((waitMs) => operation.addAbort(waitMs, (atMs += 100))).length;
  assert.ok(countTimeouts(1000, () => prng.int(2000, 4000)) < 5);
  assert.ok(countTimeouts(20, () => 500) >= 10);
});
