import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import type { KeyPage } from '@muster/contract';
import { json, testV1 } from '../../test/v1-harness.ts';

type Ask = ReturnType<typeof testV1>['ask'];

async function fill(ask: Ask, keys: readonly string[], value = 'v'): Promise<void> {
  for (const key of keys) await ask(`/v1/kv?key=${encodeURIComponent(key)}`, { method: 'PUT', body: value });
}

/** Follows `Link: rel="next"` to the end. */
async function pages(ask: Ask, first: string): Promise<KeyPage[]> {
  const out: KeyPage[] = [];
  for (let path: string | undefined = first; path;) {
    const response: Response = await ask(path);
    assert.equal(response.status, 200, await response.clone().text());
    const page = await json<KeyPage>(response);
    out.push(page);
    path = /<([^>]+)>; rel="next"/.exec(response.headers.get('link') ?? '')?.[1];
    assert.equal(path !== undefined, page.nextCursor !== undefined);
    assert.ok(out.length < 1000, 'pages without end');
  }
  return out;
}

const keysOf = (list: readonly KeyPage[]) => list.flatMap((page) => page.items.map((item) => item.key));

test('a prefix does not read its neighbours, and pages are one snapshot however the store changes', async () => {
  const { ask } = testV1();
  const keys = Array.from({ length: 25 }, (_, i) => `user/${String(i).padStart(2, '0')}`);
  await fill(ask, [...keys, 'user-admin', 'user0', 'use']);
  const first = await json<KeyPage>(ask('/v1/kv?prefix=user/&limit=10'));
  assert.equal(first.count, 25);
  await ask('/v1/kv?prefix=user/1', { method: 'DELETE' });
  await fill(ask, ['user/005', 'user/99']);
  const rest = await pages(ask, `/v1/kv?prefix=user/&limit=10&cursor=${first.nextCursor}`);
  assert.deepEqual([...keysOf([first]), ...keysOf(rest)], keys);
  assert.ok(rest.every((page) => page.revision === first.revision));
});

test('descending pages', async () => {
  const { ask } = testV1();
  await fill(ask, ['a', 'b', 'c', 'd', 'e']);
  assert.deepEqual(keysOf(await pages(ask, '/v1/kv?limit=2&order=desc')), ['e', 'd', 'c', 'b', 'a']);
});

test('keys of any length have pages, whose cursors stay short enough for a URL', async () => {
  const { ask } = testV1();
  const long = (text: string) => `${text}/${'long '.repeat(2400)}`;
  const keys = ['a', long('b'), ...[1, 2, 3, 4, 5].map((i) => `${long('c')}${i}`), `${long('d')}/e/f`, 'e'];
  await fill(ask, keys);
  for (const limit of [1, 2, 3]) {
    const list = await pages(ask, `/v1/kv?limit=${limit}`);
    assert.deepEqual(keysOf(list), keys);
    for (const { nextCursor = '' } of list) assert.ok(nextCursor.length < 1500, String(nextCursor.length));
    assert.deepEqual(keysOf(await pages(ask, `/v1/kv?limit=${limit}&order=desc`)), [...keys].reverse());
    const within = await pages(ask, `/v1/kv?limit=${limit}&prefix=${encodeURIComponent(long('c'))}`);
    assert.deepEqual(keysOf(within), keys.slice(2, 7));
    const grouped = await pages(ask, `/v1/kv?limit=${limit}&delimiter=/e/`);
    assert.deepEqual(
      grouped.flatMap((page) => page.prefixes ?? []),
      [`${long('d')}/e/`],
    );
    assert.deepEqual(keysOf(grouped), [...keys.slice(0, -2), 'e']);
  }
});

test('a page ends when it is large enough, whatever its limit', async () => {
  const { ask } = testV1({ limits: { pageBytes: 40_000, sliceBytes: 20_000 } });
  const keys = Array.from({ length: 100 }, (_, i) => `k${String(i).padStart(3, '0')}`);
  await fill(ask, keys, 'x'.repeat(1000));
  const list = await pages(ask, '/v1/kv?prefix=k');
  assert.deepEqual(keysOf(list), keys);
  assert.ok(list.length >= 2 && list.every((page) => page.items.length < 100), String(list.length));
});

test('a delimiter answers each group once, over pages too', async () => {
  const { ask } = testV1();
  const keys = ['a/1', 'a/2/x', 'a/2/y', 'a/3', 'b/1', 'c', 'd/1', 'd/2'];
  await fill(ask, keys);
  const all = await json<KeyPage>(ask('/v1/kv?prefix=&delimiter=/'));
  assert.deepEqual([all.prefixes, keysOf([all])], [['a/', 'b/', 'd/'], ['c']]);
  const inside = await json<KeyPage>(ask('/v1/kv?prefix=a/&delimiter=/'));
  assert.deepEqual([inside.prefixes, keysOf([inside])], [['a/2/'], ['a/1', 'a/3']]);
  const list = await pages(ask, '/v1/kv?delimiter=/&limit=1');
  assert.deepEqual(
    list.flatMap((page) => page.prefixes ?? []),
    ['a/', 'b/', 'd/'],
  );
  assert.deepEqual(keysOf(list), ['c']);
});

test('with a delimiter, start and end select a part of the prefix', async () => {
  const { ask } = testV1();
  await fill(ask, ['0', 'a/1', 'a/2/x', 'a/2/y', 'a/3', 'b/1']);
  const listed = async (query: string) => {
    const list = await pages(ask, `/v1/kv?delimiter=/&limit=1&${query}`);
    return list.flatMap((page) => [...(page.prefixes ?? []), ...keysOf([page])]).join(' ');
  };
  assert.equal(await listed('prefix=a/&start=a/2/y'), 'a/2/ a/3');
  assert.equal(await listed('prefix=a/&end=a/2/'), 'a/1');
  assert.equal(await listed('prefix=a/&start=0&end=c'), 'a/1 a/2/ a/3');
  assert.equal(await listed('prefix=a/&start=a/3&end=%00'), 'a/3');
  assert.equal(await listed('prefix=&start=a/3'), 'a/ b/');
  assert.equal(await listed('prefix=a/&start=b'), '');
  assert.equal(await listed('prefix=a/&end=0'), '');
});

test('prefixes that are not UTF-8 are listed in base64, and have distinct ETags', async () => {
  const { ask, api } = testV1();
  const put = (key: string) => api.put({ key: Buffer.from(key, 'latin1'), value: Buffer.from('v') });
  const etag = async () => (await ask('/v1/kv?delimiter=/')).headers.get('etag');
  await put('\x80/x');
  const before = await etag();
  await ask('/v1/kv?all=true', { method: 'DELETE' });
  await put('\x81/x');
  assert.notEqual(await etag(), before);
  await put('\x80/x');
  await fill(ask, ['a/x', '\ufeff/x', '\ufffd/x']);
  for (const limit of [1, 10]) {
    const list = await pages(ask, `/v1/kv?delimiter=/&limit=${limit}`);
    assert.deepEqual(
      list.flatMap((page) => page.prefixes),
      ['a/', '\ufeff/', '\ufffd/'],
    );
    assert.deepEqual(
      list.flatMap((page) => page.prefixesBase64 ?? []),
      ['gC8=', 'gS8='],
    );
  }
  assert.equal((await json<KeyPage>(ask('/v1/kv?prefixB64=gC8='))).items[0]?.keyBase64, 'gC94');
});

test('start and end, sorting, keysOnly, countOnly, bounds of revisions, at', async () => {
  const { ask } = testV1();
  await fill(ask, ['a', 'b', 'c', 'd']);
  await fill(ask, ['b'], 'again');
  assert.deepEqual(keysOf([await json<KeyPage>(ask('/v1/kv?start=b&end=d'))]), ['b', 'c']);
  assert.deepEqual(keysOf([await json<KeyPage>(ask('/v1/kv?start=c'))]), ['c', 'd']);
  assert.deepEqual(keysOf([await json<KeyPage>(ask('/v1/kv?sort=mod&order=desc'))]), ['b', 'd', 'c', 'a']);
  assert.deepEqual(keysOf([await json<KeyPage>(ask('/v1/kv?minModRevision=5'))]), ['b', 'd']);
  const byAge = '/v1/kv?sort=create&order=desc&minCreateRevision=3&maxCreateRevision=4';
  assert.deepEqual(keysOf([await json<KeyPage>(ask(byAge))]), ['c', 'b']);
  assert.equal((await ask('/v1/kv?maxCreateRevision=4')).status, 400);
  const names = await json<KeyPage>(ask('/v1/kv?keysOnly=1'));
  assert.ok(names.items.every((item) => !('value' in item)));
  const count = await json<KeyPage>(ask('/v1/kv?countOnly=1'));
  assert.deepEqual([count.count, count.items], [4, []]);
  assert.deepEqual(keysOf([await json<KeyPage>(ask('/v1/kv?at=3'))]), ['a', 'b']);
});

test('the ETag of a selection changes with the selection and with nothing else', async () => {
  const { ask } = testV1();
  await fill(ask, ['a/1', 'a/2', 'b/1']);
  const etag = (await ask('/v1/kv?prefix=a/')).headers.get('etag') as string;
  assert.match(etag, /^W\/"/);
  await fill(ask, ['b/1', 'b/2']);
  const headers = { 'if-none-match': etag };
  assert.equal((await ask('/v1/kv?prefix=a/', { headers })).status, 304);
  await fill(ask, ['a/2']);
  assert.equal((await ask('/v1/kv?prefix=a/', { headers })).status, 200);
});

test('deleting a selection: dry run, refusal of everything, all=true', async () => {
  const { ask } = testV1();
  await fill(ask, ['a/1', 'a/2', 'b']);
  const remove = (query: string) => ask(`/v1/kv${query}`, { method: 'DELETE' });
  assert.deepEqual(await json(remove('?prefix=a/&dryRun=1')), { deleted: 2, revision: 4, dryRun: true });
  for (const query of ['', '?prefix=', '?start=%00', '?start=']) {
    assert.equal((await remove(query)).status, 400, query);
  }
  assert.deepEqual(await json(remove('?prefix=a/')), { deleted: 2, revision: 5 });
  assert.deepEqual(await json(remove('?prefix=a/')), { deleted: 0, revision: 5 });
  assert.deepEqual(await json(remove('?all=true')), { deleted: 1, revision: 6 });
});

test('a selection that covers the registry is deleted only with all=true, and never by a transaction', async () => {
  const { ask } = testV1();
  await ask('/v1/kv?key=/muster/default/services/a/1', { method: 'PUT', body: '{}' });
  const remove = (query: string) => ask(`/v1/kv?${query}`, { method: 'DELETE' });
  for (const query of [
    'prefix=/',
    'prefix=/m',
    'prefix=/muster/',
    'prefixB64=Lw==',
    'start=/',
    'start=/a&end=/n',
  ]) {
    assert.equal((await remove(query)).status, 400, query);
  }
  for (const selection of [{ prefix: '/' }, { start: '/' }]) {
    const body = JSON.stringify({ ops: [{ delete: selection }] });
    const refused = await ask('/v1/batch', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    assert.match(await refused.text(), /would delete the whole registry/);
  }

  for (const query of ['prefix=/app/', 'prefix=/muster/staging/', 'start=/n', 'start=/a&end=/muster/b']) {
    assert.deepEqual(await json(remove(query)), { deleted: 0, revision: 2 }, query);
  }
  assert.deepEqual(await json(remove('prefix=/&all=true')), { deleted: 1, revision: 3 });
});

test('cursors: of another store 410, compacted 410, garbage 400', async () => {
  const { ask, api } = testV1();
  await fill(ask, ['a', 'b', 'c']);
  const { nextCursor } = await json<KeyPage>(ask('/v1/kv?limit=1'));
  const foreign = await ask('/v1/kv?cursor=0000000000000001.3.YQA');
  assert.equal(foreign.status, 410);
  assert.equal((await json(foreign)).code, 'FOREIGN_EPOCH');
  await fill(ask, ['d']);
  await api.compact({ revision: 5 });
  const compacted = await ask(`/v1/kv?limit=1&cursor=${nextCursor}`);
  assert.equal(compacted.status, 410);
  assert.equal((await json(compacted)).compactRevision, 5);
  for (const bad of ['x', '.1', 'a.b', 'abcdef0123456789.1.A', 'abcdef0123456789.99999999999999999999']) {
    assert.equal((await ask(`/v1/kv?cursor=${bad}`)).status, 400, bad);
  }
});

test('combinations that mean nothing are refused', async () => {
  const { ask } = testV1();
  for (const query of [
    '?key=a&prefix=b',
    '?key=a&keyB64=YQ==',
    '?prefix=a&start=b',
    '?prefix=a&prefixB64=YQ==',
    '?delimiter=/&sort=mod',
    '?delimiter=/&order=desc',
    '?cursor=abcdef0123456789.1.YQ&sort=mod',
    '?since=abcdef0123456789.1',
    '?limit=0',
    '?limit=1001',
    '?limit=1e3',
    '?limit=1&limit=2',
    '?at=0',
    '?at=99999999999999999999',
    '?sort=size',
    '?keysOnly=maybe',
    '?consistency=eventual',
  ]) {
    const response = await ask(`/v1/kv${query}`);
    assert.equal(response.status, 400, query);
    assert.ok(String((await json(response)).detail).length > 10, query);
  }
});

test('the link to the next page of a listing at an old revision can be followed', async () => {
  const { ask } = testV1();
  for (const key of ['a', 'b', 'c']) await ask(`/v1/kv/${key}`, { method: 'PUT', body: '1' });
  const first = await ask('/v1/kv?limit=1&at=3');
  const [, next = ''] = /^<(.*)>; rel="next"$/.exec(first.headers.get('link') ?? '') ?? [];
  const second = await json<KeyPage>(ask(next));
  assert.deepEqual([second.revision, second.items[0]?.key, second.more], [3, 'b', undefined]);
});

test('what has nothing to do in a request is refused by its name', async () => {
  const { ask } = testV1();
  await ask('/v1/kv/a', { method: 'PUT', body: '1' });
  for (const [method, path, name] of [
    ['GET', '?key=a&limit=1', 'limit'],
    ['GET', '?key=a&keysOnly=true', 'keysOnly'],
    ['GET', '?key=a&sort=mod', 'sort'],
    ['GET', '/a?encoding=base64', 'encoding'],
    ['GET', '/a?at=2&wait=1s', 'wait'],
    ['GET', '?at=2&wait=1s', 'wait'],
    ['GET', '?countOnly=true&limit=1', 'limit'],
    ['GET', '?countOnly=true&delimiter=/', 'delimiter'],
    ['GET', '?keysOnly=true&encoding=json', 'encoding'],
    ['PUT', '/a?encoding=json', 'encoding'],
    ['DELETE', '/a?encoding=json', 'encoding'],
    ['DELETE', '?key=a&all=true', 'all'],
    ['DELETE', '?prefix=a&encoding=json', 'encoding'],
    ['DELETE', '?prefix=a&dryRun=true&prev=true', 'prev'],
    // What caches and trackers add is no exception.
    ['GET', '/a?_=1', '/_'],
    ['GET', '?prefix=a&utm_source=x', '/utm_source'],
  ] as const) {
    const answer = await ask(`/v1/kv${path}`, { method, ...(method === 'PUT' && { body: '2' }) });
    assert.equal(answer.status, 400, `${method} ${path}`);
    const { detail } = await json<{ detail: string }>(answer);
    assert.match(detail, new RegExp(`^query.*${name}\\b.*expected|^query: at .* omit ${name}`), path);
  }
  assert.equal(await (await ask('/v1/kv/a')).text(), '1');
  // What is so anyway may be said.
  assert.equal((await ask('/v1/kv?key=a&order=asc&keysOnly=false&encoding=auto')).status, 200);
});

test('a dry run deletes nothing, be it of one key', async () => {
  const { ask } = testV1();
  await ask('/v1/kv/precious', { method: 'PUT', body: '1' });
  for (const query of ['key=precious', 'prefix=precious']) {
    const answer = await json<{ deleted: number; dryRun: boolean }>(
      ask(`/v1/kv?${query}&dryRun=true`, { method: 'DELETE' }),
    );
    assert.deepEqual([answer.deleted, answer.dryRun], [1, true]);
    assert.equal((await ask('/v1/kv/precious')).status, 200, query);
  }
});

test('a page behind which more has come is another one: its count and its next page are', async () => {
  const { ask } = testV1();
  for (const key of ['a', 'b']) await ask(`/v1/kv/pg%2F${key}`, { method: 'PUT', body: '1' });
  const path = '/v1/kv?prefix=pg/&limit=2';
  const etag = (await ask(path)).headers.get('etag') as string;
  assert.equal((await ask(path, { headers: { 'if-none-match': etag } })).status, 304);
  await ask('/v1/kv/pg%2Fc', { method: 'PUT', body: '1' });
  const after = await ask(path, { headers: { 'if-none-match': etag } });
  assert.equal(after.status, 200);
  const page = await json<{ count: number; more: boolean }>(after);
  assert.deepEqual([page.count, page.more], [3, true]);
});

for (const grouping of ['', '&delimiter=:']) {
  test(`pages that are still being collected count against the budget${grouping && ', also with a delimiter'}`, async () => {
    const budget = new MemoryBudget(1_000_000);
    const made = testV1({ deps: { budget }, limits: { sliceItemsFirst: 1, sliceBytes: 20_000 } });
    for (let i = 0; i < 20; i++) await made.api.put({ key: utf8(`k${i}`), value: new Uint8Array(20_000) });
    const responses = await Promise.all(
      Array.from({ length: 10 }, () => made.ask(`/v1/kv?prefix=k${grouping}`)),
    );
    assert.deepEqual([...new Set(responses.map(({ status }) => status))].sort(), [200, 429]);
    assert.equal(budget.used, 0);
  });
}

test("a page's cursor is refused with another selection, but not with another size or form of page", async () => {
  const { ask } = testV1();
  await fill(ask, ['a/1', 'a/2', 'b/1', 'c/1', 'c/2', 'c/3']);
  const { nextCursor } = await json<KeyPage>(ask('/v1/kv?prefix=c/&order=desc&limit=1'));
  for (const query of [
    'prefix=a/&order=desc',
    'order=desc',
    'prefix=c/',
    'prefix=c/&order=desc&minModRevision=2',
  ]) {
    const response = await ask(`/v1/kv?${query}&cursor=${nextCursor}`);
    assert.equal(response.status, 400, query);
    assert.match(String((await json(response)).detail), /belongs to another selection/);
  }
  const rest = await pages(ask, `/v1/kv?start=c/&end=c0&order=desc&keysOnly=true&cursor=${nextCursor}`);
  assert.deepEqual(keysOf(rest), ['c/2', 'c/1']);
});
