import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions, RangeRequest, TxnRequest } from '@muster/kv';
import { json, putJson, testV1 } from '../../../test/v1-harness.ts';

const INSTANCE = '/v1/services/a/instances/1';
const FAILING = {
  'If-Match': '"999"',
  'If-None-Match': '*',
  'If-Unmodified-Since': 'Thu, 01 Jan 1970 00:00:00 GMT',
};

/** A bad body is refused before the preconditions are looked at. The other writes accept a weight. */
const BODIES: Record<string, object> = {
  putRules: { routes: [{ to: [{ version: '1' }] }] },
  startRollout: { version: '2' },
  patchRollout: { state: 'promoted' },
  rollBackConfig: {},
};

function start() {
  const rig = testV1();
  let weight = 1;
  const write = (method: string, headers: Record<string, string> = {}, path = INSTANCE, body?: object) =>
    rig.ask(
      path,
      putJson(body ?? (path.startsWith('/v1/entry') ? { value: '' } : { weight: ++weight }), method, headers),
    );
  return { ...rig, write };
}

const etagOf = (response: Response) => response.headers.get('etag') as string;

test('every write evaluates the preconditions that it declares, and refuses the others', async (t) => {
  const { v1, api, configs, write } = start();
  configs.follow(() => true, t.signal);
  await write('PUT');
  await write('PUT', {}, '/v1/kv/k');
  // A rollback needs two versions.
  for (let i = 0; i < 2; i++) await write('PUT', { prefer: 'wait' }, '/v1/configs/a');
  await write('PUT', {}, '/v1/services/a/rules', BODIES.putRules);
  const before = api.machine.currentRevision;
  for (const { id, method, path, parameters } of v1.document.operations.values()) {
    if (method === 'get') continue;
    const url = path
      .replace(/(kv|entry|put|delete)$/, '$1?key=k')
      .replace('{key}', 'k')
      .replace('{name}', 'a')
      .replace('{id}', '1');
    for (const [name, value] of Object.entries(FAILING)) {
      const response = await write(method.toUpperCase(), { [name]: value }, url, BODIES[id]);
      const isDeclared = parameters.some((parameter) => parameter.name === name);
      assert.equal(
        response.status,
        isDeclared ? 412 : 400,
        `${id} with ${name}: ${await response.clone().text()}`,
      );
      if (!isDeclared)
        assert.match(String((await json(response)).detail), RegExp(`^${name} is not supported`));
    }
  }
  assert.equal(api.machine.currentRevision, before);
});

test('deleting a selection and a dry run refuse preconditions', async () => {
  const { write } = start();
  for (const query of ['prefix=k', 'key=k&dryRun=true']) {
    for (const [name, value] of Object.entries(FAILING)) {
      assert.equal((await write('DELETE', { [name]: value }, `/v1/kv?${query}`)).status, 400, name);
    }
  }
});

test('reads accept preconditions that they do not declare', async () => {
  const { ask } = start();
  for (const method of ['GET', 'HEAD']) {
    assert.equal((await ask('/v1/leases', { method, headers: FAILING })).status, 200);
  }
});

test('an instance is created, replaced and deleted by compare-and-set', async (t) => {
  const { api, write } = start();
  assert.equal((await write('PUT', { 'if-match': '*' })).status, 412);
  assert.deepEqual((await api.leaseLeases()).leases, []);
  const first = await write('PUT', { 'if-none-match': '*' });
  assert.equal(first.status, 201);
  const second = await write('PUT', { 'if-match': etagOf(first) });
  assert.equal(second.status, 200);
  const renewals = t.mock.method(api, 'leaseKeepAlive').mock;
  for (const method of ['PUT', 'PATCH', 'DELETE']) {
    for (const headers of [
      { 'if-match': etagOf(first) },
      { 'if-match': etagOf(second).replace(/-.*/, '-0123"') },
      { 'if-none-match': etagOf(second) },
    ]) {
      const refused = await write(method, headers);
      assert.deepEqual([refused.status, etagOf(refused)], [412, etagOf(second)], method);
    }
  }
  assert.equal(renewals.callCount(), 0);
  const current = { 'if-match': etagOf(second) };
  assert.equal((await write('DELETE', current, `${INSTANCE}?leaseId=1`)).status, 409);
  assert.equal((await write('DELETE', current)).status, 204);
  assert.equal((await write('DELETE', current)).status, 404);
});

test('a precondition is evaluated again if the instance changes just before the write', async (t) => {
  for (const [method, done] of [
    ['PUT', 200],
    ['PATCH', 200],
    ['DELETE', 204],
  ] as const) {
    const { api, write } = start();
    const txn = api.txn.bind(api);
    const overtaken = async (request: TxnRequest) => {
      mock.restore();
      await write('PUT');
      return txn(request);
    };
    const etag = etagOf(await write('PUT'));
    let { mock } = t.mock.method(api, 'txn', overtaken);
    assert.equal((await write(method, { 'if-match': etag })).status, 412, method);
    mock = t.mock.method(api, 'txn', overtaken).mock;
    assert.equal((await write(method, { 'if-match': '*' })).status, done, method);
  }
});

test('a precondition on an instance requires read permission', async (t) => {
  const { api, write } = start();
  assert.equal((await write('PUT')).status, 201);
  const range = api.range.bind(api);
  t.mock.method(api, 'range', (request: RangeRequest, call?: EtcdCallOptions) =>
    call?.internal ? range(request) : Promise.reject(new KvError('PERMISSION_DENIED')),
  );
  for (const method of ['PUT', 'DELETE'])
    assert.equal((await write(method, { 'if-match': '"999"' })).status, 403);
});
