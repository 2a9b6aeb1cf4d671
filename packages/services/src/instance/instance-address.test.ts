import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { isCleartext, isLoopback, isWildcard, parseUrl } from '@muster/contract';
import { isInstanceHost, isInstanceUrl } from './instance-address.ts';
import { decodeStored } from './instance-document.ts';

function handedOut(location: string) {
  const stored = decodeStored(utf8(JSON.stringify({ url: location, address: location })));
  return [stored?.url, stored?.address];
}

test('a URL or address that a command would read as an option or a pattern is refused', () => {
  for (const location of ['-v', '{a,b}', 'a{b,c}://d', '[a-b]c://d', '*', '?v']) {
    assert.deepEqual(handedOut(location), [undefined, undefined], location);
    assert.equal(isInstanceHost(location), false, location);
  }
});

test('a URL whose path curl would send as raw bytes is refused', () => {
  for (const location of ['gopher://a/', 'GOPHERS://a/', 'dict://a/', 'telnet://a/'])
    assert.equal(handedOut(location)[0], undefined, location);
});

test('a URL with a backslash before its path is refused, because parsers disagree about its host', () => {
  for (const location of ['http://a\\b/', 'http://\\a/'])
    assert.equal(handedOut(location)[0], undefined, location);
  assert.equal(handedOut('http://a/b\\c')[0], 'http://a/b\\c');
});

test('ordinary URLs and addresses are handed out', () => {
  for (const location of [
    'a-b',
    'a:80',
    '::1',
    '[::1]:80',
    '[fe80::1%eth0]',
    'http://[::1]/?a[]=*',
    'a/?b',
  ]) {
    assert.deepEqual(handedOut(location), [location, location]);
  }
});

test('an instance is down if its stored address and port give a URL with another host or port', () => {
  const statusOf = (members: object) => decodeStored(utf8(JSON.stringify({ port: 80, ...members })))?.status;
  for (const address of ['a@b', 'a/b', 'a#', 'a:81', ''])
    assert.equal(statusOf({ address }), 'down', address);
  for (const members of [{ address: 'a' }, { address: '::1' }, { address: 'a@b', url: 'http://a' }])
    assert.equal(statusOf(members), 'up', JSON.stringify(members));
});

test('a stored document cannot give its readers names, zones or tags that are too long to be hashed', () => {
  const decoded = (document: object) => decodeStored(utf8(JSON.stringify(document)));
  const long = 'n'.repeat(16_384);
  assert.equal(decoded({ metadata: { [long]: 'a' } }), undefined);
  assert.deepEqual(decoded({ zone: long, version: long, tags: [long, 'a'] }), decoded({ tags: ['a'] }));
});

test('an instance whose stored status, health or weight cannot be understood is down', () => {
  const statusOf = (members: object) =>
    decodeStored(utf8(JSON.stringify({ url: 'http://a', ...members })))?.status;
  for (const members of [{ status: 'DOWN' }, { health: 'CRITICAL' }, { weight: '0' }, { weight: -1 }])
    assert.equal(statusOf(members), 'down', JSON.stringify(members));
  for (const members of [{}, { status: null, health: null, weight: null }, { health: 'warning', weight: 0 }])
    assert.equal(statusOf(members), 'up', JSON.stringify(members));
});

test('hosts and ports that only look plain are read as a URL parser reads them', () => {
  for (const host of ['255.0.10.199', '256.1.1.1', '1.1.1.09', 'a.1', 'a.b-1', 'xn--a', 'a.xn--a', 'a-']) {
    assert.equal(isInstanceHost(host), parseUrl(`http://${host}`) !== undefined, host);
    for (const url of [0, 59_999, 65_535, 65_536].map((port) => `http://${host}:${port}/`))
      assert.equal(isInstanceUrl(url), parseUrl(url) !== undefined, url);
  }
});

test('wildcard and loopback addresses are recognised in any spelling', () => {
  const wildcard = ['0.0.0.0', '0', '::', '0:0::0', '::ffff:0.0.0.0', 'http://[::]:80/a', 'grpc://0x0:1'];
  const loopback = ['127.1', '::1', '::ffff:127.0.0.2', 'LOCALHOST.', 'grpc://a.localhost:1', 'http://[::1]'];
  const others = ['10.0.0.0', '::2', 'fe80::1%lo', '127.example', 'notlocalhost', 'http://0@a/', 'unix:///a'];
  const all = [...wildcard, ...loopback, ...others];
  assert.deepEqual(all.filter(isWildcard), wildcard);
  assert.deepEqual(all.filter(isLoopback), loopback);
});

test('the hostname of a URL is recognised with its brackets', () => {
  assert.ok(isLoopback(new URL('http://[::1]:2379').hostname));
  assert.ok(isWildcard(new URL('http://[::]:2379').hostname));
});

test('a password is exposed unless it has TLS or stays on this machine', () => {
  const local = ['127.1', '[::1]', '[::ffff:127.0.0.1]', '0.0.0.0', '[::]', 'LOCALHOST', 'a.localhost'];
  const remote = ['10.0.0.7', '[::2]', '127.0.0.1.example', 'localhost.example', 'localhost@a.example'];
  const exposed = (scheme: string) =>
    [...local, ...remote].filter((host) => isCleartext(`${scheme}://${host}:2379`));
  assert.deepEqual(exposed('http'), remote);
  assert.deepEqual(exposed('https'), []);
});

test('a plain host is recognised as wildcard or loopback without a URL parser', (t) => {
  const parser = t.mock.method(URL, 'parse');
  const wildcard = ['0.0.0.0', 'http://0.0.0.0:80/'];
  const loopback = ['127.1.2.3', 'localhost', 'https://a.localhost', 'http://127.0.0.1:8080'];
  const all = [...wildcard, ...loopback, '10.0.0.0', 'localhost.example', 'http://a:127/'];
  assert.deepEqual(all.filter(isWildcard), wildcard);
  assert.deepEqual(all.filter(isLoopback), loopback);
  assert.equal(parser.mock.callCount(), 0);
  assert.ok(isLoopback('0x7f.0.0.1'));
  assert.ok(parser.mock.callCount() > 0);
});
