import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KnownInstance } from '@muster/services';
import { fc } from '../../../../test/support/fast-check.ts';
import { RetryBudget } from '../attempt/retry-budget.ts';
import { Operation } from '../route/operation.ts';
import { Balancer } from './balancer.ts';
import { FIRST_EJECTION_MS, RECHECK_MS } from './ejection.ts';
import { CONSECUTIVE_FAILURES } from './outlier-detection.ts';
import type { Target } from './target.ts';

const instance = (id: string, more: Partial<KnownInstance> = {}): KnownInstance => ({
  service: 'orders',
  id,
  url: `http://${id}/`,
  status: 'up',
  health: 'unknown',
  weight: 1,
  tags: [],
  metadata: {},
  createRevision: 1,
  modRevision: 1,
  ...more,
});

const many = (count: number, more: Partial<KnownInstance> = {}) =>
  Array.from({ length: count }, (_, i) => instance(`${more.zone ?? 'i'}-${i}`, more));

function balancerWith(zone?: string) {
  const clock = new ManualClock();
  const balancer = new Balancer({ clock, prng: new Prng(7), zone });
  let shown: readonly KnownInstance[] = [];
  const choose = (view: readonly KnownInstance[], options = {}) => {
    if (view !== shown) {
      for (const { id } of shown) if (!view.some((one) => one.id === id)) balancer.delete(`orders/${id}`);
      for (const one of (shown = view)) balancer.set(one);
    }
    return balancer.choose(options) as Target;
  };
  /** Counts the requests that each instance gets when they are made one at a time. */
  const spread = (view: readonly KnownInstance[], calls = 2_000) => {
    const counts: Record<string, number> = {};
    for (let i = 0; i < calls; i++) {
      const { id } = choose(view).instance;
      counts[id] = (counts[id] ?? 0) + 1;
    }
    return counts;
  };
  const hear = (target: Target, outcome: string, tookMs = 0) => {
    const sinceMs = clock.nowMs();
    clock.advance(tookMs);
    balancer.record(target, { status: outcome, sinceMs });
  };
  /** Returns the balancer's record of this instance. */
  const findTarget = (view: readonly KnownInstance[], id: string) => {
    for (let i = 0; i < 10_000; i++) {
      const target = choose(view);
      if (target.instance.id === id) return target;
    }
    return assert.fail(`${id} is never chosen`);
  };
  return { balancer, clock, choose, spread, hear, findTarget };
}

const near = (count: number | undefined, expected: number) =>
  assert.ok(Math.abs((count ?? 0) - expected) < expected * 0.15 + 1, `${count}, expected about ${expected}`);

test('a balancer gives each instance calls by its weight', () => {
  const view = [instance('a'), instance('b', { weight: 3 }), instance('none', { weight: 0 })];
  const { a, b, none } = balancerWith().spread(view);
  near(a, 500);
  near(b, 1_500);
  assert.equal(none, undefined);
});

test('a balancer keeps the work in flight even', () => {
  const view = many(10);
  const { balancer, choose } = balancerWith();
  for (let i = 0; i < 1_000; i++) choose(view).requestStarted(0);
  const busy = balancer.explain().instances.map(({ inFlight }) => inFlight);
  assert.ok(Math.max(...busy) - Math.min(...busy) <= 5, String(busy));
});

test('a balancer gives a slow instance less', () => {
  const two = many(2);
  const { choose, hear, findTarget } = balancerWith();
  const slow = findTarget(two, 'i-0');
  const quick = findTarget(two, 'i-1');
  for (let i = 0; i < 2; i++) {
    hear(slow, '200', 500);
    hear(quick, '200', 5);
  }
  for (let i = 0; i < 20; i++) assert.equal(choose(two), quick);
});

/** Makes calls with a fixed number in flight, and returns the part that `id` gets. `getTookMs` gives each call's time. */
function measureShare(
  { balancer, clock, choose }: ReturnType<typeof balancerWith>,
  view: readonly KnownInstance[],
  { id = 'small', inFlight = 4, calls = 4_000 },
  getTookMs: (id: string, call: number) => number,
): number {
  let sent = 0;
  let got = 0;
  const send = () => {
    const target = choose(view);
    const sinceMs = clock.nowMs();
    if (target.instance.id === id) got++;
    target.requestStarted(sinceMs);
    clock.schedule(getTookMs(target.instance.id, sent++), () => {
      const isLong = target.requestEnded(sinceMs, true);
      target.responded();
      balancer.record(target, {
        status: '200',
        sinceMs,
        latencyMs: isLong ? Number.NaN : clock.nowMs() - sinceMs,
      });
      if (sent < calls) send();
    });
  };
  for (let i = 0; i < inFlight; i++) send();
  while (sent < calls) clock.advance(100);
  return got / sent;
}

const CANARY = [instance('large', { weight: 95 }), instance('small', { weight: 5 })];

test('weights set shares with any number of calls in flight, however much latencies vary', () => {
  for (const inFlight of [1, 4, 16, 40, 200]) {
    const prng = new Prng(inFlight);
    const share = measureShare(balancerWith(), CANARY, { inFlight, calls: 20_000 }, () =>
      prng.exponential(20),
    );
    assert.ok(share > 0.04 && share < 0.06, `${share} with ${inFlight} in flight`);
  }
  const rarely = measureShare(balancerWith(), CANARY, { inFlight: 1 }, () => 2_000);
  assert.ok(rarely > 0.04 && rarely < 0.06, `${rarely} of rare calls`);
});

test('a small instance helps out while the large one is really overloaded', () => {
  const share = measureShare(balancerWith(), CANARY, {}, (id) => (id === 'large' ? 400 : 20));
  assert.ok(share > 0.5, String(share));
});

test('neither an odd sample nor a few long requests swing the traffic', () => {
  const view = many(2);
  for (const odd of [0, 1, 2, 3, 50]) {
    const share = measureShare(balancerWith(), view, { id: 'i-0', inFlight: 1, calls: 400 }, (_, call) =>
      call === odd ? 5_000 : 5,
    );
    assert.ok(share > 0.42 && share < 0.58, `${share} after an odd call ${odd}`);
  }
  const rig = balancerWith();
  const polled = rig.findTarget(view, 'i-0');
  for (let i = 0; i < 3; i++) polled.requestStarted(0);
  const share = measureShare(rig, view, { id: 'i-0', inFlight: 1, calls: 400 }, () => 2);
  assert.ok(share > 0.42 && share < 0.58, `${share} beside long polls`);
});

test('a warming instance gets more and more calls, and all if it is the only one', () => {
  const { balancer, clock, spread } = balancerWith();
  const cold = instance('cold', { warmup: 100, servingSince: new Date(clock.wallMs()).toISOString() });
  const view = [cold, instance('warm')];
  near(spread(view, 4_000).cold, 4_000 / 11);
  clock.advance(50_000);
  near(spread(view).cold, 2_000 / 3);
  assert.equal(balancer.explain().instances[0]?.why, 'warming up, with 50 % of its weight');
  assert.deepEqual(spread([cold]), { cold: 2_000 });
  clock.advance(50_000);
  near(spread(view).cold, 1_000);
  assert.equal(balancer.explain().instances[0]?.why, 'serving');
});

test('a slow first request does not starve an instance', () => {
  const two = many(2);
  const { choose, hear, spread } = balancerWith();
  for (let i = 0; i < 50; i++) hear(choose(two), '200', i === 0 ? 100 : 1);
  near(spread(two)['i-0'], 1_000);
});

test('an instance that turns to quick refusals does not attract calls', () => {
  const view = many(2);
  const { clock, choose, hear, spread, findTarget } = balancerWith();
  const refusing = findTarget(view, 'i-0');
  for (const target of [refusing, findTarget(view, 'i-1')]) hear(target, '200', 50);
  for (let i = 0; i < 2_000; i++) {
    const target = choose(view);
    if (target === refusing) hear(target, '404', 1);
    else hear(target, '200', 50);
  }
  assert.ok((spread(view)['i-0'] ?? 0) < 1_100);
  clock.advance(5_000);
  near(spread(view)['i-0'], 1_000);
});

test('a balancer tries one that was slow again after a while', () => {
  const view = many(2);
  const { clock, choose, hear, findTarget } = balancerWith();
  const slow = findTarget(view, 'i-0');
  const quick = findTarget(view, 'i-1');
  for (const target of [slow, slow, quick, quick]) hear(target, '200', target === slow ? 500 : 5);
  let last = '';
  for (let i = 0; i < 60 && last !== 'i-0'; i++) {
    clock.advance(1_000);
    const target = choose(view);
    last = target.instance.id;
    hear(target, '200', 5);
  }
  assert.equal(last, 'i-0');
});

test('a balancer stays in its own zone while that can carry its share, and gives the rest away when it is thin', () => {
  const even = [...many(3, { zone: 'east' }), ...many(3, { zone: 'west' })];
  const { spread } = balancerWith('east');
  assert.deepEqual(Object.keys(spread(even)).sort(), ['east-0', 'east-1', 'east-2']);
  const thin = [...many(1, { zone: 'east' }), ...many(3, { zone: 'west' })];
  near(spread(thin)['east-0'], 1_000);
  const west = many(3, { zone: 'west' });
  near(spread(west)['west-0'], 667);
  near(balancerWith().spread(even)['west-1'], 333);
});

test('a balancer leaves out at once whoever cannot be reached, and after failures in a row whoever answers with them', () => {
  const view = many(4);
  const { clock, hear, spread, findTarget } = balancerWith();
  hear(findTarget(view, 'i-0'), 'unreachable');
  const failing = findTarget(view, 'i-1');
  for (let i = 1; i < CONSECUTIVE_FAILURES; i++) {
    hear(failing, '500');
    hear(findTarget(view, 'i-2'), '200');
  }
  assert.deepEqual(Object.keys(spread(view)).sort(), ['i-2', 'i-3']);
  // Errors alone are forgotten sooner than an ejection ends.
  clock.advance(10_000);
  assert.deepEqual(Object.keys(spread(view)).sort(), ['i-1', 'i-2', 'i-3']);
  hear(failing, '500');
  assert.ok(failing.isEjected(clock.nowMs()));
  assert.deepEqual(Object.keys(spread(view)).sort(), ['i-2', 'i-3']);
  clock.advance(FIRST_EJECTION_MS);
  assert.equal(Object.keys(spread(view)).length, 4);
  // The instance fails again after its ejection, and is ejected again.
  hear(findTarget(view, 'i-0'), 'unreachable');
  clock.advance(RECHECK_MS - 1);
  assert.equal(spread(view)['i-0'], undefined);
});

test('a balancer takes back whoever was registered anew, and forgives for an answer, but not for an old one', () => {
  const view = many(4);
  const { balancer, clock, hear, spread, findTarget } = balancerWith();
  const target = findTarget(view, 'i-0');
  const longAgo = clock.nowMs();
  clock.advance(100);
  hear(target, 'unreachable');
  balancer.record(target, { status: '200', sinceMs: longAgo });
  clock.advance(15_000);
  assert.equal(spread(view)['i-0'], undefined);
  hear(target, '200');
  assert.ok(spread(view)['i-0']);
  hear(target, 'unreachable');
  assert.equal(spread(view)['i-0'], undefined);
  assert.ok(spread([instance('i-0', { createRevision: 9 }), ...view.slice(1)])['i-0']);
});

test('a balancer prefers those that work even where half are left out already', () => {
  const view = many(3);
  const { hear, spread, findTarget } = balancerWith();
  const dead = [findTarget(view, 'i-0'), findTarget(view, 'i-1')];
  for (const target of dead) hear(target, 'unreachable');
  assert.deepEqual(Object.keys(spread(view)), ['i-2']);
});

test('a balancer calls suspect and draining instances only when nobody else is left', () => {
  const draining = instance('draining', { status: 'draining' });
  const suspect = instance('suspect', { suspect: true });
  const critical = instance('critical', { health: 'critical' });
  const never = instance('starting', { status: 'starting' });
  const { choose, spread } = balancerWith();
  const unready = instance('unready', { status: 'draining', health: 'critical' });
  const order = [instance('up'), suspect, critical, draining, unready];
  for (const [i, { id }] of order.entries()) {
    assert.deepEqual(Object.keys(spread([never, ...order.slice(i)], 50)), [id]);
  }
  assert.equal(choose([never]), undefined);
  const up = choose(order);
  assert.equal(choose(order, { not: [up] }).instance.id, 'suspect');
});

test('a balancer says why an instance was chosen, and which get nothing', () => {
  const view = [
    ...many(3),
    instance('late', { status: 'starting' }),
    instance('old', { status: 'draining' }),
  ];
  const { balancer, choose, hear, findTarget } = balancerWith();
  hear(findTarget(view, 'i-1'), 'unreachable');
  const { instance: chosen } = choose(view);
  const { instances, last } = balancer.explain();
  assert.equal(last?.instance, chosen);
  assert.match(last?.why ?? '', /^the first of two drawn by weight: i-\d had 0 calls in flight, and i-\d 0$/);
  assert.deepEqual(
    instances.map(({ instance, called, why }) => [instance.id, called, why]),
    [
      ['i-0', true, 'serving'],
      ['i-1', false, 'left out after no connection, for 30 s more'],
      ['i-2', true, 'serving'],
      ['late', false, 'its status is starting'],
      ['old', false, 'draining: called when no other is left'],
    ],
  );
});

const instances = fc.uniqueArray(
  fc.record({
    id: fc.integer({ min: 0, max: 50 }).map(String),
    weight: fc.constantFrom(0, 0.5, 1, 1, 10),
    status: fc.constantFrom('up', 'up', 'up', 'draining', 'starting', 'maintenance'),
    zone: fc.constantFrom('a', 'b', 'c'),
    health: fc.constantFrom('passing', 'critical'),
  }),
  { selector: ({ id }) => id, maxLength: 20 },
);

test('whatever fails, somebody is called as long as anybody can be, and at most half are left out', async () => {
  await fc.assert(
    fc.property(
      instances,
      fc.integer(),
      fc.array(fc.constantFrom('200', '500', 'unreachable', 'cancelled'), { maxLength: 200 }),
      (described, seed, outcomes) => {
        const view = described.map(({ id, ...more }) => instance(id, more as Partial<KnownInstance>));
        const clock = new ManualClock();
        const balancer = new Balancer({ clock, prng: new Prng(seed), zone: 'a' });
        for (const one of view) balancer.set(one);
        const callable = view.filter((i) => i.weight > 0 && (i.status === 'up' || i.status === 'draining'));
        const up = callable.filter(({ status }) => status === 'up');
        for (const outcome of outcomes) {
          const target = balancer.choose();
          assert.equal(target !== undefined, callable.length > 0);
          if (!target) return;
          assert.ok(callable.includes(target.instance));
          assert.ok(up.length === 0 || up.includes(target.instance));
          const second = balancer.choose({ not: [target] });
          assert.ok(second !== target);
          assert.equal(second !== undefined, callable.length > 1);
          clock.advance(10);
          balancer.record(target, { status: outcome, sinceMs: clock.nowMs() - 10 });
          const out = balancer.explain().instances.filter(({ why }) => why.startsWith('left out'));
          assert.ok(out.length <= up.length / 2);
        }
      },
    ),
  );
});

test('an affinity keeps its instance, and only the keys of one that goes are moved', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 30 }), fc.nat(), (count, gone) => {
      const view = many(count);
      const { choose } = balancerWith();
      const owners = (among: readonly KnownInstance[]) =>
        Array.from({ length: 200 }, (_, key) => choose(among, { affinity: `customer-${key}` }).instance);
      const before = owners(view);
      const leaver = view[gone % count] as KnownInstance;
      const after = owners(view.filter((i) => i !== leaver));
      for (const [key, owner] of before.entries()) if (owner !== leaver) assert.equal(after[key], owner);
    }),
    { numRuns: 30 },
  );
  const { choose } = balancerWith();
  const view = [instance('light'), instance('heavy', { weight: 3 })];
  const keys = Array.from({ length: 4_000 }, (_, key) => choose(view, { affinity: `${key}` }).instance.id);
  near(keys.filter((id) => id === 'heavy').length, 3_000);
});

test('second attempts are a part of the calls of the last while, and a few always', () => {
  const clock = new ManualClock();
  const budget = new RetryBudget(clock);
  const spent = () => {
    let count = 0;
    while (budget.spend()) count++;
    return count;
  };
  assert.equal(spent(), 100);
  clock.advance(1_000);
  assert.equal(spent(), 10);
  for (let i = 0; i < 1_000; i++) budget.earn();
  near(spent(), 200);
  for (let i = 0; i < 1_000; i++) budget.earn();
  clock.advance(100_000);
  near(spent(), 100 + 20);
});

/** A balancer whose instances have all failed, except the one named `well`. */
function withOneWell(view: readonly KnownInstance[], zone?: string) {
  const rig = balancerWith(zone);
  const failed: Target[] = [];
  // Every instance owns some key, whatever its zone.
  for (let key = 0; failed.length < view.length - 1; key++) {
    const target = rig.choose(view, { affinity: `${key}` });
    if (target.instance.id !== 'well' && !failed.includes(target)) failed.push(target);
  }
  for (const target of failed) rig.hear(target, 'unreachable');
  return { ...rig, failed };
}

test('a failing zone does not keep its calls from a healthy instance in another', () => {
  const view = [...many(2, { zone: 'a' }), instance('well', { zone: 'b' })];
  assert.deepEqual(withOneWell(view, 'a').spread(view), { well: 2000 });
});

test('a key moves on from an owner that fails although half are left out already', () => {
  const view = [...many(2), instance('well')];
  const { choose } = withOneWell(view);
  for (let key = 0; key < 100; key++) assert.equal(choose(view, { affinity: `${key}` }).instance.id, 'well');
});

test('one instance gets all calls if all others fail, although half of those are not left out', () => {
  assert.deepEqual(withOneWell([...many(9), instance('well')]).spread([...many(9), instance('well')]), {
    well: 2000,
  });
});

test('the first instance to recover from a common outage does not get all calls', () => {
  const view = many(10);
  const { choose, hear, spread } = balancerWith();
  for (let i = 0; i < 200; i++) hear(choose(view), '500');
  for (let i = 0; i < 200; i++) hear(choose(view), '200', 1);
  assert.ok(Math.max(...Object.values(spread(view))) < 700);
});

test('errors that all instances have alike leave the calls spread', () => {
  for (const [outcome, chance] of [
    ['500', 0.1],
    ['404', 0.5],
    ['429', 0.3],
  ] as const) {
    const view = many(5);
    const { choose, hear } = balancerWith();
    const prng = new Prng(3);
    const counts = new Map<Target, number>();
    for (let i = 0; i < 20_000; i++) {
      const target = choose(view);
      counts.set(target, (counts.get(target) ?? 0) + 1);
      hear(target, prng.chance(chance) ? outcome : '200', 5);
    }
    for (const count of counts.values())
      assert.ok(count > 2_000 && count < 6_000, `${outcome}: ${[...counts.values()]}`);
  }
});

test('a retry goes to an instance that does not fail, even if that is a last resort', () => {
  for (const more of [{}, { status: 'draining' } as const]) {
    const view = [...many(9), instance('well', more)];
    const { choose, failed } = withOneWell(view);
    for (const not of failed) assert.equal(choose(view, { not: [not] }).instance.id, 'well');
  }
});

test('the failures of an instance are forgotten when it moves to another URL', () => {
  const view = [instance('moved'), instance('well')];
  const moved = [instance('moved', { url: 'http://elsewhere/' }), instance('well')];
  assert.ok(withOneWell(view).spread(moved).moved);
});

test('the explanation is for the scheme of the last request', () => {
  const view = [instance('web'), instance('cache', { url: 'redis://cache' })];
  const { balancer, choose } = balancerWith();
  const reasons = () => balancer.explain().instances.map(({ called, why }) => [called, why]);
  choose(view, { scheme: 'http' });
  assert.deepEqual(reasons(), [
    [false, 'its url does not fit a request over http'],
    [true, 'serving'],
  ]);
  choose(view);
  assert.deepEqual(reasons(), [
    [true, 'serving'],
    [true, 'serving'],
  ]);
});

test('aborts count as timeouts only if they come one after another, after the same wait', () => {
  const countTimeouts = (waitsMs: readonly number[], pauseMs: number) => {
    const operation = new Operation('GET /');
    return waitsMs.filter((waitedMs, i) => operation.addAbort(waitedMs, i * pauseMs)).length;
  };
  assert.equal(countTimeouts([200, 203, 201, 206, 200, 202], 200), 5);
  assert.equal(countTimeouts([1000, 1900, 1300, 1700, 1100, 1500, 2000], 2000), 0);
  assert.equal(countTimeouts(Array(10).fill(1000), 0), 0);
  assert.equal(countTimeouts(Array(10).fill(5), 200), 0);
});

test('long polls keep other calls out of their zone only until one has been answered', () => {
  const view = [instance('home', { zone: 'a' }), instance('away', { zone: 'b' })];
  const { clock, choose, spread } = balancerWith('a');
  const home = choose(view);
  for (let i = 0; i < 3; i++) home.requestStarted(clock.nowMs());
  clock.advance(500);
  assert.equal(choose(view), home);
  home.requestStarted(clock.nowMs());
  assert.deepEqual(spread(view), { away: 2000 });
  clock.advance(2000);
  assert.equal(choose(view), home);
  home.requestStarted(clock.nowMs());
  home.responded();
  clock.advance(500);
  assert.deepEqual(spread(view), { home: 2000 });
});

test('a retry with an affinity key does not return to a suspect that it has tried', () => {
  const view = [instance('registered'), instance('expired', { suspect: true })];
  const { choose, hear } = balancerWith();
  const registered = choose(view);
  const expired = choose(view, { not: [registered] });
  hear(registered, 'unreachable');
  assert.equal(choose(view, { affinity: 'key', not: [expired] }), registered);
});
