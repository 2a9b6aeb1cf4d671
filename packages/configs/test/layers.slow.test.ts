import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConfigApply, KvError } from '@muster/contract';
import type { WriteOptions } from '../src/index.ts';
import { OWN, type Server, startAlone, startServer, toId } from './servers.ts';

const toFiles = (texts: Record<string, string>) =>
  Object.entries(texts).map(([path, text]) => {
    const { name, ns } = toId(path);
    return { name, ns, format: 'yaml', text, file: `${path}.yaml` } as const;
  });

const apply = (
  { configs, wait }: Server,
  texts: Record<string, string>,
  more: Partial<ConfigApply> = {},
  options: WriteOptions = {},
) => wait(configs.apply({ files: toFiles(texts), ...more }, options, OWN));

test('a store without configurations gets no write', async () => {
  const { cluster, configs, get, put, wait, compact } = await startAlone();
  const { revision } = await put('config/confd/db', '{"host":"db.example.com"}');

  await assert.rejects(get('confd/db'), { code: 'INVALID_CONFIG' });
  assert.deepEqual(await wait(configs.list({ ns: 'default' }, OWN)), { configs: [] });
  await compact();
  await cluster.run(5000);

  assert.equal((await put('other', '')).revision, revision + 1);
});

test('layers merge from the default up, and a namespace never overwrites the default', async () => {
  const { configs, set, get, keys, wait } = await startAlone();
  await set('shared', '{"log":"info","db":{"pool":5,"host":"a"}}');
  await set('shared@prod', 'db: { host: b }', { format: 'yaml' });
  await set('orders', '{ "log": "debug" }');
  await set('orders@prod@alice', 'log = "trace"', { format: 'toml' });

  assert.equal(await get('shared,orders@prod'), '{"log":"debug","db":{"pool":5,"host":"b"}}');
  assert.equal(await get('orders@prod@alice'), '{"log":"trace"}');
  assert.equal(await get('orders@staging'), '{ "log": "debug" }');
  assert.deepEqual(Object.keys(await keys('config/')), ['config/orders', 'config/shared']);

  const { values } = await wait(configs.listOrigins({ names: ['shared', 'orders'], ns: 'prod' }, OWN));
  assert.deepEqual(
    values.map(({ path, layer }) => `${path} ${layer}`),
    ['log 2', 'db.pool 0', 'db.host 1'],
  );

  const list = (query: object) => wait(configs.list({ ns: 'default', ...query }, OWN));
  const first = await list({ all: true, limit: 1 });
  assert.deepEqual(
    [first.next, first.configs[0]?.layers.map(({ lane }) => lane)],
    ['orders', [undefined, 'alice']],
  );
  assert.deepEqual(
    (await list({ after: 'orders' })).configs.map(({ name, layers }) => [name, layers.length]),
    [['shared', 1]],
  );
});

test('a change of the text alone is a version that leaves the value, its hash and the key as they are', async () => {
  const { configs, api, set, wait } = await startAlone();
  const look = async () => ({
    hash: (await wait(configs.read({ names: ['orders'], ns: 'default' }, OWN))).value.hash,
    keyRevision: (await wait(api.range({ key: Buffer.from('config/orders') }))).kvs[0]?.modRevision,
  });
  await set('orders', 'rate: 1', { format: 'yaml' });
  const before = await look();

  const text = '\uFEFF# a second\r\nrate: 1\r\n';
  assert.equal((await set('orders', text, { format: 'yaml' })).layers[0]?.version, 2);
  assert.equal((await set('orders', text, { format: 'yaml' })).state, 'unchanged');

  assert.deepEqual(await look(), before);
  assert.equal((await wait(configs.readSource(toId('orders'), undefined, OWN))).text, text);
});

test('repeated rollbacks go further back, a deletion can be rolled back, and no number is used twice', async () => {
  const { configs, set, get, versions, keys, wait } = await startAlone();
  const rollback = (version?: number) => wait(configs.rollback(toId('orders'), version, {}, OWN));
  for (const rate of [1, 2, 3]) await set('orders', `{"rate":${rate}}`);

  await rollback();
  assert.equal(await get('orders'), '{"rate":2}');
  await rollback();
  assert.equal(await get('orders'), '{"rate":1}');
  await assert.rejects(rollback(), { code: 'NOT_FOUND' });

  await rollback(3);
  await wait(configs.delete(toId('orders'), {}, OWN));
  assert.deepEqual(
    [await get('orders'), (await keys('config/orders'))['config/orders']],
    [undefined, undefined],
  );
  await assert.rejects(wait(configs.delete(toId('orders'), {}, OWN)), { code: 'NOT_FOUND' });

  await rollback();
  assert.equal(await get('orders'), '{"rate":3}');
  const history = (await versions('orders')).map(({ version, restores, deleted }) => [
    version,
    deleted ?? restores,
  ]);
  assert.deepEqual(history.slice(0, 5), [
    [8, 6],
    [7, true],
    [6, 3],
    [5, 1],
    [4, 2],
  ]);
  assert.deepEqual(await wait(configs.diff(toId('orders'), { from: 1, to: 2 }, OWN)), {
    from: 1,
    to: 2,
    differences: [{ path: 'rate', change: 'changed', before: '1', after: '2' }],
  });
});

test('the rollback of a creation deletes the layer, also one that had a text before', async () => {
  const { configs, set, get, wait } = await startAlone();
  const rollback = () => wait(configs.rollback(toId('orders@prod'), undefined, {}, OWN));
  await set('orders', '{"rate":1}');

  for (const rate of [2, 3]) {
    await set('orders@prod', `{"rate":${rate}}`);
    assert.equal((await rollback()).layers[0]?.deleted, true);
    assert.equal(await get('orders@prod'), '{"rate":1}');
  }
  await rollback();
  assert.equal(await get('orders@prod'), '{"rate":3}');
});

test('a history has 100 versions, and keeps the current one and the target of a rollback however old they are', async () => {
  const { cluster, member, configs, set, get, versions, keys, wait, compact } = await startAlone();
  await set('orders', '{"rate":1}');
  await set('orders', '{"rate":2}');
  for (let at = 0; at < 110; at++) {
    await wait(member.api.put({ key: Buffer.from('config/orders'), value: Buffer.from(`${at}`) }));
    await cluster.run(2500);
    if (at % 50 === 0) await compact();
  }

  const history = await versions('orders');
  assert.deepEqual(
    [history.length, history[0]?.version, history.slice(-3).map(({ version }) => version)],
    [100, 112, [15, 2, 1]],
  );
  assert.equal(Object.keys(await keys('/muster-configs/texts/')).length, 100);
  await wait(configs.rollback(toId('orders'), undefined, {}, OWN));
  assert.equal(await get('orders'), '{"rate":1}');
});

test('values of 900 kB are stored with their copy, and their history is bounded in bytes', async () => {
  const { set, get, versions, keys } = await startAlone();
  const toText = (at: number) => JSON.stringify({ at, text: 'x'.repeat(900_000) });
  for (let at = 1; at <= 20; at++) await set('large', toText(at));

  const copies = await keys('config/large');
  assert.ok((await get('large')) === toText(20) && copies['config/large'] === toText(20));
  assert.equal((await versions('large')).length, 18);
});

test('of many writes with one precondition, one succeeds, and without one all do', async () => {
  const { configs, set, versions, wait } = await startAlone();
  await set('orders', '0');
  const race = (options: WriteOptions) =>
    wait(
      Promise.allSettled(
        [1, 2, 3].map((at) =>
          configs.set(
            { ...toId('orders'), format: 'json', text: `[${at}, ${!options.precondition}]` },
            options,
            OWN,
          ),
        ),
      ),
    );

  const guarded = await race({ precondition: (current) => current?.version === 1 });
  assert.deepEqual(guarded.map((result) => result.status === 'fulfilled' || result.reason.code).sort(), [
    'PRECONDITION_FAILED',
    'PRECONDITION_FAILED',
    true,
  ]);

  assert.ok((await race({})).every(({ status }) => status === 'fulfilled'));
  assert.deepEqual(
    (await versions('orders')).map(({ version }) => version),
    [5, 4, 3, 2, 1],
  );
});

test('apply names the mistakes of all files, and writes none', async () => {
  const server = await startAlone();
  const failed = await apply(server, { a: 'x: 1', b: 'x: 1\nx: 2', c: 'x: [' }).then(
    () => undefined,
    (error: KvError) => error,
  );

  assert.equal(failed?.code, 'BAD_REQUEST');
  assert.match(failed.detail ?? '', /^b\.yaml: line 2: .*; c\.yaml: /);
  assert.deepEqual(await server.keys('/muster-configs/'), {});
});

test('a dry run tells each namespace whose readers would get another value, and writes nothing', async () => {
  const server = await startAlone();
  await apply(server, { a: 'x: 1\nz: 1', 'a@prod': 'x: 2', 'a@test': 'x: 3\nz: 3' });
  const stored = await server.keys('/muster-configs/');

  const { state, effects } = await apply(server, { a: 'x: 7\nz: 7' }, {}, { dryRun: true });

  assert.equal(state, 'planned');
  assert.deepEqual(
    effects?.map(({ ns, differences }) => [ns, ...differences.map(({ path, after }) => `${path}=${after}`)]),
    [
      ['default', 'x=7', 'z=7'],
      ['prod', 'z=7'],
    ],
  );
  assert.deepEqual(await server.keys('/muster-configs/'), stored);
});

test('a large apply is one revision for readers, and another server finishes its copies', async () => {
  const { cluster, member, configs, wait, keys } = await startAlone();
  let isDown = false;
  const failing = startServer(cluster, member, (api) => ({
    txn: (request, call) => (isDown ? new Promise(() => {}) : api.txn(request, call)),
  }));
  const names = Array.from({ length: 400 }, (_, at) => `tenants/${at}`);
  const counts = new Set<number>();
  configs.table.onChange(() => {
    counts.add(names.filter((name) => configs.table.getCurrent(toId(name))).length);
    isDown ||= configs.table.records.headCount > 0;
  });

  const files = toFiles(Object.fromEntries(names.map((name) => [name, `pad: ${'x'.repeat(4000)}`])));
  void failing.configs.apply({ files }, {}, OWN);
  assert.ok(await cluster.run(60_000, () => configs.table.records.headCount === names.length));
  await wait(configs.writer.settle());

  assert.deepEqual([...counts], [0, 400]);
  assert.equal(Object.keys(await keys('config/')).length, 400);
});

test('the texts of an apply that never ended are deleted', async () => {
  const { cluster, member, configs, keys } = await startAlone();
  let calls = 0;
  const failing = startServer(cluster, member, (api) => ({
    txn: (request, call) =>
      request.success[0]?.type === 'put' && ++calls > 2 ? new Promise(() => {}) : api.txn(request, call),
  }));

  void failing.configs.apply(
    { files: toFiles(Object.fromEntries(Array.from({ length: 200 }, (_, at) => [`t${at}`, 'x: 1']))) },
    {},
    OWN,
  );
  await cluster.run(10_000, () => calls > 2);
  assert.notDeepEqual(await keys('/muster-configs/texts/'), {});

  for (let second = 0; second < 400 && configs.table.records.staging.size > 0; second++) {
    cluster.clock.advance(1000);
    await cluster.run(10);
  }
  assert.deepEqual(await keys('/muster-configs/'), {});
});

test('the value before a given one skips changes of text, and follows all layers', async () => {
  const { configs, set, wait } = await startAlone();
  await set('orders', '{"a":1}');
  await set('orders@prod', '{"b":1}');
  await set('orders', '{"a":2}');
  await set('orders', '{ "a": 2 }');
  const selection = { names: ['orders'], ns: 'prod' };

  let { value } = await wait(configs.read(selection, OWN));
  for (const expected of ['{"a":1,"b":1}', '{"a":1}']) {
    value = await wait(
      configs.readBefore(
        selection,
        value.layers.map(({ name, ns, version }) => ({ name, ns, version })),
        OWN,
      ),
    );
    assert.equal(value.json, expected);
  }
  await assert.rejects(
    wait(configs.readBefore(selection, [{ name: 'orders', ns: 'default', version: 1 }], OWN)),
    { code: 'NOT_FOUND' },
  );
});

test('a store with a new epoch skips the numbers that may have been used since its backup', async () => {
  const { cluster, member, set } = await startAlone();
  await set('orders', '1');
  await cluster.run(2000);
  cluster.crash(member);
  cluster.start(member, { forceNewCluster: true });
  await cluster.elect();
  const restored = startServer(cluster, member);

  const [first = 0, second] = [await restored.set('orders', '2'), await restored.set('orders', '3')].map(
    ({ layers }) => layers[0]?.version,
  );
  assert.ok(first > 1001 && second === first + 1, `${first}, ${second}`);
});
