import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import {
  clearShares,
  compileRoutes,
  computeShares,
  describeRoutes,
  findCatchAll,
  parseRules,
  setVersionShare,
} from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { ServicePool } from '../service-pool.ts';

const PICKS = 4000;

/** `versions` has one character for each instance. */
function createService(versions: string) {
  const given = [...versions].map((version, i) => ({ url: `http://i${i}`, version, zone: 'a' }));
  const source = createFixedSource('orders', given);
  const pool = new ServicePool('orders', source, { clock: new ManualClock(), prng: new Prng(1) });
  return { source, pool };
}

/** Returns the per cent of calls that adapters give to a version, after checking that callers agree. */
function measure(versions: string, rules: Parameters<typeof compileRoutes>[0], version: string, path = '/') {
  const { source, pool } = createService(versions);
  const shares = [...(computeShares(findCatchAll(compileRoutes(rules)), source.all) ?? [])];
  const share = shares.reduce((sum, [instance, own]) => sum + (instance.version === version ? own : 0), 0);

  pool.setRouting({ ...rules, lanes: [] });
  const picked = Array.from({ length: PICKS }, () => pool.pick({ path }).version);
  const { length } = picked.filter((one) => one === version);
  assert.ok(
    Math.abs(length / PICKS - share) < 0.025,
    `callers give ${length} of ${PICKS}, and adapters ${share}`,
  );
  return Math.round(100 * share);
}

test('a canary does not inherit the share of a version that has gone', () => {
  const first = setVersionShare([{ pathPrefix: '/reports', to: [{}] }], '2', 20);
  const second = setVersionShare(first.routes, '3', 20);
  for (const path of ['/', '/reports']) {
    assert.equal(measure('123', second, '3', path), 20);
    assert.equal(measure('23', second, '3', path), 20);
    assert.equal(measure('13', second, '3', path), 20);
    assert.equal(measure('3', second, '3', path), 100);
  }
});

test('a canary does not stand in for a dead version while another one works', () => {
  const rules = setVersionShare(setVersionShare([], '2', 20).routes, '3', 20);
  const { pool } = createService('123333');
  pool.setRouting({ ...rules, lanes: [] });
  const dead = pool.choose({ subset: { name: '1', includes: ({ version }) => version === '1' } });
  assert.ok(dead);
  pool.record(dead, { status: 'refused', sinceMs: 1 });

  const picked = Array.from({ length: PICKS }, () => pool.pick().version);
  const { length } = picked.filter((version) => version === '3');
  assert.ok(Math.abs(length / PICKS - 0.2) < 0.025, `the canary got ${length} of ${PICKS}`);
});

test('a version that the rules do not mention serves before the canary takes all, and before one that was rolled back', () => {
  const promoted = setVersionShare([{ pathPrefix: '/reports', to: [{}] }], '2', 100);
  const running = setVersionShare(promoted.routes, '3', 20);
  const rolledBack = setVersionShare(running.routes, '3', 0);
  const next = setVersionShare(rolledBack.routes, '4', 100);
  for (const path of ['/', '/reports']) {
    assert.equal(measure('123', running, '1', path), 0);
    assert.equal(measure('13', running, '3', path), 20);
    assert.equal(measure('13', rolledBack, '1', path), 100);
    assert.equal(measure('13', next, '1', path), 100);
  }
});

test('a zone gives no further calls to a canary, or to a version that was rolled back', () => {
  const byZone = [{ to: [{ zone: 'a' }] }];
  assert.equal(measure('12', setVersionShare(byZone, '2', 20), '2'), 20);
  assert.equal(measure('12', setVersionShare(byZone, '2', 0), '2'), 0);
});

test('a version gets the share that was asked after both have had one, and the rules say so', () => {
  const { all } = createService('12').source;
  const first = setVersionShare([], '2', 20, all);
  const second = setVersionShare(first.routes, '1', 50, all);
  const third = setVersionShare(second.routes, '2', 20, all);
  assert.equal(measure('12', second, '1'), 50);
  assert.equal(measure('12', third, '2'), 20);
  assert.equal(describeRoutes(third.routes), 'version=1 80 %, version=2 20 %');
  assert.deepEqual(clearShares(third.routes), { routes: [] });
});

test('a canary must be a version that has a target of its own', () => {
  const routes = [{ to: [{ version: '1' }, { version: '2', zone: 'a' }, { version: '^3' }] }];
  assert.equal(parseRules({ routes, canary: '1' }).canary, '1');
  for (const canary of ['2', '^3', '4', 1, null])
    assert.throws(() => parseRules({ routes, canary }), { field: 'canary' });
});
