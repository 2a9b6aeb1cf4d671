import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addProxyVariables, findEarlierProxy } from './variables.ts';

test('only a tunnel that may carry TLS prefers https_proxy', () => {
  const env = { http_proxy: 'plain:3128', HTTPS_PROXY: 'http://secure:3128' };
  assert.equal(findEarlierProxy(env, 'a.example', 443, true)?.hostname, 'secure');
  assert.equal(findEarlierProxy(env, 'a.example', 80, true)?.hostname, 'plain');
  assert.equal(findEarlierProxy(env, 'a.example', 443, false)?.hostname, 'plain');
});

test('a proxy for SOCKS is ignored', () => {
  assert.equal(findEarlierProxy({ all_proxy: 'socks5://b:1080' }, 'a.example', 80, false), undefined);
});

test('loopback and the entries of no_proxy are reached directly', () => {
  for (const [entries, host, isDirect] of [
    ['', '127.0.0.1', true],
    ['', 'a.example', false],
    ['*', 'a.example', true],
    ['b.example, *.a.example', 'www.a.example', true],
    ['a.example', 'data.example', false],
    ['a.example:80', 'a.example', true],
    ['a.example:81', 'a.example', false],
    ['10.0.0.0/8', '10.1.2.3', true],
    ['10.0.0.0/16', '10.1.2.3', false],
    ['10.0.0.0/99', '10.1.2.3', false],
    ['fd00::/8', '[fd00::1]', true],
  ] as const) {
    const proxy = findEarlierProxy({ http_proxy: 'b:3128', no_proxy: entries }, host, 80, false);
    assert.equal(proxy === undefined, isDirect, `${host} with ${entries}`);
  }
});

test("a program's no_proxy keeps the entries that cover no service", () => {
  const { no_proxy } = addProxyVariables({ NO_PROXY: 'muster,a.example orders.muster,localhost' }, 7878);
  assert.equal(no_proxy, 'localhost,127.0.0.1,::1,169.254.169.254,a.example');
});

test('a program keeps https_proxy, unless no_proxy had turned it off', () => {
  assert.equal(addProxyVariables({ https_proxy: 'b' }, 7878).https_proxy, 'b');
  assert.equal(addProxyVariables({ https_proxy: 'b', no_proxy: '*' }, 7878).https_proxy, undefined);
});
