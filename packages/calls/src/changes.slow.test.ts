/** What is kept up to date change by change equals what is built afresh, and costs the same in a service of any size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import {
  createProbe,
  type Dial,
  type DialResult,
  isServing,
  type KnownInstance,
  ListSource,
  type PortProbeResult,
  PRIORITIES,
  RetainingSource,
} from '@muster/services';
import { fc } from '../../../test/support/fast-check.ts';
import { ServicePool } from './index.ts';
import { PrioritySet } from './pick/priority-set.ts';
import { computeScore } from './pick/rendezvous-hash.ts';
import { Target } from './pick/target.ts';
import { WeightedSet } from './pick/weighted-set.ts';
import { hashText } from './route/hash.ts';

const createInstance = (id: number, more: Partial<KnownInstance> = {}): KnownInstance => ({
  ...{ service: 'orders', id: `${id}`, url: `http://host-${id}/`, zone: `z${id % 3}`, weight: 1 + (id % 3) },
  ...{ status: 'up', health: 'unknown', tags: [], metadata: {}, createRevision: 1, modRevision: 1 },
  permanent: true,
  ...more,
});

/** The instances are permanent and were lost in a wipe, so that only probes decide. */
const NO_LEASE_ENDS = { isStoreReplaced: () => true, confirm: () => () => {} };

const steps = fc.array(
  fc.record({
    action: fc.constantFrom('put', 'put', 'remove', 'fail', 'answer', 'wait'),
    id: fc.nat(7),
    fields: fc.record({
      status: fc.constantFrom('up', 'up', 'up', 'draining', 'starting'),
      health: fc.constantFrom('passing', 'passing', 'critical'),
      weight: fc.constantFrom(0, 0.5, 1, 10),
      zone: fc.constantFrom('z0', 'z1', 'z2'),
      url: fc.nat(9).map((host) => `http://host-${host}/`),
    }),
  }),
  { maxLength: 100, size: 'max' },
);

test('priority levels that follow changes, ejections and time equal levels that are built afresh', async () => {
  const check = fc.property(steps, (script) => {
    const targets = new Map<number, Target>();
    const kept = new PrioritySet('z0');
    let nowMs = 0;
    for (const { action, id, fields } of script) {
      const target = targets.get(id) ?? new Target(createInstance(id));
      if (action === 'wait') nowMs += 4_000 * id;
      else {
        if (action === 'put') target.update(createInstance(id, fields));
        else target.record({ status: action === 'fail' ? 'unreachable' : '200', sinceMs: nowMs }, nowMs);
        kept.delete(target);
        targets.set(id, target);
        if (action === 'remove') targets.delete(id);
        else kept.add(target, nowMs);
      }
      const fresh = new PrioritySet('z0');
      for (const one of targets.values()) fresh.add(one, nowMs);
      const [actual, expected] = [kept, fresh].map((set) => {
        set.settle(nowMs);
        const levels = [...targets.values()].map((one) => set.getPriority(one));
        return [levels, PRIORITIES.map((one) => set.groups[one].total), set.locality?.localRatio];
      });
      assert.deepEqual(actual, expected);
      const up = [...targets.values()].filter(({ instance }) => instance.status === 'up' && instance.weight);
      const ejected = up.filter((one) => one.isEjected(nowMs));
      assert.equal(kept.groups.failing.size, Math.min(ejected.length, up.length >> 1));
    }
  });
  await fc.assert(check);
});

test('a pool that follows a retaining source explains what a new pool would, however seldom it is asked', async () => {
  const check = fc.property(steps, fc.integer({ min: 1, max: 30 }), (script, period) => {
    const clock = new ManualClock();
    const registered = new ListSource();
    const probes = new Map<string, (result: PortProbeResult) => void>();
    const answering = new Set<string | undefined>();
    const probe = (url: string, done: (result: PortProbeResult) => void) => {
      probes.set(url, done);
      return () => probes.delete(url);
    };
    const source = new RetainingSource(registered, { ...NO_LEASE_ENDS, clock, prng: new Prng(1), probe });
    const pool = new ServicePool('orders', source, { clock, zone: 'z0' });
    for (const [i, { action, id, fields }] of script.entries()) {
      const instance = registered.all.find((one) => one.id === `${id}`);
      if (action === 'put') registered.apply({ added: [createInstance(id, fields)] });
      else if (action === 'wait') clock.advance(30_000);
      else if (action === 'remove' && instance) {
        answering.delete(instance.url);
        registered.apply({ removed: [{ instance, reason: id > 0 ? 'expired' : 'deregistered' }] });
      } else {
        for (const [url, done] of [...probes]) {
          probes.delete(url);
          answering[action === 'fail' ? 'delete' : 'add'](url);
          done(action !== 'fail' ? 'accepted' : id > 2 ? 'silent' : 'refused');
        }
      }
      const { suspects } = source;
      const isTrusting =
        suspects.filter(({ url }) => answering.has(url)).length > registered.all.filter(isServing).length;
      for (const { id, url, trusted = false } of suspects) {
        assert.ok(!registered.all.some((one) => one.id === id || one.url === url));
        assert.equal(trusted, isTrusting && answering.has(url));
      }
      if (i % period > 0) continue;
      assert.deepEqual(pool.explain(), new ServicePool('orders', source, { clock, zone: 'z0' }).explain());
    }
  });
  await fc.assert(check);
});

test('a large set gives a key to the instance with the lowest score, and spreads keys and draws by weight', () => {
  const prng = new Prng(1);
  const set = new WeightedSet();
  const targets = Array.from({ length: 3_000 }, (_, id) => new Target(createInstance(id)));
  for (const target of targets) set.add(target);
  for (let id = 3_000; id < 3_060; id++) {
    const accepts = (target: Target) => id % 2 === 0 || target.instance.zone === 'z0';
    const owner = set.pickByHash(`${id}`, accepts) as Target;
    const scores = targets.filter(accepts).map((one) => computeScore(hashText(`${id}`), one));
    assert.equal(computeScore(hashText(`${id}`), owner), Math.min(...scores));
    set.delete(owner);
    assert.notEqual(set.pickByHash(`${id}`), owner);
    set.add((targets[targets.indexOf(owner)] = new Target(createInstance(id))));
  }
  for (const pick of [(key: number) => set.pickByHash(`${key}`), () => set.pickTwo(prng)[1]]) {
    const picked = Array.from({ length: 6_000 }, (_, key) => pick(key) as Target);
    for (const weight of [1, 2, 3]) {
      const count = picked.filter(({ instance }) => instance.weight === weight).length;
      assert.ok(Math.abs(count - 1_000 * weight) < 150, `${count} for the weight ${weight}`);
    }
    assert.ok(new Set(picked).size > 2_300);
  }
});

/** Replaces instances of a service, with picks of every kind after each change, and counts the reads of their fields. */
function countReads(size: number, status: KnownInstance['status']): number {
  let reads = 0;
  const get = (instance: KnownInstance, field: keyof KnownInstance) => ++reads && instance[field];
  const create = (id: number, more?: Partial<KnownInstance>) =>
    new Proxy(createInstance(id, { status, ...more }), { get });
  const options = { clock: new ManualClock(), prng: new Prng(1), zone: 'z0' };
  const registered = new ListSource();
  registered.apply({ added: Array.from({ length: size }, (_, id) => create(id)) });
  const source = new RetainingSource(registered, {
    ...options,
    confirm: () => () => {},
    probe: () => () => {},
  });
  const subset = { name: 'heavy', includes: ({ weight }: KnownInstance) => weight > 1 };
  const pool = new ServicePool('orders', source, { ...options, route: () => subset });
  source.on('change', () => {
    const target = pool.choose({ scheme: 'http' });
    if (!target) return assert.throws(() => pool.pick(), { code: 'NO_INSTANCE' });
    pool.record(target, { status: 'unreachable', sinceMs: 0 });
    pool.choose({ scheme: 'http', not: [target] });
    pool.choose({ affinity: `${reads}`, not: [target] });
    pool.pick();
  });
  for (let id = 0; id <= 50; id++) {
    // The first changes build the sets, and the first expiry an index.
    if (id === 2) reads = 0;
    registered.apply({ added: [create(size + id)] });
    if (id % 2 === 0) registered.apply({ changed: [{ after: create(id, { status: 'down' }) }] });
    registered.apply({ removed: [{ instance: create(id), reason: id % 2 ? 'expired' : 'deregistered' }] });
  }
  return reads;
}

test('a change and the picks after it look at no more instances in a larger service', () => {
  for (const status of ['up', 'starting'] as const) {
    const small = countReads(1_000, status);
    const large = countReads(4_000, status);
    assert.ok(large < 1.2 * small, `${status}: ${small} and ${large} reads`);
  }
});

test('a source with a filter opens the whole service only for an expired instance that answers', (t) => {
  const unfiltered = t.mock.fn(async () => new ListSource());
  const probes: ((result: PortProbeResult) => void)[] = [];
  const probe = (_: string, done: (result: PortProbeResult) => void) => {
    probes.push(done);
    return () => {};
  };
  const options = { ...NO_LEASE_ENDS, clock: new ManualClock(), prng: new Prng(1), probe, unfiltered };
  const source = new RetainingSource(new ListSource(), options);
  for (const [i, result] of (['refused', 'silent', 'accepted'] as const).entries()) {
    source.retain(createInstance(i));
    probes[i]?.(result);
    assert.equal(unfiltered.mock.callCount(), result === 'accepted' ? 1 : 0);
  }
});

test('an expired instance that accepts connections but does not answer stays, and is trusted only once it answers', () => {
  const clock = new ManualClock();
  let result: DialResult = 'open';
  const dial: Dial = (_url, _text, waitMs, done) => {
    const timer = clock.schedule(waitMs, () => done(result));
    return () => clock.cancel(timer);
  };
  const probe = createProbe(dial, clock);
  const source = new RetainingSource(new ListSource(), { ...NO_LEASE_ENDS, clock, prng: new Prng(1), probe });
  source.retain(createInstance(1), Number.POSITIVE_INFINITY);
  clock.advance(600_000);
  assert.deepEqual([source.suspects.length, source.isTrusting], [1, false]);
  result = 'data';
  clock.advance(30_000);
  assert.ok(source.isTrusting);
});
