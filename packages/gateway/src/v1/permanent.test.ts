import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance, Problem, RegistrationResult } from '@muster/contract';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { json, putJson, testV1 } from '../../test/v1-harness.ts';

const PATH = '/v1/services/db/instances/a';
const AT = { address: '10.0.0.5', port: 5432 };

function setup() {
  const { ask, api } = testV1({ clock: new StoppedClock() });
  return { ask, api, put: (body: object) => ask(PATH, putJson(body)), get: () => json<Instance>(ask(PATH)) };
}

test('a permanent instance has no lease, can be drained, and stays until it is deregistered', async () => {
  const { ask, api, put, get } = setup();
  const first = await json<RegistrationResult>(put({ ...AT, permanent: true }));
  assert.deepEqual(Object.keys(first), ['service', 'id', 'revision', 'modRevision']);
  assert.deepEqual(await json(put({ permanent: true, ...AT })), first);
  assert.deepEqual((await api.leaseLeases()).leases, []);
  await ask(PATH, putJson({ status: 'draining' }, 'PATCH'));
  await put({ ...AT, permanent: true, zone: 'z' });
  const { permanent, status, zone, ttl } = await get();
  assert.deepEqual([permanent, status, zone, ttl], [true, 'draining', 'z', undefined]);
  assert.equal((await ask(`${PATH}?leaseId=1`, { method: 'DELETE' })).status, 409);
  assert.equal((await ask(PATH, { method: 'DELETE' })).status, 204);
});

test('a permanent instance takes a leased one over, and then refuses leases and heartbeats', async () => {
  const { ask, api, put, get } = setup();
  await put(AT);
  await put({ ...AT, permanent: true });
  assert.deepEqual([(await get()).leaseId, (await api.leaseLeases()).leases], [undefined, []]);
  for (const refused of [await put(AT), await ask(`${PATH}/heartbeat`, { method: 'POST' })]) {
    assert.equal(refused.status, 409);
    assert.match((await json<Problem>(refused)).detail ?? '', /is permanent.*deregister it first/);
  }
});

test('a check that no server runs is shown with its defaults, gets no calls, and names the flag', async () => {
  const { ask, put, get } = setup();
  const { warning = '' } = await json<RegistrationResult>(
    put({ ...AT, health: 'passing', check: { http: '/' } }),
  );
  assert.match(warning, /--health-check-networks/);
  const { check, status, health, verdict } = await get();
  assert.deepEqual(check, { http: '/', interval: '10s', timeout: '2s', failures: 3, passes: 2 });
  assert.deepEqual([status, health, verdict?.hasPassed], ['starting', 'critical', false]);
  assert.equal((await ask('/v1/services/db/pick')).status, 503);
});

test('what cannot work is refused with the field', async () => {
  const { put } = setup();
  const cases: [object, RegExp][] = [
    [{ permanent: true, ttl: 10 }, /permanent: expected neither ttl/],
    [{ verdict: { health: 'passing' } }, /verdict: expected one of the fields/],
    [{ check: {} }, /exactly one of/],
    [{ check: { tcp: true, grpc: true } }, /exactly one of/],
    [{ check: { tcp: false } }, /tcp: expected true/],
    [{ check: { http: 'http://other/' } }, /a path such as/],
    [{ check: { http: '/a\r\nb: c' } }, /a path such as/],
    [{ check: { tcp: true, interval: '10ms' } }, /interval: expected 1s to 1h/],
    [{ check: { tcp: true, timeout: '11s' } }, /no more than the interval/],
    [{ check: { tcp: true, headers: { a: 'secret' } } }, /headers: expected http or grpc/],
    [{ check: { http: '/', header: { a: 'secret' } } }, /a check with members out of/],
    [{ check: { http: '/', headers: ['a: secret'] } }, /headers: expected 1 to 16/],
    [{ check: { http: '/', headers: { a: 'secret', A: 'secret' } } }, /different names/],
    [{ check: { http: '/', headers: { 'a: secret': 'b' } } }, /names of letters/],
    [{ check: { http: '/', headers: { a: 'secret\n' } } }, /for a a text of/],
    [{ check: { http: '/', headers: { Connection: 'close' } } }, /no Connection/],
    [{ check: { http: '/', headers: { Host: 'http://secret' } } }, /for Host a name such as/],
    [{ check: { http: '/', headers: { Host: '(hidden)' } } }, /their real values/],
    [{ port: undefined, check: { tcp: true } }, /a host and a port/],
  ];
  for (const [fields, expected] of cases) {
    const { status, detail = '' } = await json<Problem>(put({ ...AT, ...fields }));
    assert.equal(status, 400, JSON.stringify(fields));
    assert.match(detail, expected);
    assert.doesNotMatch(detail, /secret/);
  }
});

test('an instance whose stored check is invalid is down', async () => {
  const { ask, get } = setup();
  await ask('/v1/kv//muster/default/services/db/a', putJson({ ...AT, check: { tcp: true, interval: 0 } }));
  assert.equal((await get()).status, 'down');
});
