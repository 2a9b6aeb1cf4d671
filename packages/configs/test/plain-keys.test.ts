import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toSpan, utf8 } from '@muster/base';
import type { KvError } from '@muster/contract';
import type { Compare, EtcdApi, RequestOp } from '@muster/kv';
import { SimCluster } from '../../member/test/sim-cluster.ts';
import { OWN, type Server, startAlone, startServer, toId } from './servers.ts';

const IS_COPY = { code: 'CONFLICT', detail: /only its copy: use musterd ctl config set orders/ };
const IS_PLAIN = { code: 'INVALID_CONFIG', detail: /ctl get config\/rate .* musterd ctl config set rate/ };
/** The servers have reviewed a key after this time. */
const REVIEWED_MS = 3000;

const toPut = (key: string, value: string): RequestOp => ({
  type: 'put',
  put: { key: utf8(key), value: utf8(value) },
});

const putAll = (api: EtcdApi, values: Record<string, string>) =>
  api.txn({
    compare: [],
    success: Object.entries(values).map(([key, value]) => toPut(key, value)),
    failure: [],
  });

/** The transaction with which 1.0.0-rc.2 wrote a version. */
const setAsBefore = (
  api: EtcdApi,
  name: string,
  number: number,
  version: { text: string; [field: string]: unknown },
) => putAll(api, { [`config/${name}`]: version.text, [`config/${name}@${number}`]: JSON.stringify(version) });

/** Lists a layer's versions with their texts, the oldest first. */
async function listTexts({ configs, versions, wait }: Server, name: string): Promise<string[]> {
  const lines = [];
  for (const { version, state, deleted } of (await versions(name)).toReversed()) {
    const text = deleted ? 'deleted' : (await wait(configs.readSource(toId(name), version, OWN))).text;
    lines.push(`${version} ${state} ${text}`);
  }
  return lines;
}

test("every kind of write of a configuration's key is refused, and changes nothing", async () => {
  const { api, set, put, keys, versions, wait } = await startAlone();
  await set('orders', '1');
  await put('config/other', 'plain');
  const key = utf8('config/orders');
  const { id: lease } = await wait(api.leaseGrant({ id: 0n, ttlSeconds: 60 }));
  const ifAbsent: Compare = {
    key,
    target: 'version',
    result: 'equal',
    operand: { kind: 'version', number: 0 },
  };
  const nested: RequestOp = {
    type: 'txn',
    txn: { compare: [ifAbsent], success: [], failure: [toPut('config/orders', '2')] },
  };

  for (const write of [
    () => api.put({ key, value: utf8('2') }),
    () => api.put({ key, lease, ignoreValue: true }),
    () => api.deleteRange({ key }),
    () => api.deleteRange(toSpan('config/')),
    () => api.deleteRange({ key: utf8('a'), rangeEnd: new Uint8Array(1) }),
    () => api.txn({ compare: [], success: [toPut('config/other', 'changed'), nested], failure: [] }),
  ])
    await assert.rejects(wait<unknown>(write()), IS_COPY);

  assert.deepEqual(await keys('config/'), { 'config/orders': '1', 'config/other': 'plain' });
  assert.equal((await versions('orders')).length, 1);
});

test('the keys around a configuration are plain keys, and so is its own after its deletion', async () => {
  const { cluster, api, configs, set, put, keys, versions, wait } = await startAlone();
  await set('orders', '1');
  await set('tax@prod', '1');
  await assert.rejects(put('config/tax', '2'), { code: 'CONFLICT' });

  for (const key of ['config/orders/a', 'config/orders-2', 'config/orders@7']) await put(key, '{}');
  assert.equal(
    (await wait(api.deleteRange({ key: utf8('config/orders!'), rangeEnd: utf8('config0') }))).deleted,
    3,
  );
  await wait(configs.delete(toId('orders'), {}, OWN));
  await put('config/orders', '2');
  await cluster.run(REVIEWED_MS);

  assert.deepEqual([await keys('config/'), (await versions('orders')).length], [{ 'config/orders': '2' }, 2]);
});

test('a deletion of all keys takes the configurations along', async () => {
  const { api, set, get, wait } = await startAlone();
  await set('orders', '1');

  await wait(api.deleteRange({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) }));

  assert.equal(await get('orders'), undefined);
});

test('a server refuses the write of a name that another one has only just published', async () => {
  const cluster = new SimCluster(3, 1);
  await cluster.elect();
  const [first, second] = cluster.members.map((member) => startServer(cluster, member)) as [Server, Server];

  await first.set('orders', '1');

  await assert.rejects(second.put('config/orders', '2'), IS_COPY);
});

test('a reader of a plain key is told how to publish it, also beside a configuration and while it waits', async () => {
  const { cluster, configs, set, get, put, wait } = await startAlone();
  await set('orders', '{}');
  const errors: KvError[] = [];
  const sink = {
    call: () => OWN,
    hasRoom: () => true,
    tell() {},
    end: (error: KvError) => void errors.push(error),
  };
  await wait(configs.following.follow({ names: ['rate'], ns: 'prod' }, sink).start());

  await put('config/rate', '{"a":1,}');
  await cluster.run(REVIEWED_MS);

  assert.deepEqual(
    errors.map(({ code }) => code),
    [IS_PLAIN.code],
  );
  for (const path of ['rate', 'rate@prod', 'rate,orders']) await assert.rejects(get(path), IS_PLAIN);
  await put('config/rate', undefined);
  assert.equal(await get('rate'), undefined);
});

test('publishing a plain key keeps what it held, and frees it from its lease', async () => {
  const server = await startAlone();
  const { cluster, api, set, keys, wait } = server;
  const { id: lease } = await wait(api.leaseGrant({ id: 0n, ttlSeconds: 3 }));
  for (const name of ['same', 'other'])
    await wait(api.put({ key: utf8(`config/${name}`), value: utf8('1'), lease }));

  await set('same', '1\n');
  await set('other', '2');
  await cluster.run(6000);

  assert.deepEqual(await keys('config/'), { 'config/other': '2', 'config/same': '1\n' });
  assert.deepEqual(await listTexts(server, 'same'), ['1 promoted 1\n']);
  assert.deepEqual(await listTexts(server, 'other'), ['1 replaced 1', '2 promoted 2']);
});

test('a plain key that is published as a secret is gone when the change is done', async () => {
  const server = await startAlone();
  await server.put('config/db', '"hunter2"');

  await server.set('db', '"hunter3"', { secret: true });

  assert.deepEqual(
    [await server.keys('config/'), await listTexts(server, 'db')],
    [{}, ['2 promoted "hunter3"']],
  );
});

test('a plain key that is no text is kept byte for byte', async () => {
  const { api, configs, set, wait } = await startAlone();
  await wait(api.put({ key: utf8('config/trust'), value: Uint8Array.of(0xff, 0) }));

  await set('trust', '{}');

  assert.equal((await wait(configs.readVersion(toId('trust'), 1, OWN))).json, '{"$base64":"/wA="}');
});

test("a namespace's layer is not laid over a plain key", async () => {
  const { set, put } = await startAlone();
  await put('config/rate', '1');

  for (const dryRun of [true, false])
    await assert.rejects(set('rate@prod', '2', { dryRun }), { code: 'CONFLICT', detail: IS_PLAIN.detail });
});

test('a write past the servers reaches no reader, is undone, and stays as a refused version', async () => {
  const server = await startAlone();
  const { cluster, member, configs, set, get, keys, lines, wait } = server;
  for (const db of ['retired', 'good']) await set('orders', `"${db}"`);

  for (const value of ['{"db":', undefined, '"good"']) {
    const key = utf8('config/orders');
    await wait<unknown>(
      value ? member.api.put({ key, value: utf8(value) }) : member.api.deleteRange({ key }),
    );
    assert.equal(await get('orders'), '"good"');
    await cluster.run(REVIEWED_MS);
    assert.deepEqual(await keys('config/'), { 'config/orders': '"good"' });
  }

  assert.deepEqual((await listTexts(server, 'orders')).slice(2), ['3 refused {"db":', '4 refused deleted']);
  assert.match(JSON.stringify(lines), /"config":"orders".*key is undone/);
  await wait(configs.rollback(toId('orders'), 3, {}, OWN));
  assert.equal(await get('orders'), '"{\\"db\\":"');
});

test('a change that follows such a write at once does not lose it', async () => {
  const server = await startAlone();
  const { cluster, member, set, keys, wait } = server;
  await set('orders', '1');

  await wait(putAll(member.api, { 'config/orders': '2' }));
  await set('orders', '3');
  await cluster.run(REVIEWED_MS);

  assert.deepEqual(await keys('config/'), { 'config/orders': '3' });
  assert.deepEqual(await listTexts(server, 'orders'), ['1 promoted 1', '2 promoted 3', '3 refused 2']);
});

test('writes from while no server ran are undone, also after a compaction', async () => {
  const { cluster, member, set, stop, wait } = await startAlone();
  const names = ['changed', 'deleted', 'kept'];
  for (const name of names) await set(name, '1');
  stop();
  await wait(putAll(member.api, { 'config/changed': '2' }));
  const { revision } = await wait(member.api.deleteRange({ key: utf8('config/deleted') }));
  await wait(member.api.compact({ revision }));

  const { configs, keys } = startServer(cluster, member);
  await cluster.run(REVIEWED_MS);

  assert.deepEqual(Object.values(await keys('config/')), ['1', '1', '1']);
  assert.deepEqual(
    names.map((name) => configs.table.getHead(toId(name))?.last),
    [2, 2, 1],
  );
});

test('the history of 1.0.0-rc.2 is imported whole, with the direct writes that followed it', async () => {
  const at = '2026-01-02T03:04:05.000Z';
  const repeated = '{"rate":1,"rate":7,"id":12345678901234567890}';
  const server = await startAlone(async (cluster, api) => {
    await cluster.wait(setAsBefore(api, 'orders', 7, { text: repeated, by: 'alice', at, note: 'first' }));
    await cluster.wait(setAsBefore(api, 'orders', 8, { text: '{"rate":8}', by: 'bob', at }));
    await cluster.wait(setAsBefore(api, 'orders', 9, { text: '{"rate":9}', by: 'bob', at }));
    await cluster.wait(setAsBefore(api, 'orders', 10, { text: '{"rate":8}', by: 'bob', at, restores: 8 }));
    await cluster.wait(setAsBefore(api, 'gone', 1, { text: '1', by: 'bob', at }));
    await cluster.wait(api.deleteRange({ key: utf8('config/gone') }));
    await cluster.wait(setAsBefore(api, 'curled', 1, { text: '1', by: 'bob', at }));
    for (const value of ['2', '3', '{']) await cluster.wait(putAll(api, { 'config/curled': value }));
  });
  const { configs, get, versions, keys, wait } = server;
  const copies = await keys('config/orders');

  const history = await versions('orders');
  assert.deepEqual(
    history.map(({ version, by, restores }) => [version, by, restores]),
    [
      [10, 'bob', 8],
      [9, 'bob', undefined],
      [8, 'bob', undefined],
      [7, 'alice', undefined],
    ],
  );
  assert.deepEqual([history[3]?.at, history[3]?.note], [at, 'first']);
  assert.deepEqual(await keys('config/orders'), copies);
  assert.deepEqual(await listTexts(server, 'curled'), [
    '1 promoted 1',
    '2 promoted 2',
    '3 promoted 3',
    '4 refused {',
  ]);
  assert.deepEqual([await get('curled'), (await keys('config/curled'))['config/curled']], ['3', '3']);
  assert.deepEqual(await listTexts(server, 'gone'), ['1 promoted 1', '2 promoted deleted']);

  await wait(configs.rollback(toId('orders'), undefined, {}, OWN));
  assert.equal(await get('orders'), '{"rate":7,"id":12345678901234567890}');
});
