/** After an `apply` the store agrees with the folder, or the result names each difference. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EtcdCallOptions } from '@muster/kv';
import { login, withUsers } from '../../member/test/auth-harness.ts';
import type { ApplyRequest } from '../src/store/apply.ts';
import { OWN, type Server, startAlone, toId } from './servers.ts';

const SHOP = 'git.example/shop/config';
const BILLING = 'git.example/billing/config';

type More = Partial<ApplyRequest> & { readonly call?: EtcdCallOptions; readonly dryRun?: boolean };

/** Resolves with what has become of each layer, as in `a@prod deleted` or `b@default edited`. */
async function apply(
  { configs, wait }: Server,
  owner: string | undefined,
  texts: Record<string, string>,
  { call = OWN, dryRun, ...more }: More = {},
): Promise<string[]> {
  const files = Object.entries(texts).map(([path, text]) => {
    const { name, ns, lane } = toId(path);
    return { name, ns, ...(lane && { lane }), format: 'yaml', text } as const;
  });
  const request = { files, ...(owner && { owner }), ...more };
  const { state, layers, drift = [] } = await wait(configs.apply(request, { dryRun }, call));

  const changed = state === 'unchanged' ? [] : layers;
  return [
    ...changed.map(({ name, ns, deleted }) => `${name}@${ns} ${deleted ? 'deleted' : 'written'}`),
    ...drift.map(({ name, ns, cause }) => `${name}@${ns} ${cause}`),
  ];
}

test('a layer goes with its file, also the last of a namespace, and those of other folders stay', async () => {
  const server = await startAlone();
  await apply(server, SHOP, { a: 'x: 1', 'a@prod': 'x: 2', b: 'x: 1' });
  await apply(server, BILLING, { c: 'x: 1', 'a@test': 'x: 3' });

  assert.deepEqual(await apply(server, SHOP, { a: 'x: 1' }, { prune: true }), [
    'a@prod deleted',
    'b@default deleted',
  ]);
  assert.deepEqual(await apply(server, undefined, { d: 'x: 1' }, { prune: true }), ['d@default written']);
  assert.deepEqual([await server.get('a@prod'), await server.get('a@test')], ['{"x":1}', '{"x":3}']);
  assert.deepEqual(await apply(server, SHOP, { a: 'x: 1', b: 'x: 1' }), ['b@default written']);
});

test('a new file is a secret in a folder of secrets, or in the place of one', async () => {
  const server = await startAlone();
  const toFile = (name: string, secret?: true) =>
    ({ name, format: 'yaml', text: 'x: 1', ...(secret && { secret }) }) as const;
  const listSecrets = async (owner: string, ...files: ReturnType<typeof toFile>[]) => {
    const { layers } = await server.wait(server.configs.apply({ files, owner }, {}, OWN));
    return layers.filter(({ secret, deleted }) => secret && !deleted).map(({ name }) => name);
  };

  await listSecrets(SHOP, toFile('db', true));
  assert.deepEqual(await listSecrets(SHOP, toFile('db'), toFile('api')), ['api']);

  await listSecrets(BILLING, toFile('rates'), toFile('bank', true));
  assert.deepEqual(await listSecrets(BILLING, toFile('rates'), toFile('bank'), toFile('fees')), []);
  assert.deepEqual(await listSecrets(BILLING, toFile('rates'), toFile('fees'), toFile('iban')), ['iban']);
});

test('a request for some names, namespaces or a lane deletes nothing beyond them', async () => {
  const server = await startAlone();
  await apply(server, SHOP, { a: 'x: 1', b: 'x: 1', 'a@prod': 'x: 1', 'a@test': 'x: 1' });
  await apply(server, SHOP, { 'a@prod@ann': 'x: 1', 'b@test@ann': 'x: 1' }, { lane: 'ann' });

  assert.deepEqual(await apply(server, SHOP, { 'a@prod@ann': 'x: 1' }, { lane: 'ann' }), ['b@test deleted']);
  assert.deepEqual(await apply(server, SHOP, {}, { namespaces: ['test'] }), ['a@test deleted']);
  assert.deepEqual(await apply(server, SHOP, {}, { names: ['b*'] }), ['b@default deleted']);
});

test('an edit by hand holds only its own layer, until the file agrees or overwrites it', async () => {
  const server = await startAlone();
  await apply(server, SHOP, { a: 'x: 1', b: 'x: 1', c: 'x: 1' });
  for (const name of ['a', 'c']) await server.set(name, '{"x":5}');

  const drift = ['a@default edited', 'c@default unfiled'];
  assert.deepEqual(await apply(server, SHOP, { a: 'x: 1', b: 'x: 2' }, { dryRun: true }), [
    'b@default written',
    ...drift,
  ]);
  assert.deepEqual(await apply(server, SHOP, { a: 'x: 1', b: 'x: 2' }), ['b@default written', ...drift]);
  assert.deepEqual([await server.get('a'), await server.get('b')], ['{"x":5}', '{"x":2}']);

  assert.deepEqual(await apply(server, SHOP, { a: 'x: 5', b: 'x: 2' }), [
    'a@default written',
    'c@default unfiled',
  ]);
  assert.deepEqual(await apply(server, SHOP, { a: 'x: 5', b: 'x: 2' }, { overwrite: true }), [
    'c@default deleted',
  ]);
});

test('a layer by hand is drift if the folder has its name and its namespace, and is never deleted', async () => {
  const server = await startAlone();
  const folder = { a: 'x: 1', 'b@prod': 'x: 1' };
  await apply(server, SHOP, folder);
  for (const path of ['a@prod', 'a@test', 'c@prod', 'a@prod@ann']) await server.set(path, '{"x":0}');

  assert.deepEqual(await apply(server, SHOP, folder, { overwrite: true, prune: true }), ['a@prod unfiled']);
  assert.equal(await server.get('a@prod'), '{"x":0}');
});

test("another folder's layer is taken over only with overwrite", async () => {
  const server = await startAlone();
  await apply(server, SHOP, { a: 'x: 1' });

  assert.deepEqual(await apply(server, BILLING, { a: 'x: 2' }), ['a@default foreign']);
  assert.deepEqual(await apply(server, 'file://host/srv/vault', { a: 'x: 2' }), ['a@default foreign']);
  assert.deepEqual([await apply(server, BILLING, { a: 'x: 1' }), await apply(server, BILLING, {})], [[], []]);

  await apply(server, BILLING, { a: 'x: 1' }, { overwrite: true });
  assert.deepEqual(
    [await apply(server, SHOP, {}), await apply(server, BILLING, {})],
    [[], ['a@default deleted']],
  );
});

for (const former of [undefined, 'file://runner/tmp/1/config'])
  test(`the layers of ${former ?? 'no owner'} are claimed by their files, and named if these have gone`, async () => {
    const server = await startAlone();
    await apply(server, former && 'file://runner/tmp/1/vault', { db: 'x: 1' });
    await apply(server, former, { a: 'x: 1', b: 'x: 1', 'c@prod': 'x: 1' });

    for (let run = 0; run < 2; run++)
      assert.deepEqual(await apply(server, SHOP, { a: 'x: 1', b: 'x: 1' }, { prune: true }), [
        'c@prod unclaimed',
      ]);
    await server.wait(server.configs.delete(toId('c@prod'), {}, OWN));

    assert.deepEqual(await apply(server, SHOP, { a: 'x: 1', b: 'x: 1' }), []);
    assert.deepEqual(await apply(server, SHOP, { a: 'x: 1' }), ['b@default deleted']);
    assert.deepEqual([(await server.versions('a')).length, await server.get('db')], [1, '{"x":1}']);
  });

test('drift confirms no guess of a secret, and neither does a diff of its namespaces', async () => {
  const server = await startAlone((cluster) => withUsers(cluster, [['readwrite', 'config/', 'config0']]));
  const call = await login(server.cluster, server.member, 'ann');
  await server.set('db', '{"password":"hunter1"}', { secret: true });
  await server.set('db@test', '{"password":"hunter1"}');

  assert.deepEqual(await apply(server, SHOP, { db: 'password: hunter1' }, { call }), ['db@default edited']);
  assert.deepEqual(await server.wait(server.configs.diffNamespaces(toId('db'), toId('db@test'), call)), {
    from: 1,
    to: 1,
    hidden: true,
    differences: [{ path: '(hidden)', change: 'changed' }],
  });
});

test('a diff of namespaces needs the permission for both', async () => {
  const server = await startAlone((cluster) => withUsers(cluster, [['read', 'config/a', 'config/b']]));
  const call = await login(server.cluster, server.member, 'ann');
  for (const path of ['a', 'a@prod']) await server.set(path, '{"x":1}');

  await assert.rejects(server.wait(server.configs.diffNamespaces(toId('a'), toId('a@prod'), call)), {
    code: 'PERMISSION_DENIED',
    detail: /namespace prod/,
  });
});
