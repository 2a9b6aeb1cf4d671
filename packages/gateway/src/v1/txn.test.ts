import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import type { BatchResultResource, TxnResultResource } from '@muster/contract';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

test('compare, then one list or the other, in one revision', async () => {
  const { ask } = testV1();
  const txn = (body: object) => json<TxnResultResource>(ask('/v1/txn', putJson(body, 'POST')));
  const create = { if: [{ key: 'a', exists: false }], then: [{ put: { key: 'a', value: '1' } }] };
  assert.deepEqual(await txn(create), { succeeded: true, revision: 2, results: [{ put: {} }] });
  const again = await txn({ ...create, else: [{ get: { key: 'a' } }] });
  assert.equal(again.succeeded, false);
  assert.equal(again.results[0]?.get?.items[0]?.value, '1');
  const swap = await txn({
    if: [
      { key: 'a', modRevision: 2 },
      { key: 'a', value: '1' },
      { key: 'a', version: 1, op: '=' },
      { key: 'a', createRevision: 3, op: '<' },
      { key: 'a', valueBase64: 'Mg==', op: '!=' },
      { key: 'a', lease: '0' },
      { key: 'b', exists: false },
    ],
    then: [
      { put: { key: 'a', value: '2', prev: true } },
      { put: { key: 'b', valueBase64: '/w==' } },
      { get: { prefix: 'a', keysOnly: true } },
      { delete: { prefix: 'zz' } },
      {
        txn: { if: [{ key: 'a', exists: true }], then: [{ get: { start: 'a', end: 'c', countOnly: true } }] },
      },
    ],
  });
  assert.equal(swap.succeeded, true);
  assert.equal(swap.revision, 3);
  assert.equal(swap.results[0]?.put?.prev?.value, '1');
  assert.deepEqual(Object.keys(swap.results[2]?.get?.items[0] ?? {}).includes('value'), false);
  assert.deepEqual(swap.results[3], { delete: { deleted: 0 } });
  assert.equal(swap.results[4]?.txn?.results[0]?.get?.count, 2);
  assert.deepEqual((await txn({ if: [{ key: 'a', exists: true, op: '!=' }] })).succeeded, false);
});

test('a batch is one revision', async () => {
  const { ask } = testV1();
  const ops = ['a', 'b', 'c'].map((key) => ({ put: { key, json: [key] } }));
  const body = await json<BatchResultResource>(ask('/v1/batch', putJson({ ops }, 'POST')));
  assert.deepEqual(body, { revision: 2, results: [{ put: {} }, { put: {} }, { put: {} }] });
});

test('what is wrong with a txn is said where it is', async () => {
  const { ask } = testV1();
  const cases: [unknown, number, RegExp][] = [
    [{ if: [{ key: 'a' }] }, 400, /\/if\/0/],
    [{ if: [{ key: 'a', version: 1, value: 'x' }] }, 400, /\/if\/0/],
    [{ if: [{ key: 'a', version: -1 }] }, 400, /\/if\/0\/version/],
    [{ if: [{ key: 'a', version: 1e300 }] }, 400, /\/if\/0\/version/],
    [{ then: [{ putt: {} }] }, 400, /\/then\/0.*putt/],
    [{ then: [{}] }, 400, /\/then\/0/],
    // Nobody means the whole prefix who says where to end.
    [{ then: [{ delete: { prefix: 'a', end: 'b' } }] }, 400, /\/then\/0\/delete.*start with end/],
    [{ then: [{ get: { key: 'a', end: 'b' } }] }, 400, /\/then\/0\/get.*start with end/],
    [{ then: [{ get: { prefix: 'a', countOnly: true, limit: 1 } }] }, 400, /\/then\/0\/get.*limit/],
    [{ if: [{ key: 'a', exists: true, op: '<' }] }, 400, /\/if\/0\/op.*one of =, !=/],
    [{ then: [{ put: { key: 'a' } }] }, 400, /\/then\/0\/put/],
    [{ then: [{ put: { key: '', value: '' } }] }, 400, /\/then\/0\/put/],
    [{ then: [{ put: { keyBase64: 'A', value: '' } }] }, 400, /keyBase64/],
    [{ then: [{ put: { key: 'a', value: 'half \ud83d' } }] }, 400, /^value has half .* base64/],
    [{ then: [{ delete: { prefix: '\udc00' } }] }, 400, /^prefix has half/],
    [{ then: 5 }, 400, /\/then/],
    [[], 400, /object/],
    [null, 400, /object/],
    [{ then: [{ put: { key: 'a', value: '1' } }, { put: { key: 'a', value: '2' } }] }, 422, /duplicate/],
    [{ then: [{ put: { key: 'a', value: '1', lease: 'ff' } }] }, 410, /lease/],
    [{ then: Array.from({ length: 129 }, (_, i) => ({ get: { key: `k${i}` } })) }, 400, /129 operations/],
  ];
  for (const [body, status, detail] of cases) {
    const response = await ask('/v1/txn', putJson(body, 'POST'));
    assert.equal(response.status, status, JSON.stringify(body));
    assert.match(String((await json(response)).detail), detail, JSON.stringify(body));
  }
});

test('nesting without end is refused', async () => {
  const { ask } = testV1();
  const depth = 20_000;
  const body = `${'{"then":[{"txn":'.repeat(depth)}{}${'}]}'.repeat(depth)}`;
  const headers = { 'content-type': 'application/json' };
  assert.equal((await ask('/v1/txn', { method: 'POST', body, headers })).status, 400);
  const some = `${'{"then":[{"txn":'.repeat(40)}{}${'}]}'.repeat(40)}`;
  assert.equal((await ask('/v1/txn', { method: 'POST', body: some, headers })).status, 400);
  const value = `{"then":[{"put":{"key":"a","json":${'['.repeat(50_000)}${']'.repeat(50_000)}}}]}`;
  const deep = await ask('/v1/txn', { method: 'POST', body: value, headers });
  assert.equal(deep.status, 400);
  await ask('/v1/kv/deep', { method: 'PUT', body: '['.repeat(50_000) + ']'.repeat(50_000) });
  const entry = await ask('/v1/kv/deep?encoding=json', { headers: { accept: 'application/json' } });
  assert.equal(((await entry.json()) as { value: string }).value.length, 100_000);
});

test('JSON is stored and read back as the text that was sent, on every way in and out', async () => {
  const { ask, api } = testV1();
  const texts = [
    '{"id":12345678901234567890,"big":1e400,"small":1.10,"minus":-0}',
    '{ "b" : 1,\t"1":2, "b":3, "__proto__":{"x":[1, 2]} }',
    '["a \\"quoted\\\\", {"json":"}"}, "\\u00e9", "$1 $&"]',
    '"text"',
    'null',
    '0.30000000000000000001',
  ];
  const post = (path: string, body: string) =>
    ask(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  const stored = async (key: string) =>
    Buffer.from((await api.range({ key: utf8(key) })).kvs[0]?.value ?? []).toString();
  const puts = texts.map((text, i) => `{"put":{"j\\u0073on" : ${text} ,"key":"k${i}"}}`).join(' , ');
  assert.equal((await post('/v1/batch?encoding=json', `{"ops":[${puts}]}`)).status, 200);
  for (const [i, text] of texts.entries()) {
    assert.equal(await stored(`k${i}`), text);
    const entry = await ask(`/v1/kv/k${i}?encoding=json`, { headers: { accept: 'application/json' } });
    assert.ok((await entry.text()).includes(`"json":${text},`));
    const same = `{"if":[{"key":"k${i}","value":${JSON.stringify(text)}}],"then":[{"get":{"key":"k${i}"}}]}`;
    const inner = `{"txn":{"then":[{"put":{"key":"n${i}","value":""}},{"put":{"key":"m${i}","json":${text}}}]}}`;
    const answer = await post(
      '/v1/txn?encoding=json',
      same.replace('"then":[', () => `"then":[${inner},`),
    );
    const answered = await answer.text();
    assert.match(answered, /^\{"succeeded":true/, 'it is compared as it was sent');
    assert.ok(answered.includes(`"json":${text},`));
    assert.equal(await stored(`m${i}`), text);
  }
  const list = await (await ask('/v1/kv?prefix=k&encoding=json')).text();
  for (const text of texts) assert.ok(list.includes(`"json":${text},`), text);
});

test('a repeated member cannot replace a condition, but may be part of a stored value', async () => {
  const { ask } = testV1();
  const txn = (body: string) =>
    ask('/v1/txn', { method: 'POST', body, headers: { 'content-type': 'application/json' } });
  const put = '{"put":{"key":"k","json":{"a":1,"a":2}}}';
  for (const body of [
    `{"if":[],"then":[${put}],"\\u0069f" : []}`,
    '{"then":[{"put":{"key":"a","value":"}","key":"b"}}]}',
  ])
    assert.match(String((await json(txn(body))).detail), /has the member "(if|key)" twice/, body);
  assert.equal((await txn(`{"then":[${put},{"put":{"key":"key","value":"key"}}]}`)).status, 200);
  assert.equal(await (await ask('/v1/kv/k')).text(), '{"a":1,"a":2}');
});

test('a short body with many parts is charged for them while it waits for the store', async () => {
  const budget = new MemoryBudget();
  const { ask, api } = testV1({ deps: { budget } });
  const { txn } = api;
  const charged = Promise.withResolvers<number>();
  api.txn = (...args) => {
    charged.resolve(budget.used);
    return txn.apply(api, args);
  };
  const body = { ops: [{ put: { key: 'a', json: Array(3000).fill({}) } }] };
  assert.equal((await ask('/v1/batch', putJson(body, 'POST'))).status, 200);
  assert.ok((await charged.promise) > 3000 * 100);
  assert.equal(budget.used, 0);
});

test('a nested transaction reports the revision of the whole', async () => {
  const { ask } = testV1();
  const nested = { txn: { then: [{ put: { key: 'a', value: '1' } }] } };
  const { revision, results } = await json<TxnResultResource>(
    ask('/v1/txn', putJson({ then: [nested] }, 'POST')),
  );
  assert.deepEqual([revision, results[0]?.txn?.revision], [2, 2]);
});
