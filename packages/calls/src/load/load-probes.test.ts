import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from '../service-pool.ts';
import { RequestController } from '../transport/handler.ts';
import type { LoadReport } from './exchange.ts';
import { ProbeBudget } from './load-meter.ts';

const CALL_MS = 20;

/** What an instance does. By default it has two requests, queues, and answers a probe after a millisecond. */
type Behaviour = {
  requests?: number;
  waitMs?: number;
  answerMs?: number;
  isMalformed?: true;
  status?: number;
};

function setUp(count: number, behave: (index: number) => Behaviour, takesPart = (_: number) => true) {
  const clock = new ManualClock();
  const described = Array.from({ length: count }, (_, i) => ({
    url: `http://i${i}`,
    id: `i${i}`,
    loadProbes: takesPart(i),
  }));
  const source = createFixedSource('orders', described);
  const toIndex = (origin: string) => Number(origin.slice('http://i'.length));
  const seen = { calls: [] as number[], probes: [] as number[], heldMs: [] as number[], connections: 0 };
  const requests: string[] = [];
  const caller = { utilization: 0, probeMs: 0 };
  const loop = { active: 0, idle: 0 };
  const probeBudget = new ProbeBudget(() => {
    loop.active += caller.utilization * (clock.nowMs() - loop.active - loop.idle);
    loop.idle = clock.nowMs() - loop.active;
    return { ...loop };
  });
  const pool = new ServicePool('orders', source, {
    clock,
    prng: new Prng(1),
    probeBudget,
    openPool: (origin) => ({
      close() {},
      dispatch({ method, path, headers }, handler) {
        requests.push(`${method} ${(headers as string[])[1]}`);
        seen.calls.push(toIndex(origin));
        seen.heldMs.push(clock.nowMs() - Number(path.slice(1)));
        const controller = new RequestController(handler);
        controller.reportStart();
        clock.schedule(CALL_MS, () => {
          controller.reportHead(behave(toIndex(origin)).status ?? 200, []);
          controller.reportEnd();
        });
        return true;
      },
    }),
    openProbeConnection({ origin }, onAnswer) {
      let generation = seen.connections++;
      const ask = (asked = generation) => {
        const { requests = 2, waitMs = 10, answerMs = 1, isMalformed } = behave(toIndex(origin));
        const report: LoadReport | undefined = isMalformed ? undefined : { requests, waitMs };
        probeBudget.spend(caller.probeMs);
        seen.probes.push(toIndex(origin));
        if (Number.isFinite(answerMs))
          clock.schedule(answerMs, () => asked === generation && onAnswer(report));
      };
      return { ask, close: () => void generation++ };
    },
  });
  const errors: Error[] = [];
  const handler = {
    onResponseError: (_: unknown, error: Error) => errors.push(error),
  };
  const send = () => pool.dispatch({ method: 'GET', path: `/${clock.nowMs()}` }, handler);
  /** Makes calls one after another, and returns what the instances saw of them. */
  const run = (calls: number) => {
    Object.assign(seen, { calls: [], probes: [], heldMs: [] });
    for (let i = 0; i < calls; i++) {
      send();
      clock.advance(5 * CALL_MS);
    }
    assert.deepEqual([errors, seen.calls.length], [[], calls]);
    return { ...seen, getShare: (index: number) => seen.calls.filter((one) => one === index).length / calls };
  };
  run(20);
  return { caller, clock, source, pool, seen, errors, send, run, handler, requests };
}

const isNear = (share: number, expected: number) => Math.abs(share - expected) < 0.05;

test('while instances queue, a call goes to one that is less loaded than usual, and `explain` says so', () => {
  const { pool, run } = setUp(3, (i) => ({ requests: [4, 1, 4][i] as number }));
  const { getShare, probes } = run(100);
  assert.equal(getShare(1), 1);
  assert.ok(probes.length < 230, `${probes.length} probes`);
  const { instance, why } = pool.explain().last ?? {};
  assert.equal(instance?.id, 'i1');
  assert.match(why ?? '', /^the least loaded of those probed: .*i1 reported 1 in flight/);
});

test('while nothing queues, no call waits, and one instance gets a probe now and then', () => {
  const { run } = setUp(10, () => ({ waitMs: 0 }));
  const { heldMs, probes, connections } = run(200);
  assert.deepEqual([Math.max(...heldMs), connections], [0, 1]);
  assert.ok(probes.length <= 11, `${probes.length} probes in 20 s`);
});

test('those probes go elsewhere when their instance is ejected', () => {
  const { pool, clock, run } = setUp(10, () => ({ waitMs: 0 }));
  const [sampled] = run(30).probes;
  const targets = Array.from({ length: 200 }, () => pool.choose({}));
  const target = targets.find((one) => one?.instance.id === `i${sampled}`) ?? assert.fail();
  pool.record(target, { status: 'unreachable', sinceMs: clock.nowMs() });
  const { probes } = run(50);
  assert.ok(probes.length > 0 && probes.every((one) => one !== sampled), String(probes));
});

test('a caller probes less as its event loop gets busy, down to not at all, and resumes afterwards', () => {
  const { caller, run } = setUp(4, (i) => ({ requests: i + 1 }));
  caller.probeMs = 1;
  const [idle = 0, busy = 0, saturated = 0, again = 0] = [0.1, 0.8, 1, 0.1].map((utilization) => {
    caller.utilization = utilization;
    run(50);
    return run(100).probes.length;
  });
  // Background probes still find out whether the service queues.
  assert.ok(
    idle > 130 && busy > 20 && busy < 80 && saturated <= 5 && again > 130,
    String([idle, busy, saturated, again]),
  );
});

test('few calls wait for probes whose times vary, but are always a good part of the call', () => {
  const probed = [0, 0, 0, 0];
  const { heldMs } = setUp(4, (i) => ({ answerMs: [7, 9, 12][(probed[i] as number)++ % 3] as number })).run(
    600,
  );
  assert.ok(heldMs.filter((ms) => ms > 0).length < 30);
});

test('a call takes the answers that another call has just got', () => {
  const { clock, seen, send } = setUp(2, () => ({ waitMs: 40 }));
  Object.assign(seen, { calls: [], probes: [] });
  for (let i = 0; i < 4; i++) {
    send();
    clock.advance(2.5);
  }
  assert.deepEqual(
    [seen.probes.sort(), seen.calls.sort()],
    [
      [0, 1],
      [0, 0, 1, 1],
    ],
  );
});

test('no call waits for instances that are far away', () => {
  const { heldMs, probes } = setUp(4, () => ({ answerMs: 20 })).run(600);
  assert.equal(Math.max(...heldMs.slice(20)), 0);
  assert.ok(probes.length < 80, `${probes.length} probes in a minute`);
});

test('an instance that does not take part gets its share and no probes', () => {
  const { getShare, probes } = setUp(
    4,
    (i) => ({ requests: i }),
    (i) => i > 0,
  ).run(1_000);
  assert.ok(isNear(getShare(0), 0.25), String(getShare(0)));
  assert.ok(!probes.includes(0));
});

test('an instance whose answers are missing, slow or malformed keeps its share, and holds up no call', () => {
  for (const fault of [
    { answerMs: Number.POSITIVE_INFINITY },
    { answerMs: 300 },
    { isMalformed: true },
  ] as const) {
    const { getShare, heldMs } = setUp(4, (i) => (i === 0 ? fault : {})).run(1_000);
    assert.ok(isNear(getShare(0), 0.25), `${JSON.stringify(fault)}: ${getShare(0)}`);
    assert.ok(Math.max(...heldMs) <= 3, `${JSON.stringify(fault)}: ${Math.max(...heldMs)} ms`);
  }
});

test('if all fall silent, a few calls wait for as long as the queues would have taken, and then none', () => {
  let answerMs = 1;
  const { run } = setUp(6, () => ({ answerMs }));
  answerMs = Number.POSITIVE_INFINITY;
  const held = run(300).heldMs.filter((ms) => ms > 0);
  assert.ok(held.length <= 6 && Math.max(...held) <= 10, String(held));
});

test('an instance that is idle because it refuses requests attracts none', () => {
  for (const status of [503, 404]) {
    const { getShare } = setUp(4, (i) => (i === 0 ? { requests: 0, status } : {})).run(1_000);
    assert.ok(getShare(0) < 0.27, `${status}: ${getShare(0)}`);
  }
});

test('calls that share probes spread over the instances', () => {
  const { clock, seen, send } = setUp(3, (i) => ({ requests: i }));
  Object.assign(seen, { calls: [], probes: [] });
  for (let i = 0; i < 30; i++) send();
  clock.advance(5);
  assert.ok(seen.probes.length <= 9, `${seen.probes.length} probes`);
  for (const i of [0, 1, 2]) assert.ok(seen.calls.filter((one) => one === i).length >= 9, String(seen.calls));
});

test('a call that waits for probes goes to no instance that leaves meanwhile, and outlasts the pool', async () => {
  const { clock, source, pool, seen, errors, send } = setUp(3, (i) => ({ requests: i + 1, answerMs: i + 1 }));
  seen.calls.length = 0;
  for (let i = 0; i < 10; i++) send();
  clock.advance(0.5);
  source.apply({ removed: source.all.slice(0, 1).map((instance) => ({ instance, reason: 'deregistered' })) });
  clock.advance(100);
  assert.deepEqual([seen.calls.length, seen.calls.includes(0)], [10, false]);
  send();
  await pool.close();
  assert.deepEqual([seen.calls.length, errors], [11, []]);
});

test('a call that waits for probes is sent as it was made, although its options are used again', () => {
  const { clock, pool, handler, requests } = setUp(3, () => ({}));
  const options = { method: 'GET', path: '/', headers: { user: 'ann' } };
  requests.length = 0;
  pool.dispatch(options, handler);
  options.method = 'DELETE';
  options.headers.user = 'bob';
  clock.advance(100);
  assert.deepEqual(requests, ['GET ann']);
});

test('the error of a body whose call waits for probes is not uncaught', async () => {
  const { pool, handler } = setUp(3, () => ({}));
  const body = new PassThrough();
  pool.dispatch({ method: 'POST', path: '/', body }, handler);
  body.destroy(new Error('the upload was abandoned'));
  await setImmediate();
});

test('a caller of a large service probes a subset that changes slowly, and in time calls all instances', () => {
  const { calls, probes, connections } = setUp(400, (i) => ({ requests: 1 + (i % 2) })).run(1_000);
  assert.ok(connections < 160, `${connections} connections in 100 s`);
  assert.ok(probes.length > 1_000 && new Set(calls).size > 60);
  assert.ok(calls.filter((i) => i % 2 === 0).length > 750);
});
