import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import type { Instance, InstanceList, OverrideList } from '@muster/contract';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

const AT = '/v1/services/config/instances/a';

function registry() {
  const { api, ask } = testV1();
  return {
    api,
    ask,
    raw: (path: string, document: object) =>
      api.put({ key: utf8(`/muster/default/services/${path}`), value: utf8(JSON.stringify(document)) }),
    patch: (body: object) => json<Instance>(ask(AT, putJson(body, 'PATCH'))),
    overrides: async () =>
      (await json<OverrideList>(ask('/v1/overrides'))).overrides.map((one) => [one.override, one.applied]),
  };
}

test('exactly the keys that the API can name are instances', async () => {
  const { ask, raw } = registry();
  for (const path of ['config/x/y', 'config/x y', 'config/..', `config/${'x'.repeat(129)}`, 'con fig/a'])
    await raw(path, { url: 'http://a:1' });
  assert.equal((await ask('/v1/services/config/pick')).ok, false);
  assert.deepEqual((await json(ask('/v1/services'))).services, []);
  await ask('/v1/services/config/instances/override', putJson({}));
  const { instances } = await json<InstanceList>(ask('/v1/services/config/instances'));
  assert.deepEqual(
    instances.map(({ id }) => id),
    ['override'],
  );
});

test('an override that the owner wrote away is listed as not applied, and can be applied or cleared', async () => {
  const { ask, raw, patch, overrides } = registry();
  const rewrite = () => raw('config/a', { url: 'http://a:1' });
  await rewrite();
  await patch({ status: 'down' });
  assert.deepEqual(await overrides(), [[{ status: 'down' }, true]]);
  await rewrite();
  assert.deepEqual(await overrides(), [[{ status: 'down' }, false]]);
  await ask(AT, putJson({ url: 'http://a:1' }));
  assert.equal((await json<Instance>(ask(AT))).status, 'down');
  await rewrite();
  assert.deepEqual((await patch({ weight: 2 })).override, { status: 'down', weight: 2 });
  await rewrite();
  await patch({ status: null, weight: null });
  assert.deepEqual(await overrides(), []);
  await patch({ status: 'down' });
  await rewrite();
  assert.equal((await ask(`${AT}/override`, { method: 'DELETE' })).status, 204);
  assert.deepEqual(await overrides(), []);
});

test("an override that the owner made up does not become the operator's", async () => {
  const { raw, patch, overrides } = registry();
  await raw('config/a', { url: 'http://a:1', override: { weight: 1000 } });
  await patch({ status: 'down' });
  assert.deepEqual(await overrides(), [[{ status: 'down' }, true]]);
});

test('the list of services does not count a malformed document as up', async () => {
  const { ask, raw } = registry();
  await raw('config/a', { url: 'http://a:1' });
  await raw('config/b', ['no document']);
  assert.deepEqual((await json(ask('/v1/services'))).services, [
    { name: 'config', instances: 2, serving: 1, status: { up: 1, malformed: 1 }, health: { unknown: 2 } },
  ]);
});

test('a filter for instances that are up does not select a malformed document', async () => {
  const { ask } = testV1();
  await ask('/v1/kv//muster/default/services/config/bad', { method: 'PUT', body: 'null' });
  const listed = async (query: string) =>
    (await json<{ instances: Instance[] }>(ask(`/v1/services/config/instances${query}`))).instances.length;
  assert.deepEqual([await listed(''), await listed('?status=up')], [1, 0]);
});

test('a patch does not turn a malformed document into an instance that is up', async () => {
  const { api, ask, raw, patch, overrides } = registry();
  await raw('config/a', { url: 'http://a:1' });
  await patch({ weight: 2 });
  await raw('config/a', ['no document']);
  const before = api.machine.currentRevision;
  assert.equal((await ask(AT, putJson({ weight: 3 }, 'PATCH'))).status, 409);
  assert.equal(api.machine.currentRevision, before);
  assert.equal((await ask(`${AT}/override`, { method: 'DELETE' })).status, 204);
  assert.deepEqual(await overrides(), []);
  assert.equal((await json<Instance>(ask(AT))).malformed, true);
});

test('a patch does not make a document malformed by adding to it', async () => {
  const { ask, raw } = registry();
  let sound: object = {};
  for (let count = 4080; count < 4100; count++) {
    await raw('config/a', { url: 'http://a:1', more: Array(count).fill(0) });
    if ((await json<Instance>(ask(AT))).malformed) break;
    sound = { url: 'http://a:1', more: Array(count).fill(0) };
  }
  await raw('config/a', sound);
  const patched = await ask(AT, putJson({ status: 'down' }, 'PATCH'));
  assert.deepEqual([patched.status, (await json<Instance>(ask(AT))).malformed], [409, undefined]);
});

test('a hand-written instance whose URL nobody can call is not up', async () => {
  const { ask, raw } = registry();
  for (const url of ['localhost:80', 'http://', 'http://a/ -o x', 'file:///x', 7]) {
    await raw('config/a', { url });
    assert.equal((await json<Instance>(ask(AT))).status, 'down', String(url));
    assert.equal((await ask('/v1/services/config/pick')).status, 503);
  }
  for (const document of [{}, { url: 'http://a' }, { url: 7, address: 'a', port: 1 }]) {
    await raw('config/a', document);
    assert.equal((await json<Instance>(ask(AT))).status, 'up');
  }
});
