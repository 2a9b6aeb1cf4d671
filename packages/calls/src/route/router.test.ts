import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longTimers, Prng } from '@muster/base';
import type { RouteRule } from '@muster/contract';
import {
  compileRoutes,
  computeShares,
  isCatchAll,
  type KnownInstance,
  setVersionShare,
} from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import type { Target } from '../pick/target.ts';
import { ServicePool } from '../service-pool.ts';
import { readLane, replaceLane } from './lane-headers.ts';
import type { RoutedRequest } from './route.ts';

const split = (share: number): RouteRule[] => [
  {
    to: [
      { version: '1', weight: 100 - share },
      { version: '2', weight: share },
    ],
  },
];
const withHeaders = (headers: Record<string, string>) => ({ getHeader: (name: string) => headers[name] });
const IN_LANE = withHeaders({ baggage: 'user=7, muster-lane=alice;ttl=1' });

/** `versions` has one character for each instance. With `inLane`, the lane `alice` has an instance of the version `a`. */
function createPool(versions: string, routes: RouteRule[], inLane = false) {
  const source = createFixedSource(
    'orders',
    [...versions].map((version, i) => ({ id: `i${i}`, url: `http://i${i}`, version })),
  );
  const time = { nowMs: 1 };
  const clock = {
    ...longTimers<NodeJS.Timeout>(setTimeout, clearTimeout),
    nowMs: () => time.nowMs,
    wallMs: Date.now,
  };
  const pool = new ServicePool('orders', source, { clock, prng: new Prng(1) });
  const copy = { ...(source.all[0] as KnownInstance), lane: 'alice', url: 'http://alice', version: 'a' };
  pool.setRouting({ routes, lanes: inLane ? [copy] : [] });
  const pick = (count: number, request?: Partial<RoutedRequest>) =>
    Array.from({ length: count }, () => pool.pick(request).version);
  return {
    pool,
    source,
    time,
    pick,
    /** Returns the versions that such requests reach. */
    reach: (request?: Partial<RoutedRequest>) => [...new Set(pick(300, request))].sort().join(''),
    findTarget: (version: string) =>
      pool.choose({ subset: { name: version, includes: (one) => one.version === version } }) as Target,
  };
}

test('the first route whose conditions all hold wins, and without one all instances get calls', () => {
  const { reach } = createPool('123', [
    { headers: { 'x-beta': '1' }, pathPrefix: '/v2/', to: [{ version: '3' }] },
    { headers: { 'x-beta': '1' }, to: [{ version: '2' }] },
    { pathPrefix: '/v2/', to: [{ version: '1' }] },
  ]);
  const beta = withHeaders({ 'x-beta': '1' });
  assert.equal(reach({ ...beta, path: '/v2/a?b' }), '3');
  assert.equal(reach({ ...beta, path: '/v2' }), '2');
  assert.equal(reach({ ...withHeaders({ 'x-beta': '11' }), path: '/v2/' }), '1');
  assert.equal(reach({ path: '/' }), '123');
});

test('a client takes no route with a condition that it does not know, not even as the catch-all route', () => {
  const newer = { cookie: 'beta', to: [{ version: '2' }] };
  const { reach } = createPool('12', [newer, { to: [{ version: '1' }] }]);
  assert.equal(reach(), '1');
  assert.equal(isCatchAll(newer), false);
});

test('a route that does not name a version follows its rollout, in callers and in adapters', () => {
  const versions = ['1.0', '1.1', '1.0', '1.1', '1.0'];
  const source = createFixedSource(
    'orders',
    versions.map((version, i) => ({ url: `http://i${i}`, version, zone: 'aabcd'.charAt(i) })),
  );
  const pool = new ServicePool('orders', source, { prng: new Prng(1) });
  /** The route's targets, and the per cent of its calls that 1.1 gets at the shares 0, 20 and 100. */
  const cases: [RouteRule['to'], number[]][] = [
    [[{}], [0, 20, 100]],
    [[{ zone: 'a' }], [0, 20, 100]],
    [[{ version: '^1' }], [0, 20, 100]],
    [[{ version: 'gone' }], [0, 20, 100]],
    [
      [{ zone: 'a' }, { zone: 'b' }],
      [0, 10, 50],
    ],
    [[{ zone: 'b' }], [0, 0, 0]],
    [[{ zone: 'c' }], [0, 100, 100]],
    [
      [{ version: '1.1' }, { weight: 9 }],
      [10, 10, 10],
    ],
  ];
  for (const [to, expected] of cases) {
    const found = [0, 20, 100].map((share) => {
      const rules = setVersionShare([{ pathPrefix: '/pay', to }], '1.1', share);
      pool.setRouting({ ...rules, lanes: [] });
      const shares = [...(computeShares(compileRoutes(rules)[0], source.all) ?? [])];
      const part = shares.reduce((sum, [{ version }, own]) => sum + (version === '1.1' ? own : 0), 0);
      const picks = Array.from({ length: 500 }, () => pool.pick({ path: '/pay' }).version);
      const { length } = picks.filter((version) => version === '1.1');
      assert.ok(Math.abs(length - 500 * part) <= (part && 35), `${length} calls by ${JSON.stringify(rules)}`);
      return Math.round(100 * part);
    });
    assert.deepEqual(found, expected, JSON.stringify(to));
  }
});

test('a share does not depend on the number of instances', () => {
  for (const versions of ['1222222222', '1111111112']) {
    const picked = createPool(versions, split(5)).pick(10_000);
    const { length } = picked.filter((version) => version === '2');
    assert.ok(Math.abs(length - 500) < 100, `${length} calls with ${versions}`);
  }
});

test('keys are divided by the share, and those that have moved stay at their instance while it grows', () => {
  const { pool } = createPool('111222', []);
  const keys = Array.from({ length: 5000 }, (_, i) => `user-${i}`);
  let moved = new Map<string, string>();
  for (const share of [5, 25, 50, 90]) {
    pool.setRouting({ routes: split(share), lanes: [] });
    const owners = keys.map((affinity) => [affinity, pool.pick({ affinity })] as const);
    const now = new Map(owners.flatMap(([key, { id, version }]) => (version === '2' ? [[key, id]] : [])));
    assert.ok(Math.abs(now.size / 50 - share) < 2, `${now.size} keys at ${share} %`);
    for (const [key, id] of moved) assert.equal(now.get(key), id);
    assert.equal(new Set(now.values()).size, 3);
    moved = now;
  }
});

test('a target without filters has the instances that no other selects, also with the weight 0', () => {
  assert.equal(createPool('123', [{ to: [{}, { version: '2', weight: 0 }] }]).reach(), '13');
});

test('an empty target gives its share to the others, and an empty route to all instances', () => {
  const { source, reach } = createPool('123', split(50));
  const drain = (at: number) =>
    source.apply({ changed: [{ after: { ...(source.all[at] as KnownInstance), status: 'draining' } }] });
  assert.equal(reach(), '12');
  drain(1);
  assert.equal(reach(), '1');
  drain(0);
  assert.equal(reach(), '3');
});

test('a dead canary gets only trials until its ejection ends', () => {
  const { pool, time, reach, findTarget } = createPool('123', split(50));
  pool.record(findTarget('2'), { status: 'refused', sinceMs: 1 });
  assert.equal(reach(), '12');
  assert.equal(reach(), '1');
  time.nowMs += 60_000;
  assert.equal(reach(), '12');
});

test('a canary that hangs gets no further calls', () => {
  const { time, reach, findTarget } = createPool('12', split(50));
  const canary = findTarget('2');
  for (let i = 0; i < 3; i++) canary.requestStarted((time.nowMs += 200));
  time.nowMs += 500;
  assert.equal(reach(), '1');
});

test('a canary keeps its share while the old version is slow', () => {
  const { time, pick, findTarget } = createPool('12', split(5));
  for (let i = 0; i < 3; i++) findTarget('1').requestStarted((time.nowMs += 200));
  time.nowMs += 500;
  assert.ok(pick(1000).filter((version) => version === '2').length < 100);
});

test('a version that was rolled back gets no calls because the old one is slow, but only once that is ejected', () => {
  const { pool, time, pick, reach, findTarget } = createPool('12', split(0));
  const old = findTarget('1');
  for (let i = 0; i < 3; i++) old.requestStarted((time.nowMs += 200));
  time.nowMs += 500;
  assert.equal(reach(), '1');
  for (let i = 0; i < 5; i++) {
    pool.record(old, { status: '500', sinceMs: 1 });
    pool.record(findTarget('2'), { status: '200', sinceMs: 1 });
  }
  assert.equal(pick(100).filter((version) => version === '1').length, 1, 'one call is a trial');
  time.nowMs += 60_000;
  old.requestStarted(time.nowMs);
  assert.equal(reach(), '2', 'one request at a time has to prove it');
});

test('only requests in a lane reach its instance, even if all others are dead or gone', () => {
  const { pool, source, reach, findTarget } = createPool('1', [{ to: [{ version: 'a' }] }], true);
  assert.equal(reach(IN_LANE), 'a');
  assert.equal(reach(withHeaders({ baggage: 'muster-lane=bob' })), '1');
  const ordinary = findTarget('1');
  pool.record(ordinary, { status: 'refused', sinceMs: 1 });
  assert.equal(reach(), '1');
  assert.equal(pool.choose({ not: [ordinary] }), undefined);
  source.apply({ removed: [{ instance: ordinary.instance, reason: 'deregistered' }] });
  assert.throws(() => pool.pick(), { code: 'NO_INSTANCE', message: /only for the lane alice/ });
});

test('a lane keeps its requests while its instance waits at a breakpoint, fails, or has just restarted', () => {
  const { pool, time, reach, findTarget } = createPool('1', [], true);
  const copy = findTarget('a');
  for (let i = 0; i < 3; i++) copy.requestStarted((time.nowMs += 200));
  time.nowMs += 500;
  assert.equal(reach(IN_LANE), 'a');
  for (const outcome of ['500', 'refused'] as const) {
    for (let i = 0; i < 5; i++) pool.record(copy, { status: outcome, sinceMs: 1 });
    assert.equal(reach(IN_LANE), 'a');
  }
});

test('explain names the route, and the instances that none leads to', () => {
  const { pool } = createPool('123', [
    { name: 'beta', pathPrefix: '/beta', to: [{ version: '2' }] },
    ...split(5),
  ]);
  pool.pick({ path: '/beta' });
  const { last, instances } = pool.explain();
  assert.equal(last?.route, 'route beta, to version=2');
  assert.deepEqual(
    instances.map(({ called, why }) => [called, why]),
    [
      [true, 'serving; in route 2, to version=1, with 95 %'],
      [true, 'serving; in route beta, to version=2, with 100 %; in route 2, to version=2, with 5 %'],
      [false, 'no route leads to it while others serve'],
    ],
  );
});

test('the lane is one member of the baggage, and the others stay', () => {
  assert.equal(
    readLane(() => 'not-muster-lane=a,b=muster-lane=c'),
    undefined,
  );
  assert.equal(replaceLane('a=1, muster-lane=x,b=2', 'y').join(), 'muster-lane=y,a=1,b=2');
  assert.deepEqual(replaceLane('muster-lane=x', ''), []);
});

test("a newer server's filter selects nothing, and its kind of affinity is ignored", () => {
  const routes = [{ to: [{ version: '1' }, { region: 'eu' }] }] as RouteRule[];
  const { pool, pick } = createPool('12', routes);
  assert.deepEqual(new Set(pick(100)), new Set(['1']));
  pool.setRouting({ routes, lanes: [], affinity: { query: 'session' } as never });
  assert.equal(pool.router?.readSession, undefined);
});

test('visitors follow the share from page to page, without drifting and without going back', () => {
  const { pool, findTarget } = createPool('12', split(5));
  const page = { accept: 'text/html', 'sec-fetch-dest': 'document' };
  const toRequest = (cookie: string) => ({ method: 'GET', path: '/', ...withHeaders({ ...page, cookie }) });
  const { instance } = findTarget('1');
  const cookies = Array.from(
    { length: 2000 },
    () => pool.router?.readVisit?.(toRequest(''))?.formatCookie?.(instance) ?? '',
  );
  const listAtCanary = () => cookies.filter((cookie) => pool.pick(toRequest(cookie)).version === '2');

  let before: string[] = [];
  for (const share of [5, 25, 50]) {
    pool.setRouting({ routes: split(share), lanes: [] });
    const atCanary = listAtCanary();
    assert.ok(Math.abs(atCanary.length / 20 - share) < 3, `${atCanary.length} at ${share} %`);
    assert.deepEqual(listAtCanary(), atCanary);
    assert.ok(before.every((cookie) => atCanary.includes(cookie)));
    before = atCanary;
  }
});
