import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { Instance, ReportRow, Rollout } from '@muster/contract';
import { Observation } from '../evidence/observation.ts';
import { toQuestion } from './assessment.ts';
import { measureCapacity } from './capacity.ts';
import { decide } from './verdict.ts';

const ROLLOUT = {
  version: '2',
  share: 50,
  every: 10,
  steps: [25, 50],
  capacity: 50,
  changedAt: 'b',
} as Rollout;
const ORDERS = { ns: 'default', service: 'orders' };
const NO_CALLS = { service: 'orders', calls: 0, errors: 0 };
type Statuses = Record<string, number>;

/** Begins with a step in which a busy caller has found nothing wrong, unless the service `isIdle`. */
function createRig(step = ROLLOUT, { isIdle = false } = {}) {
  const clock = new ManualClock();
  const observation = new Observation(toQuestion(ORDERS, step), clock);
  let rollout = step;
  const enter = (next: Rollout) => observation.update(toQuestion(ORDERS, (rollout = next)));
  /** A report takes a second, and has half of its calls at each end. */
  const add = (caller: string, rows: readonly ReportRow[]) => {
    for (const round of [Math.ceil, Math.floor]) {
      const halves = rows.map((row) => {
        const counts = Object.entries(row.statuses ?? {}).map(
          ([status, count]) => [status, round(count / 2)] as const,
        );
        const calls = counts.reduce((total, [, count]) => total + count, 0);
        const latency = row.latency ? [row.latency[0] as number, calls] : [];
        return { ...row, calls, statuses: Object.fromEntries(counts), latency };
      });
      observation.addCalls({ caller, user: caller }, halves);
      if (round === Math.ceil) clock.advance(1000);
    }
  };
  const report = (caller: string, operation: string, old: Statuses, fresh: Statuses, bins = [400, 400]) => {
    const rows = [old, fresh].map((statuses, i) => {
      const calls = Object.values(statuses).reduce((a, b) => a + b, 0);
      const latency = [bins[i] as number, calls];
      return {
        service: 'orders',
        operation,
        random: true,
        version: `${i + 1}`,
        calls,
        errors: 0,
        statuses,
        latency,
      };
    });
    add(caller, rows);
  };
  const browse = () => report('web', 'GET /', { 200: 5000 }, { 200: 5000 });
  const judge = (afterSeconds = 30, capacity = {}) => {
    // The latest reports prove nothing until the other side has had time to report too.
    for (const _ of [1, 2]) {
      clock.advance(500);
      observation.addCalls({ caller: 'web', user: 'web' }, [
        { ...NO_CALLS, operation: 'GET /', random: true },
      ]);
    }
    clock.advance(Math.max(0, afterSeconds - 1) * 1000);
    const { action, reason } = decide(rollout, observation.report(), {
      warm: 1,
      warming: 0,
      percent: 50,
      uptimeSeconds: 60,
      newestUptimeSeconds: 60,
      baselineUptimeSeconds: 60,
      ...capacity,
    });
    return `${action}: ${reason}`;
  };
  /** Goes on for longer than a pause or a queue would. */
  const keep = (act: () => void) => Array.from({ length: 30 }, act);
  if (!isIdle) browse();
  return { observation, enter, add, report, browse, judge, keep };
}

for (const status of ['UNIMPLEMENTED', '404', 'timeout', 'reset', 'cancelled', 'pending'])
  test(`busy callers do not outvote one whose calls get ${status}`, () => {
    const { report, judge, keep } = createRig();
    keep(() => report('checkout', 'GET /', { OK: 2 }, { [status]: 2 }));
    assert.match(
      judge(),
      new RegExp(`^roll back: .*GET / from checkout got ${status} in 60 of 60 calls, against 0 of 60`),
    );
  });

test('the failures of the old version do not excuse those of another class', () => {
  const { report, judge } = createRig();
  report('shop', 'GET /a', { 200: 500, 404: 500 }, { 200: 500, 404: 480, 500: 20 });
  assert.match(judge(), /^roll back: .* got 500/);
});

test('an operation that is untried holds up the promotion until the deadline', () => {
  const { report, judge } = createRig();
  report('checkout', 'POST /pay', { 200: 10 }, {});
  assert.match(judge(), /^wait: .*POST \/pay has not succeeded on 2/);
  assert.match(judge(600), /^roll back: the deadline of 600 s has passed, and POST \/pay/);
});

test('an operation that has been frequent in earlier steps must be cleared in the last', () => {
  const { enter, report, browse, judge } = createRig({ ...ROLLOUT, share: 25, changedAt: 'a' });
  report('checkout', 'POST /pay', { 200: 180 }, { 200: 10 });
  assert.match(judge(), /^advance/);
  enter(ROLLOUT);
  browse();
  report('checkout', 'POST /pay', { 200: 10 }, { 200: 10 });
  assert.match(judge(), /^wait: .*POST \/pay needs more calls/);
  report('checkout', 'POST /pay', { 200: 120 }, { 200: 120 });
  assert.match(judge(), /^advance/);
});

test('slowness counts unless it is one pause, a warm-up, or the load of too few instances', () => {
  const { report, judge, keep } = createRig();
  const reportSlow = () => report('shop', 'GET /a', { 200: 100 }, { 200: 100 }, [400, 600]);
  reportSlow();
  assert.match(judge(1), /^wait: comparing/);
  assert.match(judge(1, { percent: 60 }), /^repeat/);
  keep(reportSlow);
  assert.match(judge(), /^roll back: 2 is slower: GET \/a from shop took over/);
  assert.match(judge(0, { warming: 1 }), /^wait: .*warming up/);
  assert.match(judge(0, { percent: 20 }), /^wait: .*2 needs 4 instances for 50 % of the calls, and has 1/);
  assert.match(judge(0, { percent: 60, newestUptimeSeconds: 1 }), /^wait: .*callers are spreading/);
  assert.match(judge(0, { percent: 60 }), /^repeat/);
});

test('a login with endless operations neither fills the memory nor crowds out another', () => {
  const { observation, report, judge } = createRig();
  for (let i = 0; i < 3000; i++) report('scanner', `GET /${i}`, { 200: 1 }, {});
  assert.ok(observation.report().calls.evidence.samples.length < 1600);
  report('checkout', 'POST /pay', { 200: 10 }, { 500: 10 });
  assert.match(judge(), /^roll back: .*POST \/pay from checkout/);
});

test('a rare operation that has only failed holds up the promotion', () => {
  const { report, judge } = createRig();
  report('checkout', 'POST /pay', { 200: 1 }, { 500: 2 });
  assert.match(judge(), /^wait: .*POST \/pay has not succeeded/);
});

test('a port that was closed for a moment is no reason for a rollback', () => {
  const { report, judge } = createRig();
  report('shop', 'GET /a', { 200: 500 }, { refused: 2 });
  assert.match(judge(), /^wait/);
});

test('a version whose instances keep restarting does not advance, although no call fails', () => {
  const { judge } = createRig();
  const common = { url: 'http://a', status: 'up', weight: 1, registeredAt: new Date(0).toISOString() };
  const instances = ['1', '2'].map((version) => ({ ...common, version }) as Instance);
  const [young, lasting] = [7_000, 10_000].map((wallMs) => measureCapacity('2', instances, wallMs));
  assert.match(judge(30, young), /^wait: .*no instance of 2 has run for 10 s without a restart/);
  assert.match(judge(0, lasting), /^advance/);
  assert.match(judge(600, young), /^roll back: the deadline .* without a restart/);
});

const ABSENT = { percent: 100, baselineUptimeSeconds: undefined };

test('without any calls, the version that stays up wins, and the old one if both do', () => {
  const { judge } = createRig(ROLLOUT, { isIdle: true });
  assert.match(judge(5, ABSENT), /^wait/);
  assert.match(judge(5, ABSENT), /^advance: 2 is better, because no instance of another version is serving/);
  assert.match(judge(0, { baselineUptimeSeconds: 2 }), /^wait/);
  assert.match(judge(600, { baselineUptimeSeconds: 2 }), /^advance: .*without a restart/);
  assert.match(judge(0, { ...ABSENT, warm: 0 }), /^roll back: .*no instance of 2 is serving/);
  assert.match(judge(0), /^roll back: .*too few calls/);
});

test('a version that fails every call is not promoted for being the only one', () => {
  const { report, judge } = createRig(ROLLOUT, { isIdle: true });
  report('web', 'GET /', {}, { 500: 100 });
  assert.match(judge(610, ABSENT), /^roll back: .*2 does no better/);
});

test('a faulty version is kept while the old one is away, and is promoted only if that lasts', () => {
  const { report, judge } = createRig();
  judge(30);
  report('web', 'GET /', { 200: 100 }, { 200: 70, 500: 30 });
  assert.match(judge(1, ABSENT), /^wait/);
  assert.match(judge(1), /^roll back: 2 fails more often/);
  assert.match(judge(10, ABSENT), /^advance/);
});

test('too few calls to the old version are no reason for a rollback', () => {
  const { report, judge } = createRig(ROLLOUT, { isIdle: true });
  report('web', 'GET /', { 200: 3 }, { 200: 500 });
  assert.match(judge(), /^wait: .*too few calls/);
  assert.match(judge(600), /^advance/);
});

test('of two versions that fail in different ways, the one that fails less wins', () => {
  const judgeFailures = (percent: number) => {
    const { report, judge, keep } = createRig(ROLLOUT, { isIdle: true });
    keep(() => report('web', 'GET /', { 200: 60, 500: 40 }, { 200: 100 - percent, timeout: percent }));
    return judge(610);
  };
  assert.match(judgeFailures(20), /^advance/);
  assert.match(judgeFailures(60), /^roll back/);
});

for (const status of ['404', '500'])
  test(`an operation is not slower than the old version's quick ${status}`, () => {
    const { report, browse, judge } = createRig();
    for (let second = 1; second <= 6; second++) {
      judge(1);
      browse();
      report('shop', 'GET /a', { [status]: 100 }, { 200: 90, 400: 10 }, [400, 600]);
    }
    assert.match(judge(), /^advance: 2 is no worse/);
  });

for (const [old, fresh] of [
  [200, 302],
  [200, 204],
  [200, 401],
  [201, 200],
  [302, 301],
] as const)
  test(`an operation that answers ${fresh} in place of ${old} is rolled back, unless that is accepted`, () => {
    const judgeWith = (accept: string[]) => {
      const { report, judge } = createRig({ ...ROLLOUT, accept });
      report('shop', 'GET /a', { [old]: 20 }, { [fresh]: 20 });
      return judge();
    };
    assert.match(
      judgeWith(['GET /b']),
      new RegExp(`^roll back: .* got ${fresh} .* again with --accept 'GET /b' --accept 'GET /a'$`),
    );
    assert.match(judgeWith(['GET /a']), /^advance/);
  });

test('the errors of an accepted operation still count', () => {
  const { report, judge } = createRig({ ...ROLLOUT, accept: ['GET /a'] });
  report('shop', 'GET /a', { 200: 20 }, { 500: 20 });
  assert.match(judge(), /^roll back: 2 fails more often(?!.*--accept)/);
});

test('cold caches, another mix of answers and a new operation are no change', () => {
  const { report, judge } = createRig();
  for (let second = 1; second <= 6; second++) {
    judge(1);
    report('web', 'GET /assets/{id}', { 304: 200 }, { 200: 150, 206: 50 });
    report('web', 'GET /account', { 200: 150, 302: 50 }, { 200: 100, 302: 100 });
    report('web', 'POST /beacon', {}, { 204: 5000 }, [400, 600]);
  }
  assert.match(judge(), /^advance/);
});

/** Each cohort makes 50 good calls on each side. The listed cohorts of the new version also get this many errors, and a crawler at the old one gets `oldErrors`. */
function judgeVisitors(errorsByCohort: readonly number[], oldErrors = 0): string {
  const { add, judge } = createRig();
  const toRow = (version: string, cohort: number, status: number, calls: number) => ({
    service: 'orders',
    operation: 'GET /cart',
    random: true,
    version,
    cohort,
    calls,
    errors: 0,
    statuses: { [status]: calls },
  });
  const good = Array.from({ length: 32 }, (_, i) => toRow(i < 16 ? '1' : '2', i % 16, 200, 50));
  const bad = errorsByCohort.map((calls, cohort) => toRow('2', cohort, 500, calls));
  for (const proxy of ['a', 'b']) add(proxy, [...good, ...bad, toRow('1', 0, 500, oldErrors)]);
  return judge();
}

test('the failures of many visitors roll a version back, but not those of a few', () => {
  assert.match(judgeVisitors(Array(12).fill(2)), /^roll back: 2 fails more often/);
  assert.match(judgeVisitors([10_000]), /^advance: 2 is no worse/);
  assert.match(judgeVisitors([200, 200, 200]), /^wait/);
});

test('a very busy visitor does not use up the allowance for an unlucky one', () => {
  assert.match(judgeVisitors([10_000, 40]), /^advance: 2 is no worse/);
  assert.match(judgeVisitors([10_000, ...Array(12).fill(2)]), /^roll back: 2 fails more often/);
});

test('a crawler that gets only errors from the old version hides no defect of the new one', () => {
  assert.match(judgeVisitors(Array(12).fill(2), 10_000), /^roll back: 2 fails more often/);
});

test('a common outage does not hide another answer', () => {
  const { report, judge } = createRig();
  report('shop', 'GET /a', { 200: 400, 404: 600 }, { 204: 400, 404: 600 });
  assert.match(judge(), /^roll back: 2 answers differently/);
});

test('a version that callers avoid for its errors is not promoted because the old one has errors too', () => {
  const { report, judge } = createRig();
  report('shop', 'GET /a', { 200: 7000, 500: 3000 }, { 200: 500, 500: 1300 });
  report('web', 'GET /', { 200: 50_000 }, { 200: 5000 });
  assert.match(judge(610), /^roll back: 2 fails more often/);
});
