/** Opens the keys that real releases have stored with `test/tools/stored-configs/main.ts`, each at its own revision. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { RequestOp } from '@muster/kv';
import { OWN, type Server, startAlone, toId } from './servers.ts';

type Row = readonly [revision: number, key: string, value: string];

async function open(release: string) {
  const text = readFileSync(new URL(`fixtures/${release}.jsonl`, import.meta.url), 'utf8');
  const rows = text
    .trimEnd()
    .split('\n')
    .map((line): Row => JSON.parse(line));
  const byRevision = Map.groupBy(rows, ([revision]) => revision);

  const server = await startAlone(async (cluster, api) => {
    for (let revision = 2; revision <= Math.max(...byRevision.keys()); revision++) {
      const success = (byRevision.get(revision) ?? [[revision, 'other', '']]).map(
        ([, key, value]): RequestOp => ({ type: 'put', put: { key: utf8(key), value: utf8(value) } }),
      );
      assert.equal((await cluster.wait(api.txn({ compare: [], success, failure: [] }))).revision, revision);
    }
  });
  await server.cluster.run(5000);
  return { ...server, rows };
}

/** Lists a layer's versions with their texts, the oldest first. */
async function listTexts({ configs, versions, wait }: Server, path: string): Promise<string[]> {
  const lines = [];
  for (const { version, state, current, deleted } of (await versions(path)).toReversed()) {
    const text = deleted ? 'deleted' : (await wait(configs.readSource(toId(path), version, OWN))).text;
    lines.push(`${version} ${current ? 'current' : state} ${text}`);
  }
  return lines;
}

for (const release of ['4a030255', '28890b87'])
  test(`${release}: histories open whole, no key is lost, and a name that was never published is a plain key`, async () => {
    const server = await open(release);
    const { configs, get, put, keys, versions, rows, wait } = server;

    assert.deepEqual(await listTexts(server, 'orders'), [
      '1 promoted {"rate":1}',
      '2 promoted {"rate":2}',
      '3 current {"rate":1}',
    ]);
    const [third, second] = await versions('orders');
    assert.deepEqual([third?.restores, second?.note, second?.by ?? second?.for], [1, 'rate 2', 'ann']);
    assert.deepEqual(await listTexts(server, 'curled'), [
      '1 promoted {"db":"published"}',
      '2 current {"db":"direct"}',
    ]);
    assert.deepEqual(await listTexts(server, 'broken'), ['1 current {"db":"good"}', '2 refused {"db":']);

    const stored = Object.fromEntries(
      rows.flatMap(([, key, value]) => (key.startsWith('config/') ? [[key, value]] : [])),
    );
    assert.deepEqual(await keys('config/'), { ...stored, 'config/broken': '{"db":"good"}' });

    await assert.rejects(get('direct'), { code: 'INVALID_CONFIG', detail: /config set direct/ });
    await put('config/direct', '{"on":3}');
    await assert.rejects(put('config/curled', '{}'), { code: 'CONFLICT' });
    await wait(configs.rollback(toId('curled'), undefined, {}, OWN));
    assert.equal(await get('curled'), '{"db":"published"}');
  });

test('4a030255: a value with a repeated name is read as its programs did, also beneath a layer', async () => {
  const server = await open('4a030255');

  assert.deepEqual(await listTexts(server, 'repeated'), ['1 current {"//":"a","db":"production","//":"b"}']);
  assert.equal(await server.get('repeated'), '{"//":"b","db":"production"}');
  await server.set('repeated@prod', '{"pool":5}');
  assert.deepEqual(JSON.parse((await server.get('repeated@prod')) ?? ''), {
    '//': 'b',
    db: 'production',
    pool: 5,
  });
});

test('28890b87: layers, lanes, texts, secrets and deletions keep their values and histories', async () => {
  const server = await open('28890b87');
  const { configs, get } = server;

  const values = [];
  for (const path of ['shop', 'shop@prod@eva', 'db', 'edge', 'gone', 'layered@prod'])
    values.push(JSON.parse((await get(path)) ?? 'null'));
  assert.deepEqual(values, [
    { db: { host: 'main', pool: 5 } },
    { db: { host: 'prod', pool: 1 } },
    { PASSWORD: 'new' },
    'worker_processes 1;\n',
    null,
    { a: 1, b: 2 },
  ]);
  assert.equal(configs.table.isSecret('db'), true);
  assert.deepEqual(await listTexts(server, 'shop'), [
    '1 current # the default\ndb: { host: main, pool: 5 }\n',
  ]);
  assert.deepEqual(await listTexts(server, 'db'), ['1 promoted PASSWORD=old', '2 current PASSWORD=new']);
  assert.deepEqual(await listTexts(server, 'gone'), ['1 promoted 1', '2 promoted deleted']);
});

test('28890b87: a secret is encrypted, loses its hashes and the names of its fields, and stays the same to its clients', async () => {
  const server = await open('28890b87');
  await server.cluster.run(5000);
  const stored = JSON.stringify(await server.keys('/'));
  const hash = 'N_6zH_gqD0X5DeOHNfWJ8h';
  for (const clear of ['PASSWORD', hash, 'LLi2V4ct5zWIUjIrOH6WwS', 'pgifbpJ--GRvn3CdFr-KK3']) {
    assert.ok(JSON.stringify(server.rows).includes(clear), clear);
    assert.ok(!stored.includes(clear), clear);
  }

  // Readers keep their tags, so none of them is restarted.
  const { value } = await server.wait(server.configs.read({ names: ['db'], ns: 'default' }, OWN));
  assert.equal(value.hash, hash);
  await server.set('db', 'PASSWORD=new', { format: 'env' });
  await server.wait(server.configs.rollback(toId('db'), undefined, {}, OWN));
  assert.equal(await server.get('db'), '{"PASSWORD":"old"}');
});

test('28890b87: a plain key keeps the versions that it was given, and they continue when it is published', async () => {
  const server = await open('28890b87');
  const adopted = ['1 promoted {"on":1}', '2 promoted {"on":2}'];
  assert.deepEqual(await listTexts(server, 'direct'), adopted);

  await server.set('direct', '{"on":2}');

  const [latest, ...earlier] = (await listTexts(server, 'direct')).toReversed();
  assert.deepEqual(earlier.toReversed(), adopted);
  assert.match(latest ?? '', /^\d+ current \{"on":2\}$/);
  await assert.rejects(server.put('config/direct', '{}'), { code: 'CONFLICT' });
});

test("28890b87: the value of a plain key that was deleted does not return with a namespace's layer", async () => {
  const { set, get, put } = await open('28890b87');
  await put('config/direct', undefined);

  await set('direct@prod', '{"off":1}');

  assert.deepEqual([await get('direct'), await get('direct@prod')], [undefined, '{"off":1}']);
});
