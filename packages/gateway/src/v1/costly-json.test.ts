import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { countParses, nested } from '../../test/parses.ts';
import { GOOD, tokenApi } from '../../test/token-api.ts';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

const WIDE = `[${'[],'.repeat(50_000)}[]]`;
const asJson = (body: string, method = 'PUT', more = {}): RequestInit => ({
  method,
  body,
  headers: { 'content-type': 'application/json', ...more },
});

test('an instance document of very many values or levels is malformed, and is never parsed', async (t) => {
  const { api, ask } = testV1();
  const { id: lease } = await api.leaseGrant({ id: 0n, ttlSeconds: 60 });
  const parses = countParses(t, 'costly');
  const at = '/v1/services/orders/instances/a';
  for (const x of [nested(50_000), WIDE, `[${'1.0,'.repeat(50_000)}1]`]) {
    const value = utf8(`{"url":"http://a","costly":${x}}`);
    for (const id of ['a', 'a/override'])
      await api.put({ key: utf8(`/muster/default/services/orders/${id}`), value, lease });
    assert.equal((await json(ask(at))).malformed, true);
    assert.equal((await ask('/v1/services/orders/pick')).ok, false);
    for (const path of ['/v1/services', '/v1/overrides']) await json(ask(path));
    assert.equal((await ask(`${at}/heartbeat`, putJson({ load: 1 }, 'POST'))).status, 200);
    assert.equal((await ask(at, putJson({ status: 'down' }, 'PATCH'))).status, 409);
  }
  assert.equal(parses(), 0);
});

test('a stored URL that is longer than a registration may give is not handed out', async () => {
  const { api, ask } = testV1();
  const value = utf8(JSON.stringify({ url: `http://${'ü'.repeat(3000)}` }));
  await api.put({ key: utf8('/muster/default/services/orders/a'), value });
  assert.equal((await json(ask('/v1/services/orders/instances/a'))).url, undefined);
});

test('a read tells JSON from text without building the value', async (t) => {
  const { api, ask } = testV1();
  const parses = countParses(t, '[[');
  const text = 'text/plain; charset=utf-8';
  for (const [value, type] of [
    [WIDE, 'application/json'],
    [` ${nested(256)}\n`, 'application/json'],
    [nested(257), text],
    [`${WIDE}]`, text],
    [`${WIDE} 1`, text],
    [WIDE.slice(0, -1), text],
    ['12', text],
  ] as const) {
    await api.put({ key: utf8('k'), value: utf8(value) });
    const response = await ask('/v1/kv/k', { method: 'HEAD' });
    assert.equal(response.headers.get('content-type'), type, value.slice(-20));
  }
  assert.equal(parses(), 0);
});

test('encoding=json tells JSON from text without building the value', async (t) => {
  const { api, v1 } = testV1();
  await api.put({ key: utf8('k'), value: utf8(WIDE) });
  const parses = countParses(t, '[[');
  for (const path of ['/v1/kv/k?encoding=json', '/v1/kv?prefix=k&encoding=json']) {
    const response = await v1.app.request(path, { headers: { accept: 'application/json' } });
    assert.ok((await response.text()).includes(`"json":${WIDE}`));
  }
  assert.equal(parses(), 0);
});

test('a put as JSON is checked without building the value, and its nesting is limited', async (t) => {
  const { ask } = testV1();
  const parses = countParses(t, '[[');
  for (const body of [WIDE, nested(256), '12', ' "a" ', 'null'])
    assert.ok((await ask('/v1/kv/k', asJson(body))).ok);
  for (const body of ['', '1 2', '[[]', '-', 'nul', '\ufeff1'])
    assert.match(String((await json(ask('/v1/kv/k', asJson(body)))).detail), /not JSON/, body);
  assert.match(String((await json(ask('/v1/kv/k', asJson(nested(257))))).detail), /deeper than 256/);
  assert.equal(parses(), 0);
});

test('a long body without a valid login gets 401 before anybody looks at it', async () => {
  const { ask } = testV1({ wrap: tokenApi });
  const body = `${WIDE}]`;
  const announced = { 'content-length': String(body.length) };
  for (const [method, path] of [
    ['PUT', '/v1/kv/k'],
    ['POST', '/v1/txn'],
    ['POST', '/v1/batch'],
    ['POST', '/v1/leases'],
    ['PUT', '/v1/services/s/instances/i'],
  ] as const) {
    for (const headers of [{}, announced, { authorization: 'Bearer nonsense.1' }])
      assert.equal((await ask(path, asJson(body, method, headers))).status, 401, path);
    assert.equal((await ask(path, asJson(body, method, { authorization: `Bearer ${GOOD}` }))).status, 400);
  }
  assert.equal((await ask('/v1/auth/login', asJson(body, 'POST'))).status, 413);
});

test('a body with a member name that is too long to be hashed is refused before it is parsed', async (t) => {
  const { ask } = testV1();
  const parses = countParses(t, 'costly');
  const body = `{"url":"http://a","metadata":{"${'costly'.repeat(3000)}":"a"}}`;
  const { detail } = await json(ask('/v1/services/orders/instances/a', asJson(body)));
  assert.match(String(detail), /member name of more than 16383 bytes/);
  assert.equal(parses(), 0);
});
