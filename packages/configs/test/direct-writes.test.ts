import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { EtcdApi, RequestOp } from '@muster/kv';
import { login, withUsers } from '../../member/test/auth-harness.ts';
import { SimCluster } from '../../member/test/sim-cluster.ts';
import { OWN, startAlone, startServer, toId } from './servers.ts';

const putAll = (api: EtcdApi, values: Record<string, string>, call = {}) => {
  const success = Object.entries(values).map(
    ([key, value]): RequestOp => ({ type: 'put', put: { key: utf8(key), value: utf8(value) } }),
  );
  return api.txn({ compare: [], success, failure: [] }, call);
};

/** The transaction with which 4a030255 wrote a version. */
const setAsBefore = (
  api: EtcdApi,
  name: string,
  number: number,
  version: { text: string; [field: string]: unknown },
) => putAll(api, { [`config/${name}`]: version.text, [`config/${name}@${number}`]: JSON.stringify(version) });

test('a direct write is read at once, and a rollback after a compaction returns to the write before it', async () => {
  const { configs, set, get, put, compact, wait } = await startAlone();
  await set('orders', '{"db":"retired"}');
  await put('config/orders', '\uFEFF{"db":"good"}');
  await put('config/orders', '{"db":"typo"}');
  await compact();

  await wait(configs.rollback(toId('orders'), undefined, {}, OWN));
  assert.equal(await get('orders'), '{"db":"good"}');

  await put('config/orders', '1');
  assert.equal(await get('orders'), '1');
  await put('config/orders', undefined);
  assert.equal(await get('orders'), undefined);
});

test('broken JSON and a repeated name are invalid versions, readers keep the last good value, and writing that again mends the key', async () => {
  const { set, get, put, versions, keys } = await startAlone();
  await put('config/orders', '{"rate":900}');
  await put('config/orders', '{"password":"hunter2"');
  await put('config/orders', '{"rate":1,"rate":2}');
  await put('config/orders', '{"rate":1,"rate":2}');

  assert.equal(await get('orders'), '{"rate":900}');
  const history = await versions('orders');
  assert.deepEqual(
    history.map(({ state, current }) => [state, current]),
    [
      ['invalid', undefined],
      ['invalid', undefined],
      ['promoted', true],
    ],
  );
  assert.doesNotMatch(JSON.stringify(history), /hunter2/);
  assert.deepEqual(
    Object.keys(await keys('config/')),
    ['config/orders'],
    'a key that was only written directly gets no neighbours',
  );

  await set('orders', '{"rate":900}');
  assert.equal((await keys('config/'))['config/orders'], '{"rate":900}');
});

test('a key whose lease expires is deleted, and the same value again is no version', async () => {
  const { cluster, api, get, versions, wait } = await startAlone();
  const { id: lease } = await wait(api.leaseGrant({ id: 0n, ttlSeconds: 3 }));
  for (const _ of [1, 2]) {
    await wait(api.put({ key: utf8('config/flag'), value: utf8('true'), lease }));
    assert.equal(await get('flag'), 'true');
  }

  await cluster.run(5000);
  assert.deepEqual(
    (await versions('flag')).map(({ deleted }) => deleted),
    [true, undefined],
  );
});

test('keys that are written together are adopted together', async () => {
  const { cluster, member, configs, set, wait } = await startAlone();
  await set('a', '0');
  await set('b', '0');
  const seen = new Set<string>();
  configs.table.subscribe(['default/a', 'default/b'], () =>
    seen.add(
      configs.table
        .select({ names: ['a', 'b'], ns: 'default' })
        .map(({ version }) => version)
        .join(),
    ),
  );

  await wait(putAll(member.api, { 'config/a': '1', 'config/b': '1' }));
  await cluster.run(1000);

  assert.deepEqual([...seen], ['2,2']);
});

test('the history of 4a030255 is imported whole, with the direct writes that followed it', async () => {
  const at = '2026-01-02T03:04:05.000Z';
  const { configs, get, versions, keys, wait } = await startAlone(async (cluster, api) => {
    await cluster.wait(
      setAsBefore(api, 'orders', 7, { text: '{"rate":1,"rate":7}', by: 'alice', at, note: 'first' }),
    );
    await cluster.wait(setAsBefore(api, 'orders', 8, { text: '{"rate":8}', by: 'bob', at }));
    await cluster.wait(setAsBefore(api, 'orders', 9, { text: '{"rate":9}', by: 'bob', at }));
    await cluster.wait(setAsBefore(api, 'orders', 10, { text: '{"rate":8}', by: 'bob', at, restores: 8 }));
    await cluster.wait(setAsBefore(api, 'gone', 1, { text: '1', by: 'bob', at }));
    await cluster.wait(api.deleteRange({ key: utf8('config/gone') }));
    await cluster.wait(setAsBefore(api, 'curled', 1, { text: '1', by: 'bob', at }));
    for (const value of ['2', '3']) await cluster.wait(putAll(api, { 'config/curled': value }));
  });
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
  assert.deepEqual(
    (await versions('curled')).map(({ version }) => version),
    [3, 2, 1],
  );
  assert.deepEqual(
    (await versions('gone')).map(({ deleted }) => deleted),
    [true, undefined],
  );

  await wait(configs.rollback(toId('orders'), undefined, {}, OWN));
  assert.equal(await get('orders'), '{"rate":7}');
});

test("an earlier release's command keeps its number and its note, and its author counts as a claim", async () => {
  const { api, set, versions, wait } = await startAlone();
  await set('orders', '1');

  for (const name of ['orders', 'new']) {
    await wait(setAsBefore(api, name, 2, { text: '2', by: 'alice', note: 'why' }));
    const [{ version, by, for: actsFor, note } = assert.fail()] = await versions(name);
    assert.deepEqual([version, by, actsFor, note], [2, undefined, 'alice', 'why']);
  }
});

test('a direct write has its login as author, also if another server adopts it first', async () => {
  const cluster = new SimCluster(3, 1);
  await withUsers(cluster, [['readwrite', 'config/', 'config0']]);
  const [first, second] = cluster.members.map((member) => startServer(cluster, member));
  assert.ok(first && second);
  const ann = await login(cluster, first.member, 'ann');
  await first.put('config/orders', '1', ann);
  await cluster.run(1000);

  const { revision } = await first.wait(
    first.member.api.put({ key: utf8('config/orders'), value: utf8('2') }, ann),
  );
  assert.equal(await second.get('orders'), '2');
  first.configs.directWrites.noteAuthor(revision, ['orders'], ann);
  await cluster.run(1000);

  assert.deepEqual(
    (await second.versions('orders')).map(({ by }) => by),
    ['ann', 'ann'],
  );
});

test('writes from while no server ran are found, also after a compaction', async () => {
  const { cluster, member, set, stop, wait } = await startAlone();
  for (const name of ['changed', 'deleted', 'kept']) await set(name, '1');
  stop();
  await wait(putAll(member.api, { 'config/changed': '2' }));
  const { revision } = await wait(member.api.deleteRange({ key: utf8('config/deleted') }));
  await wait(member.api.compact({ revision }));

  const { configs } = startServer(cluster, member);
  await cluster.run(1000);

  assert.deepEqual(
    ['changed', 'deleted', 'kept'].map((name) => configs.table.getCurrent(toId(name))?.version),
    [2, undefined, 1],
  );
});

test('a key that is written at a high rate costs few transactions, and ends with its last value', async () => {
  const { cluster, api, get, put, wait } = await startAlone();
  const { revision: start } = await put('other', '');
  for (let round = 0; round < 20; round++)
    await wait(
      Promise.all(
        Array.from({ length: 100 }, (_, at) =>
          api.put({ key: utf8('config/hot'), value: utf8(`${round * 100 + at}`) }),
        ),
      ),
    );
  await cluster.run(3000);

  assert.equal(await get('hot'), '1999');
  const own = (await put('other', '')).revision - start - 2000;
  assert.ok(own < 100, `${own} transactions`);
});
