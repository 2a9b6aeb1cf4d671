import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { HASHED_CHARS_MAX, utf8 } from '@muster/base';
import { temporaryDirectory } from '../../../../test/support/at-exit.ts';
import { serveV1 } from '../../../gateway/test/v1-harness.ts';
import { connect } from './connect.ts';
import { createTlsReader, readAuth } from './process/environment.ts';

test('without endpoints the environment names them, or this machine is meant', async (t) => {
  const before = process.env.MUSTER_ENDPOINTS;
  // The clone is a project with a registry of its own, once `npm start` has run there.
  const cwd = process.cwd();
  process.chdir(temporaryDirectory('no-project'));
  t.after(() => {
    process.chdir(cwd);
    if (before === undefined) delete process.env.MUSTER_ENDPOINTS;
    else process.env.MUSTER_ENDPOINTS = before;
  });
  const asked = async (endpoints?: string) => {
    await using muster = connect(endpoints === undefined ? {} : { endpoints });
    muster.watch('k').ready.catch(() => {});
    const status = muster.status();
    return 'endpoint' in status ? status.endpoint : status.state;
  };
  delete process.env.MUSTER_ENDPOINTS;
  assert.equal(await asked(), 'http://127.0.0.1:2379');
  process.env.MUSTER_ENDPOINTS = 'http://127.0.0.2:1,';
  assert.equal(await asked(), 'http://127.0.0.2:1');
  assert.equal(await asked('127.0.0.3:1'), 'http://127.0.0.3:1');
  assert.equal(await asked(':1'), 'http://127.0.0.1:1');
  assert.throws(
    () => connect({ endpoints: [] }),
    /endpoints: expected http:..host:port or host:port, got none/,
  );
});

test('the environment says who asks, and whom to trust', () => {
  assert.deepEqual(readAuth({ MUSTER_USER: 'ann:a:b' }), { name: 'ann', password: 'a:b' });
  assert.deepEqual(readAuth({ MUSTER_USER: 'ann', MUSTER_PASSWORD: 'x' }), { name: 'ann', password: 'x' });
  assert.deepEqual(readAuth({ MUSTER_TOKEN: 't' }), { token: 't' });
  assert.equal(readAuth({ MUSTER_USER: '', MUSTER_PASSWORD: '' }), undefined);
  assert.throws(() => readAuth({ MUSTER_USER: 'ann' }), /user ann has no password: set MUSTER_PASSWORD/);
  assert.throws(
    () => readAuth({ MUSTER_USER: 'ann:x', MUSTER_TOKEN: 't' }),
    /both set: expected one of them/,
  );
  assert.throws(
    () => readAuth({ MUSTER_USER: 'ann', MUSTER_PASSWORD_FILE: '/none' }),
    /^MusterError: MUSTER_PASSWORD_FILE: cannot read .*: no such file/,
  );
  const file = join(temporaryDirectory('password'), 'ann');
  const fromFile = () => readAuth({ MUSTER_USER: 'ann', MUSTER_PASSWORD_FILE: file });
  writeFileSync(file, ' x y\r\n\n');
  assert.deepEqual(fromFile(), { name: 'ann', password: ' x y' });
  writeFileSync(file, '\n');
  assert.throws(fromFile, /^MusterError: MUSTER_PASSWORD_FILE: .*ann is empty: expected a password$/);
  assert.throws(() => createTlsReader({ MUSTER_CERT: file }), /set both MUSTER_CERT and MUSTER_KEY/);
});

test('a login of the environment is for its members alone', async (t) => {
  const seen: string[] = [];
  const server = createServer((request, answer) => {
    seen.push(`${request.method} ${request.url}`);
    answer.writeHead(404).end('{"code":"KEY_NOT_FOUND"}');
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  process.env.MUSTER_USER = 'ann:secret';
  t.after(() => {
    delete process.env.MUSTER_USER;
    server.close();
  });
  await using other = connect({ endpoints: url });
  assert.equal(await other.kv.get('k'), null);
  assert.deepEqual(seen, ['GET /v1/kv?key=k']);
});

test('a registration without a name, or that nobody could call, is refused', async () => {
  await using muster = connect({ endpoints: 'http://127.0.0.1:1' });
  const register = (what: object) => muster.services.register(what as never);
  await assert.rejects(register({ service: 'orders', url: 'http://a/' }), /name: expected a service/);
  await assert.rejects(register({ name: 'orders' }), /orders: expected url, or address and port/);
  await assert.rejects(register({ name: 'orders', address: 'a' }), /expected url, or address and port/);
  await assert.rejects(muster.services.discover(undefined as never), /name: expected a service/);
});

test('a name or id that would vanish from the path of the request is refused', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${server.port}` });
  for (const given of [{ name: '.' }, { name: '..' }, { id: '.' }, { id: '..' }, { id: '' }]) {
    await assert.rejects(muster.services.register({ name: 'orders', url: 'http://a/', ...given }), {
      code: 'BAD_REQUEST',
      message: new RegExp(`^${Object.keys(given)[0]}: expected .* begins with a letter or a digit`),
    });
  }
});

test('a URL that nobody could call is refused by the registry, and its owner hears it', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${server.port}` });
  const registered = muster.services.register({ name: 'orders', url: 'http://localhost:undefined' });
  await assert.rejects(registered, { code: 'BAD_REQUEST', message: /url: expected a URL such as http:/ });
  await using orders = await muster.services.register({ name: 'orders', url: 'http://localhost:80' });
  await assert.rejects(orders.update({ url: 'localhost:80' }), { code: 'BAD_REQUEST' });
});

test('an option that is misspelt is refused by every call, with the one that was meant', async () => {
  await using muster = connect({ endpoints: 'http://127.0.0.1:1' });
  const { kv, leases, services } = muster;
  const url = 'http://a/';
  const calls: readonly [(wrong: never) => unknown, object, string][] = [
    [
      services.register,
      { name: 'a', url, heath: 1 },
      'services.register has no option heath: did you mean health?',
    ],
    [
      services.register,
      { name: 'a', url, shutdown: { lingr: 1 } },
      'shutdown has no option lingr: did you mean linger?',
    ],
    [(o) => services.discover('a', o), { zoen: 'a' }, 'discover has no option zoen: did you mean zone?'],
    // If the misspelt condition were ignored, the put would overwrite another client's write.
    [
      (o) => kv.put('k', 'v', o),
      { ifRevison: 7 },
      'kv.put has no option ifRevison: did you mean ifRevision?',
    ],
    [
      (o) => kv.delete('k', o),
      { ifRevison: 7 },
      'kv.delete has no option ifRevison: did you mean ifRevision?',
    ],
    [(o) => kv.get('k', o), { att: 7 }, 'kv.get has no option att: did you mean at?'],
    [(o) => kv.list('k', o), { keyOnly: true }, 'kv.list has no option keyOnly: did you mean keysOnly?'],
    [(o) => kv.update('k', () => 'v', o), { codek: 1 }, 'kv.update has no option codek: did you mean codec?'],
    [(o) => kv.txn({}, o), { epoc: '' }, 'kv.txn has no option epoc: did you mean epoch?'],
    [(o) => leases.grant('5s', o), { frobnicate: 1 }, 'leases.grant has no option frobnicate'],
    [(o) => muster.watch('k', o), { form: 'a' }, 'watch has no option form: did you mean from?'],
    [(o) => muster.watch(o), { prefx: 'a' }, 'watch has no option prefx: did you mean prefix?'],
    [connect, { endpoint: url }, 'connect has no option endpoint: did you mean endpoints?'],
    [connect, { tls: { crt: '' } }, 'tls has no option crt: did you mean cert?'],
    [connect, { auth: { nme: 'a', password: 'b' } }, 'auth has no option nme: did you mean name?'],
  ];
  for (const [call, options, message] of calls) {
    await assert.rejects(async () => void (await call(options as never)), { code: 'BAD_REQUEST', message });
  }
  assert.throws(() => connect('http://a:1' as never), /expected connect\(\{ endpoints: 'http:..a:1' \}\)/);
});

test('an event that is misspelt is refused', async () => {
  await using muster = connect({ endpoints: 'http://127.0.0.1:1' });
  const on = muster.on as (event: string, listener: () => void) => void;
  assert.throws(() => on('statsu', () => {}), {
    message: 'a client has no event statsu: did you mean status?',
  });
});

test('a call whose `await` was forgotten says which, and the line that made it', async () => {
  const muster = connect({ endpoints: 'http://127.0.0.1:1' });
  const register = muster.services.register({ name: 'orders', url: 'http://127.0.0.1:80' });
  const discover = muster.services.discover('orders');
  const put = muster.kv.put('lamp', 'on');
  const said = (call: string) =>
    new RegExp(`^MusterError: ${call}: the client was closed. Is an await missing\\?`);
  const expectNamed = (call: string) => (error: Error) => {
    assert.match(error.stack ?? '', said(call));
    assert.match(error.stack ?? '', /connect\.test\.ts/);
    return true;
  };
  const checks = Promise.all([
    assert.rejects(register, expectNamed('register.*')),
    assert.rejects(discover, expectNamed('discover.*')),
    assert.rejects(put, said('POST /v1/put.*lamp.*')),
  ]);
  await muster.close();
  await checks;
});

test('a watch does not put keys that are too long to be hashed into a Map', async (t) => {
  const server = await serveV1();
  t.after(() => server.stop());
  await using muster = connect({ endpoints: `127.0.0.1:${server.port}` });
  const [first, second] = ['1', '2'].map((last) => `k${last.padStart(HASHED_CHARS_MAX, 'a')}`) as [
    string,
    string,
  ];
  await server.api.put({ key: utf8(first), value: utf8('a') });
  const seen: string[] = [];
  const set = t.mock.method(Map.prototype, 'set');
  for await (const change of muster.watch({ prefix: 'k' }, { previous: true })) {
    if (change.type === 'synced') await server.api.put({ key: utf8(second), value: utf8('b') });
    else if (change.type === 'put') seen.push(change.entry.key);
    if (seen.length === 2) break;
  }
  set.mock.restore();
  assert.ok(seen[0] === first && seen[1] === second);
  assert.ok(
    !set.mock.calls.some(({ arguments: [key] }) => typeof key === 'string' && key.length > HASHED_CHARS_MAX),
  );
});
