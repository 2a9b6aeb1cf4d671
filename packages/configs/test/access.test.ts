import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EtcdCallOptions, PermissionType } from '@muster/kv';
import { codeOf, login, withUsers } from '../../member/test/auth-harness.ts';
import { OWN, startAlone, toId } from './servers.ts';

const OPERATOR = ['readwrite', 'config/', 'config0'] as const;

async function startWithAnn(...granted: readonly (readonly [PermissionType, string, string?])[]) {
  const server = await startAlone((cluster) => withUsers(cluster, granted));
  const [ann, root] = [
    await login(server.cluster, server.member, 'ann'),
    await login(server.cluster, server.member, 'root'),
  ];
  return { ...server, ann, root };
}

test('a layer that exists and may not be read is an error, and one that does not exist needs no permission', async () => {
  const { configs, set, get, versions, ann, wait } = await startWithAnn(['read', 'config/orders']);
  await set('orders', '{"a":1}');
  await set('other', '1');
  assert.equal(await get('orders@prod', ann), '{"a":1}');

  await set('orders@prod', '{"b":1}');
  await assert.rejects(get('orders@prod', ann), {
    code: 'PERMISSION_DENIED',
    detail: /orders \(namespace prod\)/,
  });
  const codes = await Promise.all(
    [get('other', ann), get('absent', ann), versions('orders', ann)].map(codeOf),
  );
  assert.deepEqual(new Set(codes), new Set(['PERMISSION_DENIED']));
  assert.equal(await codeOf(get('orders', {})), 'USER_EMPTY');
  assert.equal(await codeOf(wait(configs.list({ ns: 'default' }, {}))), 'USER_EMPTY');

  const { configs: listed } = await wait(configs.list({ ns: 'default', all: true }, ann));
  assert.deepEqual(
    listed.map(({ name, layers }) => [name, layers.length]),
    [['orders', 1]],
  );
});

test('the text of a layer needs the permission for its history, because it may have comments', async () => {
  const { configs, set, ann, root, wait } = await startWithAnn(['read', 'config/orders']);
  await set('orders', 'mode: 0644 # why', { format: 'yaml' });
  const read = (call: EtcdCallOptions) =>
    wait(configs.following.read({ names: ['orders'], ns: 'default', format: 'yaml' }, call));

  assert.equal((await read(root)).value.json, '"mode: 0644 # why"');
  await assert.rejects(read(ann), { code: 'PERMISSION_DENIED', detail: /the history of orders/ });
});

test('a pipeline publishes only to its namespace, as its login', async () => {
  const { configs, set, versions, lines, ann, wait } = await startWithAnn([
    'readwrite',
    'config/@staging/',
    'config/@staging0',
  ]);
  await set('orders@staging', '1', { call: ann, for: 'alice', note: 'why' });

  const [{ by, for: actsFor, note } = assert.fail()] = await versions('orders@staging', ann);
  assert.deepEqual([by, actsFor, note], ['ann', 'alice', 'why']);
  assert.partialDeepStrictEqual(lines, [{ user: 'ann', action: 'set', layers: ['staging/orders@1'] }]);

  const files = ['staging', 'prod'].map((ns) => ({ name: 'orders', ns, format: 'json', text: '2' }) as const);
  await assert.rejects(wait(configs.apply({ files }, {}, ann)), {
    code: 'PERMISSION_DENIED',
    detail: /namespace prod/,
  });
  await assert.rejects(set('orders', '1', { call: ann }), { code: 'PERMISSION_DENIED' });
  assert.equal((await versions('orders@staging')).length, 1);
});

test("a client that may not write a configuration's key gets the store's refusal", async () => {
  const { set, put, ann } = await startWithAnn(['read', 'config/orders']);
  await set('orders', '1');

  for (const value of ['2', undefined])
    assert.equal(await codeOf(put('config/orders', value, ann)), 'PERMISSION_DENIED');
});

test('an operator sees the versions of a secret, and no name, value, hash or hint of one', async () => {
  const { configs, set, get, put, versions, keys, ann, wait } = await startWithAnn(OPERATOR);
  const id = toId('db');
  for (const password of ['hunter1', 'hunter2', 'hunter3'])
    await set('db', `{"user":"u","password":"${password}"}`, { secret: password === 'hunter1' });
  const guess = (password: string, dryRun: boolean) =>
    set('db', `{"user":"u","password":"${password}"}`, { call: ann, dryRun });

  assert.deepEqual(await keys('config/'), {});
  assert.deepEqual(
    (await versions('db', ann)).map(({ version }) => version),
    [3, 2],
  );
  assert.doesNotMatch(JSON.stringify(await keys('/muster-configs/')), /hunter1|"password",|\["password/);
  const codes = await Promise.all(
    [get('db', ann), wait(configs.readSource(id, 2, ann)), wait(configs.readVersion(id, undefined, ann))].map(
      codeOf,
    ),
  );
  assert.deepEqual(new Set(codes), new Set(['PERMISSION_DENIED']));

  assert.deepEqual(await wait(configs.diff(id, {}, ann)), {
    from: 2,
    to: 3,
    hidden: true,
    differences: [{ path: '(hidden)', change: 'changed' }],
  });
  assert.doesNotMatch(
    JSON.stringify(await wait(configs.listOrigins({ names: ['db'], ns: 'default' }, ann))),
    /hunter|password/,
  );
  await assert.rejects(put('config/db', '{}', ann), { code: 'CONFLICT' });

  const [right, wrong] = [await guess('hunter3', true), await guess('other', true)];
  assert.deepEqual([right.state, right.layers, right.effects], [wrong.state, wrong.layers, wrong.effects]);
  assert.deepEqual((await guess('hunter3', false)).layers[0]?.fields.changed, ['(hidden)']);
});

test('marking a name takes the right to publish all its layers, and removes its copies and older versions', async () => {
  const { configs, set, get, versions, keys, ann, wait } = await startWithAnn([
    'readwrite',
    'config/@staging/',
    'config/@staging0',
  ]);
  for (const text of ['{"a":1}', '{"a":2}']) await set('db', text);
  const mark = (call: EtcdCallOptions) => set('db@staging', '{"b":1}', { secret: true, call });
  await assert.rejects(mark(ann), { code: 'PERMISSION_DENIED' });

  await assert.rejects(mark(OWN), {
    code: 'UNPROCESSABLE',
    detail: /^db would become a secret with its public/,
  });
  await set('db@staging', '{"b":1}');
  await set('db', '{"a":5}', { secret: true });
  assert.deepEqual(
    [await keys('config/'), await get('db'), (await versions('db')).length],
    [{}, '{"a":5}', 1],
  );
  assert.equal((await versions('db@staging')).length, 1);
  assert.equal((await set('db@prod', '{}')).layers[0]?.secret, true);

  for (const path of ['db', 'db@staging', 'db@prod']) await wait(configs.delete(toId(path), {}, OWN));
  await set('db', '{"a":3}', { secret: false });
  assert.deepEqual([(await keys('config/'))['config/db'], (await versions('db')).length], ['{"a":3}', 1]);

  assert.equal((await set('db', '{"a":4}')).layers[0]?.secret, undefined);
});

test('a deleted secret is still one when its next password is written', async () => {
  const { configs, set, get, keys, ann, wait } = await startWithAnn(OPERATOR);
  await set('db', '"old"', { secret: true });
  await wait(configs.delete(toId('db'), {}, ann));

  await set('db', '"new"');

  await assert.rejects(get('db', ann), { code: 'PERMISSION_DENIED' });
  assert.deepEqual(await keys('config/'), {});
});

test('a value that reaches the key of a secret past the servers is moved into its history', async () => {
  const { cluster, member, configs, set, get, keys, wait } = await startAlone();
  await set('db', '1', { secret: true });

  await wait(member.api.put({ key: Buffer.from('config/db'), value: Buffer.from('2') }));

  await cluster.run(3000);

  assert.deepEqual([await get('db'), await keys('config/')], ['1', {}]);
  const { version, text } = await wait(configs.readSource(toId('db'), 2, OWN));
  assert.deepEqual([version.state, version.secret, text], ['refused', true, '2']);
});

test('events name the layer, the version, the author and the outcome, for those who may read the layer', async () => {
  const { cluster, member, registry, set, ann, root, wait } = await startWithAnn(['read', 'config/orders']);
  await set('orders', '{"rate":1}', { call: root, note: 'why' });
  await set('orders@prod', '{"rate":2}', { call: root });
  await set('db', '{"password":"hunter2"}', { call: root, secret: true });
  await wait(
    member.api.put({ key: Buffer.from('config/orders'), value: Buffer.from('{"password":hunter2}') }, root),
  );
  await cluster.run(3000);
  const list = async (ns: string, call: EtcdCallOptions) =>
    (await wait(registry.listEvents({ ns }, call))).result.events;
  const listLines = async (ns: string, call: EtcdCallOptions) =>
    (await list(ns, call)).map(({ layer, to, user }) => `${layer?.ns}/${layer?.name}: ${to} by ${user}`);

  const ofDefault = ['default/orders: version 2, refused by undefined', 'default/orders: version 1 by root'];
  assert.deepEqual(await listLines('prod', ann), ofDefault);
  assert.deepEqual((await listLines('prod', root)).slice(1, 3), [
    'default/db: version 1 by root',
    'prod/orders: version 1 by root',
  ]);
  assert.equal((await list('default', root)).length, 3);
  assert.partialDeepStrictEqual((await list('default', ann)).at(-1), {
    state: 'promoted',
    reason: 'why',
    service: 'orders',
  });
  assert.doesNotMatch(JSON.stringify(await list('prod', root)), /hunter/);
});

test('a change names the fields that a layer hides only to those who may read that layer', async () => {
  const { configs, set, ann, root, wait } = await startWithAnn(['read', 'config/orders']);
  const hiding = { name: 'orders', ns: 'prod', readers: 1 };
  const rollout = { ...(await set('orders', '{"a":1}')), hidden: [{ ...hiding, fields: ['a'] }] };

  assert.deepEqual((await wait(configs.disclose(rollout, root))).hidden, rollout.hidden);
  assert.deepEqual((await wait(configs.disclose(rollout, ann))).hidden, [hiding]);
});
