import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import { findLatencyBin, type ReportRow } from '@muster/contract';
import { Observations } from '../../../registry/src/evidence/observations.ts';
import { TrafficTable } from '../../../registry/src/traffic/traffic-table.ts';
import { decide } from './verdict.ts';

type Statuses = Record<string, number>;
const ORDERS = { ns: 'default', service: 'orders' };
const lasting = (ms: number, calls: number) => ({ latency: [findLatencyBin(ms), calls] });

/** The instance `a` tries a value for 10 s, beside `peers` others, whose calls all go to `b`. */
function createTrial(peers: number) {
  const clock = new ManualClock();
  const table = new TrafficTable(clock, 1000);
  const observations = new Observations(clock, table, () => {});
  const reporters = new Map(
    ['a', 'b'].map((id) => [
      id,
      { connectedAtMs: 0, listInstances: () => [{ ...ORDERS, namespace: 'default', id }] },
    ]),
  );
  const candidate = { instances: ['a'], versions: [''], isAlone: peers === 0 };
  const observe = (isTaking = false) =>
    observations.observe({
      ...ORDERS,
      id: 'r',
      step: '0',
      candidate: { ...candidate, isTaking },
      isAnnouncement: isTaking,
    });

  const report = (id: string, statuses: Statuses, fields: Partial<ReportRow>) => {
    const calls = Object.values(statuses).reduce((a, b) => a + b, 0);
    const row = { service: 'orders', calls, errors: statuses[500] ?? 0, statuses, ...fields };
    table.add('default', 'web', [row], () => true, undefined, reporters.get(id));
  };
  const answer = (id: string, statuses: Statuses, fields = {}) => {
    const trial = table.trials.get('default/orders')?.since;
    const marks = trial && { trial, onTrial: id === 'a' };
    report(id, statuses, { instance: id, operation: 'GET /', served: true, ...marks, ...fields });
  };
  const call = (id: string, service: string, statuses: Statuses) =>
    report(id, statuses, { service, instance: 'x' });

  /** Calls `act` twice a second, until the trial has a verdict. */
  const run = (act: (second: number) => void) => {
    observe(true);
    observe();
    for (let second = 0; second < 300; second += 0.5) {
      act(second);
      clock.advance(500);
      const trial = {
        ...ORDERS,
        rollout: 'r',
        step: 0,
        instances: ['a'],
        taking: [],
        overtimeMs: (second - 9.5) * 1000,
      };
      const { verdict, calls, errors, reason } = decide(trial, { findings: observe().report(), peers });
      if (verdict !== 'wait') return { verdict, calls, errors, reason, seconds: second + 0.5 };
    }
    assert.fail('no verdict');
  };
  return { answer, call, run };
}

test('a value that fails the calls of outsiders is harm, whether a server or metrics have counted them', () => {
  for (const fields of [{}, { overlaps: true }]) {
    const { answer, run } = createTrial(7);
    const { verdict, reason, seconds } = run(() => {
      answer('a', { 500: 12 }, fields);
      answer('b', { 200: 88 }, fields);
    });
    assert.deepEqual([verdict, seconds], ['harm', 1.5]);
    assert.match(reason, /^calls to a fail more often: GET \/ got 500 in 36 of 36 calls/);
  }
});

test('the figures of a rollback count the refusals on which it rests', () => {
  const { answer, run } = createTrial(7);
  const { verdict, calls, errors } = run(() => {
    answer('a', { 403: 12 });
    answer('b', { 200: 88 });
  });
  assert.deepEqual([verdict, calls, errors], ['harm', 36, 36]);
});

test('an outage that the instance on trial reports first is no harm', () => {
  const { answer, run } = createTrial(1);
  const { verdict } = run((second) => {
    answer('a', { [second < 2 ? 200 : 500]: 50 });
    answer('b', { [second < 2.5 ? 200 : 500]: 50 });
  });
  assert.equal(verdict, 'fine');
});

test('neither one error nor a cold start in its past excuses an instance that has become far worse', () => {
  const failing = createTrial(7);
  failing.answer('a', { 500: 1 });
  const failed = failing.run(() => {
    failing.answer('a', { 500: 2 });
    failing.answer('b', { 200: 14 });
  });

  const slow = createTrial(7);
  slow.answer('a', { 200: 10 }, lasting(60, 10));
  const slowed = slow.run(() => {
    slow.answer('a', { 200: 2 }, lasting(1500, 2));
    slow.answer('b', { 200: 14 }, lasting(10, 14));
  });
  assert.deepEqual([failed.verdict, slowed.verdict], ['harm', 'harm']);
});

test('a little more load does not excuse that every call hangs, nor do peers that come and go', () => {
  const { answer, run } = createTrial(7);
  const { verdict } = run((second) => {
    answer('a', { 200: 13 }, lasting(1500, 13));
    for (const id of 'bcdefgh') answer(id, { 200: 10 }, lasting(10, 10));
    if (second < 3) answer(`gone-${second}`, { 200: 1 }, lasting(10, 1));
  });
  assert.equal(verdict, 'harm');
});

test('rare calls prove harm by the end of the step, although the service refuses many anyway', () => {
  const { answer, run } = createTrial(1);
  answer('a', { 200: 10, 404: 10 });
  const { verdict } = run((second) => {
    if (second % 2 !== 0) return;
    answer('a', { 200: 1, 404: 4, 500: 3 });
    answer('b', { 200: 4, 404: 4 });
  });
  assert.equal(verdict, 'harm');
});

test('an instance has not tried a value if the calls are kept from it, also after a few', () => {
  for (const first of [0, 2]) {
    const { answer, run } = createTrial(7);
    const { verdict } = run((second) => {
      if (second === 0 && first) answer('a', { 200: first });
      answer('b', { 200: 10 });
    });
    assert.equal(verdict, 'untried');
  }
});

test("a standby has not tried a value with its load balancer's checks", () => {
  const { answer, run } = createTrial(2);
  const { verdict } = run(() => {
    for (const id of ['a', 'b']) answer(id, { 200: 1 });
    answer('b', { 200: 2 }, { operation: 'GET /items' });
  });
  assert.equal(verdict, 'untried');
});

test('an instance has tried a value if its load balancer returns to it after 10 s', () => {
  const { answer, run } = createTrial(2);
  const { verdict } = run((second) => {
    answer('b', { 200: 5 });
    if (second >= 10) answer('a', { 200: 3 });
  });
  assert.equal(verdict, 'fine');
});

test('an only instance is rolled back if one operation fails of which its short past knows nothing', () => {
  const { answer, run } = createTrial(0);
  answer('a', { 200: 6 });
  const { verdict } = run(() => {
    answer('a', { 200: 4 });
    answer('a', { 500: 1 }, { operation: 'POST /pay' });
  });
  assert.equal(verdict, 'harm');
});

test('rare calls prolong a step until one reaches the trial, or until they end', () => {
  const runUntil = (id: string) => {
    const { answer, run } = createTrial(7);
    const { verdict, calls, seconds } = run((second) => {
      if (second === 8) answer('b', { 200: 1 });
      if (second === 16) answer(id, { 200: 1 });
    });
    return [verdict, calls, seconds];
  };
  assert.deepEqual(runUntil('a'), ['fine', 1, 16.5]);
  assert.deepEqual(runUntil('b'), ['fine', 0, 26]);
});

test('an only instance without a past is rolled back if most calls fail, but not if they did before', () => {
  const runAfter = (before: Statuses) => {
    const { answer, run } = createTrial(0);
    answer('a', before);
    return run(() => answer('a', { 500: 10 })).verdict;
  };
  assert.deepEqual([{}, { 200: 1 }, { 500: 20 }].map(runAfter), ['harm', 'harm', 'fine']);
});

test("an instance's own calls are harm only if they keep failing, and did not before or elsewhere", () => {
  const [good, bad] = [{ 200: 20 }, { 401: 20 }];
  const runWith = (
    before: Statuses,
    peer: Statuses | undefined,
    own: (second: number) => Statuses,
    to = 'db',
  ) => {
    const { call, run } = createTrial(1);
    call('a', 'db', before);
    return run((second) => {
      call('a', to, own(second));
      if (peer) call('b', 'db', peer);
    }).verdict;
  };

  assert.equal(
    runWith(good, good, () => bad),
    'harm',
  );
  assert.equal(
    runWith(good, undefined, () => bad, 'bd'),
    'harm',
  );
  assert.equal(
    runWith(good, good, (second) => (second === 0 ? bad : good)),
    'fine',
  );
  assert.equal(
    runWith(bad, good, () => bad),
    'fine',
  );
  assert.equal(
    runWith(good, bad, () => bad),
    'fine',
  );
});
