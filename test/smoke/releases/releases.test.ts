/** Neighbouring releases work together. test/stress/upgrade does the same with a real earlier build. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { after, before, describe, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Problem } from '@muster/contract';
import { connect, type MusterError } from '@muster/sdk';
import {
  getInstance,
  listLanes,
  putInstance,
  putLanes,
  putRules,
  send,
  startRollout,
} from '@muster/sdk/admin';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { SERVER_SOURCES } from '../../support/programs.ts';
import { countTraffic } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

const NEWEST = ['loadProbes', 'healthReason'];

/** Returns the environment of a process that lacks these fields. */
const removeFields = (...names: string[]) => ({
  NODE_OPTIONS: `--import=${new URL(`older-schema.child.ts?${names.join('&')}`, import.meta.url)}`,
});

function openClient(t: TestContext, { endpoints }: MusterCluster) {
  const warnings: string[] = [];
  const logger = { debug() {}, info() {}, error() {}, warn: (text: string) => void warnings.push(text) };
  const muster = connect({ endpoints, logger });
  t.after(() => muster.close());
  const register = (name: string, options: object = {}) => {
    const server = createServer((_, response) => response.end(name)).listen(0, '127.0.0.1');
    t.after(() => server.close());
    return muster.services.register({ name, server, shutdown: false, ...options });
  };
  const call = async (name: string) => (await muster.fetch(`http://${name}.muster/`)).text();
  const listOmitted = () =>
    warnings.flatMap((text) => /does not offer (\w+)\. It is left out/.exec(text)?.[1] ?? []);
  return { muster, register, call, listOmitted };
}

describe('neighbouring releases', { concurrency: true }, () => {
  let older: MusterCluster;
  let current: MusterCluster;
  before(async () => {
    [older, current] = await Promise.all([
      startMuster(1, { server: SERVER_SOURCES, env: removeFields(...NEWEST, 'warmup', 'lane') }),
      startMuster(1),
    ]);
  });
  after(() => Promise.all([older?.close(), current?.close()]));

  test('this SDK silently leaves out the fields that it adds by itself', async (t) => {
    const { muster, register, call, listOmitted } = openClient(t, older);
    const { id } = await register('quiet', { health: () => ({ health: 'warning', reason: 'a full disk' }) });
    assert.equal(await call('quiet'), 'quiet');
    const { body } = await send(muster, getInstance({ service: 'quiet', id }));
    assert.deepEqual([body.health, body.healthReason, body.loadProbes], ['warning', undefined, undefined]);
    assert.deepEqual(listOmitted(), []);
  });

  test('this SDK says once that it leaves out a field that the user has asked for', async (t) => {
    const { muster, register, call, listOmitted } = openClient(t, older);
    const registration = await register('asking', { warmup: '30s', loadProbes: true });
    await registration.update({ weight: 2 });
    await register('asking', { warmup: '30s' });
    const fields = { url: 'http://10.0.0.7:5432', permanent: true, warmup: '30s' };
    assert.equal((await send(muster, putInstance({ service: 'db', id: 'a' }, fields))).status, 201);
    assert.equal(await call('asking'), 'asking');
    assert.deepEqual(listOmitted().sort(), ['loadProbes', 'warmup']);
  });

  test("a developer's instance is refused, and not registered without its lane", async (t) => {
    const { muster, register } = openClient(t, older);
    await send(muster, putLanes({ allowed: true }));
    await assert.rejects(register('copy', { lane: 'alice' }), {
      status: 400,
      message: /does not offer lane: upgrade the registry/,
    });
    assert.deepEqual((await muster.services.discover('copy')).instances, []);
  });

  test('a misspelt field is refused, from curl and from the SDK', async (t) => {
    const { muster, register } = openClient(t, current);
    const fields = { url: 'http://10.0.0.7:8080', wieght: 2 };
    const response = await fetch(`${current.endpoints[0]}/v1/services/typo/instances/a`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(fields),
    });
    assert.equal(response.status, 400);
    await assert.rejects(send(muster, putInstance({ service: 'typo', id: 'a' }, fields)), /wieght/);
    await assert.rejects(register('typo', { wieght: 2 }), /wieght/);
  });

  test('the next release can leave out what this member refuses in rules, rollouts and queries', async (t) => {
    const { muster, register, listOmitted } = openClient(t, current);
    await Promise.all(['1', '2'].map((version) => register('next', { version })));
    const service = { service: 'next' };
    const needs = { inRules: 'optional', inRollout: 'optional', inQuery: 'optional' } as const;
    for (const request of [
      putRules(service, { routes: [], inRules: 1 } as never),
      startRollout(service, { version: '2', inRollout: 1 } as never),
      listLanes({ inQuery: 1, traffic: true } as never),
    ]) {
      await assert.rejects(send<unknown>(muster, request), { code: 'BAD_REQUEST' });
      await send<unknown>(muster, { ...request, needs });
    }
    assert.deepEqual(listOmitted(), Object.keys(needs));
  });

  test('a refusal has a code if a name is unknown, and none if a value is bad', async (t) => {
    const { muster } = openClient(t, current);
    const service = { service: 'codes' };
    const instance = { ...service, id: 'a' };
    const url = 'http://10.0.0.7:8080';
    for (const [request, expected] of [
      [putInstance(instance, { url, rack: 1 } as never), ['body', '/rack', 'UNKNOWN_FIELD']],
      [
        putRules(service, { routes: [{ to: [{}], day: 1 }] } as never),
        ['body', '/routes/0/day', 'UNKNOWN_FIELD'],
      ],
      [startRollout(service, { version: '2', 'a/b': 1 } as never), ['body', '/a~1b', 'UNKNOWN_FIELD']],
      [listLanes({ rack: 1 } as never), ['query', '/rack', 'UNKNOWN_FIELD']],
      [{ path: '/v1/next' }, ['path', '', 'UNKNOWN_PATH']],
      [putInstance(instance, { url, weight: -1 }), ['body', '/weight', undefined]],
      [listLanes({ traffic: 'some' } as never), ['query', '/traffic', undefined]],
    ] as const) {
      const { problem } = (await send<unknown>(muster, request).catch((error) => error)) as MusterError;
      const found = (problem as Problem).errors?.map((entry) => [entry.in, entry.pointer, entry.code]);
      assert.deepEqual(found, [expected]);
    }
  });

  test('a request to a path that the member lacks says that the member is older', async (t) => {
    await assert.rejects(send(openClient(t, current).muster, { path: '/v1/next' }), {
      code: 'NOT_FOUND',
      message:
        /is older than this client, and does not offer \/v1\/next: upgrade the registry, or correct the path/,
    });
  });

  test('this member serves an older SDK, which calls and is called by this SDK', async (t) => {
    const { register, call } = openClient(t, current);
    await register('orders', { health: () => ({ health: 'passing', reason: 'all is well' }) });
    const env = { ...process.env, ...removeFields(...NEWEST), MUSTER_ENDPOINTS: current.endpoints.join() };
    const program = fileURLToPath(new URL('older-client.child.ts', import.meta.url));
    const client = new Child(process.execPath, [program], { env });
    t.after(() => client.stop('SIGKILL'));
    await until(() => assert.match(client.output, /registered/));
    assert.equal(await call('legacy'), 'orders');
    const server = current.endpoints[0] as string;
    await until(async () =>
      assert.deepEqual(await countTraffic(server, 'orders', 'service'), { orders: [1, 0] }),
    );
  });
});
