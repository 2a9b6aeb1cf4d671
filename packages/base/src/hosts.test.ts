import assert from 'node:assert/strict';
import { BlockList, isIPv6 } from 'node:net';
import { test } from 'node:test';
import { isLoopbackHost, withBrackets, withoutBrackets } from './hosts.ts';

test('only an IPv6 address has brackets, and never two pairs', () => {
  const bare = ['::1', 'fe80::1%lo', '10.0.0.7', 'a.example', ''];
  const inUrls = ['[::1]', '[fe80::1%lo]', '10.0.0.7', 'a.example', ''];
  for (const hosts of [bare, inUrls]) {
    assert.deepEqual(hosts.map(withBrackets), inUrls);
    assert.deepEqual(hosts.map(withoutBrackets), bare);
  }
});

test("an address is loopback if Node's BlockList says so, as a socket and as a URL spell it", () => {
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8);
  loopback.addAddress('::1', 'ipv6');
  const v4 = [
    '127.0.0.0',
    '127.255.255.255',
    '126.255.255.255',
    '128.0.0.1',
    '7.240.0.1',
    '10.127.0.1',
    '0.0.0.0',
  ];
  const embedded = v4.flatMap((address) => [`::ffff:${address}`, `::${address}`, `64:ff9b::${address}`]);

  for (const address of [...v4, ...embedded, '::', '::1', '::11', '1::1', '::1:1', '127::1']) {
    const expected = loopback.check(address, isIPv6(address) ? 'ipv6' : 'ipv4');
    const { hostname } = new URL(`http://${withBrackets(address)}`);
    for (const host of [address, hostname, withoutBrackets(hostname)])
      assert.equal(isLoopbackHost(host), expected, host);
  }
});

test('a name that somebody else can own is not loopback', () => {
  const own = ['localhost', 'orders.localhost', 'a.b.localhost'];
  const foreign = ['127.0.0.1.example', '127.example', 'localhost.example', 'notlocalhost', 'localhost.', ''];
  assert.deepEqual([...own, ...foreign].filter(isLoopbackHost), own);
});
