import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Prng, sleep } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Answer, FakeTransport } from '../../test/fake-transport.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { RestClient } from '../transport/rest-client.ts';
import { TransportError } from '../transport/transport.ts';
import { jsonCodec } from './codec.ts';
import { createKv, type PutOptions } from './kv.ts';

/** Puts a key; the connection breaks once the first member has the request, and the next one would answer. */
async function putThroughABreak(options: PutOptions<string>) {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  transport.respond = () =>
    transport.requests.length === 1
      ? Promise.reject(new TransportError('ECONNRESET', true))
      : { status: 200, body: { modRevision: 9 } };
  const endpoints = new Endpoints(['a:1', 'b:1'], clock, prng);
  const kv = createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} }));
  const outcome = await kv.put('key', 'value', options).then(
    ({ modRevision }) => modRevision,
    ({ ambiguous }) => (ambiguous ? 'ambiguous' : 'failed'),
  );
  return { outcome, requests: transport.requests.length };
}

test('a key that has to be absent may be so again after the first attempt: it is not written twice', async () => {
  assert.deepEqual(await putThroughABreak({ ifAbsent: true }), { outcome: 'ambiguous', requests: 1 });
  assert.deepEqual(await putThroughABreak({ ifAbsent: true, idempotent: true }), { outcome: 9, requests: 2 });
});

test('a write that is aborted or closed after it was sent is ambiguous, and a read is not', async () => {
  for (const code of ['ABORTED', 'CLOSED']) {
    const clock = new ManualClock();
    const prng = new Prng(3);
    const transport = new FakeTransport();
    const endpoints = new Endpoints(['a:1'], clock, prng);
    const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
    const kv = createKv(restClient);
    const controller = new AbortController();
    const { signal } = controller;
    transport.respond = () => {
      if (transport.requests.length === 2) code === 'CLOSED' ? restClient.close() : controller.abort();
      return new Promise(() => {});
    };
    const sent = Promise.all([
      assert.rejects(kv.put('key', 'value', { signal }), { code, ambiguous: true }),
      assert.rejects(kv.get('key', { signal }), { code, ambiguous: false }),
    ]);
    clock.advance(0);
    await sent;
    await assert.rejects(kv.put('key', 'value', { signal }), { code, ambiguous: false });
  }
});

test('the entries of a transaction name their store, so that they are safe as ifRevision', async () => {
  const items = [{ key: 'k', value: '', createRevision: 1, modRevision: 1, version: 1 }];
  const body = new TextEncoder().encode(JSON.stringify({ results: [{ get: { count: 1, items } }] }));
  const kv = createKv({ call: async () => ({ body, header: () => 'e1' }) } as never);
  assert.equal((await kv.txn({ then: [{ get: { key: 'k' } }] })).results[0]?.get?.items[0]?.epoch, 'e1');
});

test('a revision never comes back: a write that demands one is sent again', async () => {
  assert.deepEqual(await putThroughABreak({ ifRevision: 8 }), { outcome: 9, requests: 2 });
});

test('text with half a character is refused, not sent as another text', async () => {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  transport.respond = () => ({ status: 200, body: { modRevision: 9, items: [] } });
  const endpoints = new Endpoints(['a:1'], clock, prng);
  const kv = createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} }));
  const refusal = { code: 'BAD_REQUEST', message: /surrogate/ };
  await assert.rejects(kv.put('key', 'half \ud83d'), refusal);
  await assert.rejects(kv.get('\udc00'), refusal);
  await assert.rejects(async () => kv.list('app/\ud83d'), refusal);
  await kv.put('key', { half: '\ud83d' } as never);
  assert.deepEqual(
    transport.requests.map(({ body }) => body),
    ['{"half":"\\ud83d"}'],
    'JSON has a way to write it',
  );
});

test('a change that others are always faster with ends when its time is over', async () => {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  const entry = { key: 'k', value: '1', createRevision: 1, modRevision: 1, version: 1 };
  transport.respond = ({ method }) => {
    clock.advance(100);
    return method === 'GET' ? { status: 200, body: entry } : { status: 412, body: {} };
  };
  const endpoints = new Endpoints(['a:1'], clock, prng);
  const kv = createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} }));
  const change = (value: string | null) => `${value}+`;
  const updated = kv.update('k', change, { timeout: '2s' });
  await assert.rejects(runUntil(clock, updated), { code: 'PRECONDITION_FAILED' });
  assert.ok(clock.nowMs() >= 2000 && clock.nowMs() <= 2200, `it ended after ${clock.nowMs()} ms`);
});

/** Moves the clock from timer to timer until `promise` has settled. */
async function runUntil<T>(clock: ManualClock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  const settle = () => (isSettled = true);
  promise.then(settle, settle);
  for (await nextIteration(); !isSettled; await nextIteration())
    clock.advance(clock.untilNext() ?? assert.fail());
  return promise;
}

/** A client of a store with one key, in which a read takes 1 ms and a write 3 ms. */
function contend() {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  let modRevision = 1;
  transport.respond = async ({ method, headers }) => {
    await sleep(clock, method === 'GET' ? 1 : 3);
    if (method === 'GET') return { status: 200, body: { key: 'k', value: `${modRevision}`, modRevision } };
    if (headers['if-match'] !== `"${modRevision}"`) return { status: 412, body: {} };
    return { status: 200, body: { modRevision: ++modRevision } };
  };
  const endpoints = new Endpoints(['a:1'], clock, prng);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  return { clock, restClient, kv: createKv(restClient) };
}

test('30 concurrent updates pause after a conflict, and so need few tries', async () => {
  const { clock, kv } = contend();
  let tries = 0;
  const updates = Array.from({ length: 30 }, () => kv.update('k', () => `${++tries}`));
  await runUntil(clock, Promise.all(updates));
  assert.ok(tries <= 110 && clock.nowMs() < 1500, `${tries} tries in ${clock.nowMs()} ms`);
});

for (const code of ['ABORTED', 'CLOSED']) {
  test(`an update that pauses ends at once with ${code}`, async () => {
    const { clock, restClient, kv } = contend();
    const controller = new AbortController();
    const [won, lost] = [1, 2].map(() => kv.update('k', () => 'v', { signal: controller.signal }));
    await runUntil(clock, won as Promise<unknown>);
    if (code === 'CLOSED') restClient.close();
    else controller.abort();
    await assert.rejects(lost as Promise<unknown>, { code });
    assert.equal(clock.untilNext(), undefined);
  });
}

test('an ifRevision that was taken from a missing key is refused with advice', async () => {
  const kv = createKv({ call: () => assert.fail('nothing may be sent') } as never);
  const refusal = { code: 'BAD_REQUEST', message: /ifRevision.*ifAbsent/ };
  for (const ifRevision of [null, undefined] as never[]) {
    await assert.rejects(kv.put('key', 'value', { ifRevision }), refusal);
    await assert.rejects(kv.delete('key', { ifRevision }), refusal);
  }
});

test('a key that is neither text nor bytes is refused', async () => {
  const kv = createKv({ call: () => assert.fail('nothing may be sent') } as never);
  for (const key of [undefined, null, 7, {}] as never[])
    await assert.rejects(kv.delete(key), { code: 'BAD_REQUEST', message: /key: expected text/ });
});

test('a condition or selection of the wrong shape is refused, not left out', async () => {
  const kv = createKv({ call: () => assert.fail('nothing may be sent') } as never);
  for (const ifAbsent of [1, 'true'] as never[])
    await assert.rejects(kv.put('key', 'value', { ifAbsent }), { code: 'BAD_REQUEST', message: /ifAbsent/ });
  for (const selection of [undefined, {}, { key: 'a' }] as never[])
    assert.throws(() => kv.list(selection), { code: 'BAD_REQUEST', message: /prefix/ });
});

test('a proxy that repeats PUT and DELETE applies no write twice', async () => {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  let applied = 0;
  transport.respond = ({ method }) => {
    if (method === 'GET') return { status: 404, body: { code: 'KEY_NOT_FOUND' } };
    applied += method === 'POST' ? 1 : 2;
    return { status: 200, body: { modRevision: 9 } };
  };
  const endpoints = new Endpoints(['proxy:1'], clock, prng);
  const kv = createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} }));
  for (const options of [{}, { ifAbsent: true }, { ifRevision: 1 }, { ttl: '5s' }] as const)
    await kv.put('key', 'value', options);
  await kv.update('key', () => 'value');
  await kv.delete('key');
  await kv.delete('key', { ifRevision: 1 });
  assert.equal(applied, 7);
});

/** A client whose first endpoint gives this answer, and whose second has no keys. */
function answering(answer: Answer) {
  const [clock, prng, transport] = [new ManualClock(), new Prng(3), new FakeTransport()];
  transport.respond = ({ url }) =>
    url.includes('//a') ? answer : { status: 404, body: { code: 'KEY_NOT_FOUND' } };
  const endpoints = new Endpoints(['a:1', 'b:1'], clock, prng);
  return createKv(new RestClient({ endpoints, transport, clock, prng, headers: {} }));
}

test('the 404 of a proxy or of a wrong path does not pass for a missing key', async () => {
  for (const answer of [{ status: 404 }, { status: 404, body: { code: 'NOT_FOUND' } }]) {
    await assert.rejects(answering(answer).get('k'), { code: 'NOT_FOUND' });
    await assert.rejects(answering(answer).delete('k'), { code: 'NOT_FOUND' });
  }
  const kv = answering({ status: 404 });
  await assert.rejects(kv.get('k'), /endpoints/);
  assert.equal(await kv.get('k'), null, 'the next call goes to another endpoint');
});

test('a write that reached the quota, or failed for an unknown reason, may have been applied', async () => {
  for (const answer of [{ status: 507, body: { code: 'NO_SPACE' } }, { status: 500 }]) {
    await assert.rejects(answering(answer).put('k', 'v', { ifAbsent: true }), { ambiguous: true });
  }
});

test("a proxy's login page does not pass for a deletion", async () => {
  const kv = answering({ status: 200, headers: { 'content-type': 'text/html; charset=utf-8' } });
  await assert.rejects(kv.delete('k'), { code: 'BAD_RESPONSE', message: /proxy/ });
});

test('a value that JSON would turn into {} is refused', async () => {
  const kv = answering({ status: 200 });
  for (const value of [Promise.resolve(1), new ArrayBuffer(1), new Map([[1, 2]])])
    await assert.rejects(kv.put('k', value), { code: 'BAD_REQUEST', message: /Promise|ArrayBuffer|Map/ });
  await assert.rejects(kv.put('k', Promise.resolve(1), { codec: jsonCodec() }), /Promise/);
  for (const value of [{}, null, new URL('http://a/'), new Date(0)]) await kv.put('k', value);
});

test('a success from a server that is no member does not pass for a write', async () => {
  for (const answer of [{ status: 200, body: { status: 'ok', code: 'OK' } }, { status: 204 }]) {
    await assert.rejects(answering({ ...answer, headers: {} }).put('k', 'v'), { code: 'BAD_RESPONSE' });
    const kv = answering({ ...answer, headers: {} });
    await assert.rejects(kv.delete('k'), { code: 'BAD_RESPONSE' });
    assert.equal(await kv.get('k'), null, 'the next call goes to another endpoint');
  }
});
