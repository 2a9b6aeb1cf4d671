import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Answer, FakeTransport, settle } from '../../test/fake-transport.ts';
import { MusterError } from '../core/errors.ts';
import { DynamicEndpoints, Endpoints } from './endpoints.ts';
import { type CallOptions, type CallResult, RestClient } from './rest-client.ts';
import type { RetryPolicy } from './retry.ts';
import { TransportError } from './transport.ts';

const NO_LEADER: Answer = { status: 503, body: { code: 'NO_LEADER', retryable: true } };
const TIMEOUT: Answer = { status: 503, body: { code: 'TIMEOUT', retryable: true } };
const CONFLICT: Answer = { status: 412, body: { code: 'PRECONDITION_FAILED', retryable: false } };
const FINE: Answer = { status: 200 };
const refused = () => Promise.reject(new TransportError('ECONNREFUSED', false));
const silence = () => new Promise<never>(() => {});
const after = (ms: number, answer: Answer) => (clock: ManualClock) =>
  new Promise<Answer>((resolve) => {
    clock.schedule(ms, () => resolve(answer));
  });
const broken = () => Promise.reject(new TransportError('ECONNRESET', true));

/** Makes a call against members that give these responses in order and then repeat the last one. */
async function call(
  repeat: RetryPolicy,
  answers: (Answer | ((clock: ManualClock) => Promise<Answer>))[],
  options: CallOptions = {},
  urls = ['a:1', 'b:1', 'c:1'],
) {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(urls, clock, prng);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  let n = 0;
  transport.respond = () => {
    const answer = answers[Math.min(n++, answers.length - 1)] as (typeof answers)[0];
    return typeof answer === 'function' ? answer(clock) : answer;
  };
  let outcome: CallResult | MusterError | undefined;
  restClient.call({ method: 'POST', path: '/v1/x', repeat }, options).then(
    (result) => {
      outcome = result;
    },
    (error) => {
      outcome = error;
    },
  );
  for (let i = 0; i < 2000 && !outcome; i++) {
    await settle();
    clock.advance(10);
  }
  const failed = outcome instanceof MusterError ? outcome : undefined;
  const result = failed ? undefined : (outcome as CallResult);
  return { failed, result, requests: transport.requests, tookMs: clock.nowMs() };
}

test('a call goes to another member when one refuses the connection, whatever the call is', async () => {
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    const { result, requests } = await call(repeat, [refused, refused, FINE]);
    assert.equal(result?.status, 200);
    assert.equal(new Set(requests.map((request) => request.url)).size, 3, 'three members');
    assert.equal(result?.repeated, false);
  }
});

test('refusals that did nothing are repeated for every kind of call', async () => {
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    assert.equal((await call(repeat, [NO_LEADER, FINE])).result?.status, 200);
  }
});

test('a connection that the server gave up as idle just when a call went out costs nothing but another attempt', async () => {
  const idle: Answer = { status: 408 };
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    const { result, requests } = await call(repeat, [idle, FINE]);
    assert.equal(result?.status, 200);
    assert.equal(result?.repeated, false);
    assert.equal(requests.length, 2);
  }
  assert.equal((await call('once', [idle])).failed?.ambiguous, false);
});

test('what may have been carried out is repeated only where that does no harm', async () => {
  for (const failure of [broken, TIMEOUT]) {
    assert.equal((await call('safe', [failure, FINE])).result?.status, 200);
    assert.equal((await call('conditional', [failure, FINE])).result?.repeated, true);
    const { failed, requests } = await call('once', [failure, FINE]);
    assert.equal(requests.length, 1);
    assert.equal(failed?.ambiguous, true);
    assert.equal((await call('once', [failure, FINE], { idempotent: true })).result?.status, 200);
  }
});

test('a refused condition after an attempt of unknown fate is ambiguous, otherwise it is not', async () => {
  assert.equal((await call('conditional', [broken, CONFLICT])).failed?.ambiguous, true);
  assert.equal((await call('conditional', [refused, CONFLICT])).failed?.ambiguous, false);
  assert.equal((await call('conditional', [CONFLICT])).failed?.ambiguous, false);
});

test("a proxy's 502 or 504 is not a certain failure, because the member may have applied the write", async () => {
  for (const status of [502, 504]) {
    const { failed, requests } = await call('once', [{ status }, FINE]);
    assert.deepEqual([failed?.ambiguous, requests.length], [true, 1]);
    assert.equal((await call('conditional', [{ status }, CONFLICT])).failed?.ambiguous, true);
    assert.equal((await call('safe', [{ status }, FINE])).result?.status, 200);
  }
});

test('no refusal of a later attempt is certain while an earlier one may have been applied', async () => {
  const denied: Answer = { status: 403, body: { code: 'PERMISSION_DENIED', retryable: false } };
  for (const earlier of [broken, silence])
    assert.equal((await call('conditional', [earlier, denied])).failed?.ambiguous, true);
  assert.equal(
    (await call('conditional', [after(4_000, FINE), denied], {}, ['proxy:1'])).result?.status,
    200,
  );
  assert.equal((await call('conditional', [refused, denied])).failed?.ambiguous, false);
});

test('the deadline bounds all attempts and pauses together', async () => {
  const { failed, tookMs, requests } = await call('safe', [NO_LEADER], { timeout: '2s' });
  assert.equal(failed?.code, 'NO_LEADER');
  assert(tookMs <= 2_100 && requests.length > 6, `${requests.length} attempts in ${tookMs} ms`);
});

test('a retry that the deadline cuts short does not hide why the earlier attempts failed', async () => {
  const late = (clock: ManualClock) => (clock.nowMs() < 600 ? refused() : silence());
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    const { failed } = await call(repeat, [late], { timeout: '2s' }, ['a:1']);
    assert.equal(failed?.code, 'DEADLINE', 'this retry had most of the time');
  }
  const later = (clock: ManualClock) => (clock.nowMs() < 1_000 ? refused() : silence());
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    const { failed } = await call(repeat, [later], { timeout: '2s' }, ['a:1']);
    assert.deepEqual([failed?.code, failed?.ambiguous], ['CONNECT_FAILED', repeat !== 'safe']);
  }
});

test('a member that does not answer costs a part of the deadline, not all of it', async () => {
  const { result, tookMs } = await call('safe', [silence, FINE]);
  assert.equal(result?.status, 200);
  assert(tookMs >= 3_000 && tookMs < 3_200, `${tookMs} ms`);
  const once = await call('once', [silence, FINE], { timeout: 1_000 });
  assert.equal(once.failed?.code, 'DEADLINE');
  assert.equal(once.failed?.ambiguous, true);
});

test('silent members do not use up a short deadline while another one is healthy', async () => {
  for (const timeout of [600, 3_000, 5_000]) {
    for (const repeat of ['safe', 'conditional'] as const) {
      assert.equal((await call(repeat, [silence, silence, FINE], { timeout })).result?.status, 200);
    }
  }
});

test('a single endpoint may be a load balancer, so it is asked again while a frozen member has the call', async () => {
  const through = (repeat: RetryPolicy, answers: Parameters<typeof call>[1], options = {}) =>
    call(repeat, answers, options, ['proxy:1']);
  for (const repeat of ['safe', 'conditional'] as const) {
    const { result } = await through(repeat, [silence, NO_LEADER, silence, FINE]);
    assert.deepEqual([result?.status, result?.repeated], [200, true]);
  }
  assert.equal((await through('conditional', [silence, CONFLICT])).failed?.ambiguous, true);
  assert.equal((await through('conditional', [after(4_000, FINE), CONFLICT])).result?.status, 200);
  assert.equal((await through('once', [silence, FINE])).requests.length, 1);
  const { failed, requests } = await through('safe', [silence], { timeout: '19s' });
  assert.equal(failed?.message, 'no answer from http://proxy:1 within 19000 ms');
  assert.equal(requests.length, 4);
});

test('a cluster that is slow as a whole still answers: no attempt is given up for another one', async () => {
  for (const repeat of ['safe', 'conditional', 'once'] as const) {
    const { result, tookMs, requests } = await call(repeat, [after(8_000, FINE)]);
    assert.equal(result?.status, 200);
    assert(tookMs >= 8_000 && tookMs < 8_200, `${tookMs} ms`);
    assert.equal(requests.length, repeat === 'once' ? 1 : 3);
    assert.equal(result?.repeated, repeat !== 'once');
  }
});

test('a write over a revision that won slowly is not taken for lost because the second attempt was refused', async () => {
  const { result, tookMs } = await call('conditional', [after(4_000, FINE), CONFLICT]);
  assert.equal(result?.status, 200);
  assert(tookMs >= 4_000 && tookMs < 4_200, `${tookMs} ms`);
  const silent = await call('conditional', [silence, CONFLICT]);
  assert.deepEqual([silent.failed?.code, silent.failed?.ambiguous], ['PRECONDITION_FAILED', true]);
  assert(silent.tookMs < 6_200, `${silent.tookMs} ms`);
});

test('a write over a revision that wins within its short timeout is not given up for the refusal of its copy', async () => {
  const { result } = await call('conditional', [after(2_500, FINE), CONFLICT], { timeout: '3s' });
  assert.equal(result?.status, 200);
  const silent = await call('conditional', [silence, CONFLICT], { timeout: '3s' });
  assert.deepEqual([silent.failed?.code, silent.failed?.ambiguous], ['PRECONDITION_FAILED', true]);
});

test('who asked is told which members did not answer, and every attempt ends with the call', async () => {
  const { failed, tookMs, requests } = await call('safe', [silence], { timeout: '7s' });
  assert.match(failed?.message ?? '', /^no answer from (http:..[abc]:1(, )?){3} within 7000 ms$/);
  assert(tookMs < 7_100 && requests.length === 3, `${requests.length} attempts in ${tookMs} ms`);
  assert(requests.every(({ signal }) => signal.aborted));
  assert((await call('safe', [silence, FINE])).requests.every(({ signal }) => signal.aborted));
});

test('an error that is not worth repeating is told at once, with its problem document', async () => {
  const body = { code: 'BAD_REQUEST', title: 'bad request', detail: 'key: expected text', retryable: false };
  const { failed, requests } = await call('safe', [{ status: 400, body }]);
  assert.equal(requests.length, 1);
  assert.deepEqual(
    [failed?.code, failed?.status, failed?.message],
    ['BAD_REQUEST', 400, 'bad request: key: expected text'],
  );
});

test('a call goes on where the registry has moved to', async () => {
  const clock = new ManualClock();
  const prng = new Prng(3);
  const transport = new FakeTransport();
  let urls = ['a:1', 'b:1'];
  const endpoints = new DynamicEndpoints(urls, clock, prng, () => urls);
  const restClient = new RestClient({ endpoints, transport, clock, prng, headers: {} });
  const answerTo = async (repeat: RetryPolicy) => {
    const answer = restClient.call({ method: 'GET', path: '/v1/x', repeat });
    for (let i = 0; i < 60; i++) await settle().then(() => clock.advance(100));
    return (await answer).endpoint;
  };
  // The only remaining member is slow, and gets the hedged attempt too.
  transport.respond = () => after(5_000, FINE)(clock);
  urls = ['a:1'];
  assert.equal(await answerTo('safe'), 'http://a:1');
  assert.equal(transport.requests.length, 2);
  urls = ['c:1'];
  transport.respond = ({ url }) => (url.startsWith('http://c:1') ? FINE : refused());
  assert.equal(await answerTo('once'), 'http://c:1');
});
