import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Prng, toSpan, utf8, utf8Text } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type InstancePut, KvError } from '@muster/contract';
import type { EtcdApi } from '@muster/kv';
import {
  decodeInstance,
  instanceKey,
  isServing,
  OPINIONS_PREFIX,
  PROBER_ELECTION,
  parseCheck,
  type StoredCheck,
} from '@muster/services';
import { stressTest } from '../../../../test/support/stress.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { Registry } from '../registry.ts';
import { HealthChecks, type HealthProbe, type HealthProbeResult } from './health-checks.ts';

const CANDIDATES = { key: utf8(`${PROBER_ELECTION}/`), rangeEnd: utf8(`${PROBER_ELECTION}0`) };
const PASS: HealthProbeResult = { health: 'passing', reason: 'connected' };
const FAIL: HealthProbeResult = { health: 'critical', reason: 'refused' };
const BUSY: HealthProbeResult = { health: 'warning', reason: 'status 429' };
const BARRED: HealthProbeResult = { health: 'unknown', reason: 'not probed' };

/** A clock whose process can be stalled: time passes, and the timers fire only afterwards. */
class StallingClock extends ManualClock {
  stalledMs = 0;
  override nowMs(): number {
    return super.nowMs() + this.stalledMs;
  }
}

function setup(t: TestContext) {
  const clock = new StallingClock();
  const store = new StoreApi(clock);
  const warnings: string[] = [];
  const log = { debug() {}, info() {}, warn: (_: unknown, text: string) => void warnings.push(text) };
  const context = { api: store as EtcdApi, clock, prng: new Prng(1), log };
  const writer = new Registry(context);
  const toName = (id: string, ns = 'default') => ({ ns, service: 'db', id });
  const run = async (ms: number, stepMs = 50) => {
    for (let left = ms; left > 0; left -= stepMs) {
      await setImmediate();
      clock.advance(stepMs);
    }
    await setImmediate();
  };
  const register = (id: string, put: InstancePut = {}, ns?: string) => {
    const check = parseCheck({ ...(!put.check?.http && { tcp: true }), ...put.check }) as StoredCheck;
    const whole = { address: id, port: 1, permanent: true, ...put, check };
    return writer.register(toName(id, ns), whole.permanent ? whole : { ...whole, ttl: 3600 }, {});
  };
  const shown = async (id: string, ns = 'default') => {
    const [kv] = (await store.range({ key: instanceKey(toName(id, ns)) })).kvs;
    return decodeInstance(kv ?? assert.fail('not registered'), ns) ?? assert.fail();
  };
  const start = (name: string, probe: HealthProbe, changes: Partial<EtcdApi> = {}) => {
    const get = (_: unknown, method: keyof EtcdApi) =>
      changes[method] ?? (store as EtcdApi)[method]?.bind(store);
    const api = new Proxy({}, { get }) as EtcdApi;
    const checks = new HealthChecks({ ...context, api }, { name, probe, secretKeys: writer.secretKeys });
    t.after(() => Promise.all([checks.close(), run(2000)]));
    return checks;
  };
  const revision = async () => (await store.range(CANDIDATES)).header.revision ?? 0;
  /** Registers `a`, and returns a function that feeds it results and lists its health after each. */
  const scripted = async (put?: InstancePut) => {
    const waiting: ((result: HealthProbeResult) => void)[] = [];
    await register('a', put);
    start('one', () => new Promise((resolve) => waiting.push(resolve)));
    return async (...results: HealthProbeResult[]) => {
      const seen: string[] = [];
      for (const result of results) {
        for (let i = 0; waiting.length === 0; i++) await (i < 100 ? run(250, 250) : assert.fail('no probe'));
        waiting.shift()?.(result);
        await run(50);
        seen.push((await shown('a')).health);
      }
      return seen.join(' ');
    };
  };
  return { clock, store, writer, warnings, toName, run, register, shown, start, revision, scripted };
}

stressTest(
  '5,000 checks every 10 s are spread evenly, and write nothing while nothing changes',
  async (t) => {
    const { clock, run, register, start, revision, shown } = setup(t);
    for (let i = 0; i < 5000; i++) await register(`h${i}`, {}, `ns${i % 7}`);
    const bySecond = new Map<number, number>();
    const checks = start('one', async ({ host }) => {
      const second = Math.floor(clock.nowMs() / 1000);
      bySecond.set(second, (bySecond.get(second) ?? 0) + 1);
      return host === 'h7' ? FAIL : PASS;
    });
    await run(20_000, 200);
    assert.equal(checks.size, 5000);
    assert.deepEqual(
      [(await shown('h7', 'ns0')).health, (await shown('h8', 'ns1')).health],
      ['critical', 'passing'],
    );
    const before = await revision();
    await run(32_000, 200);
    assert.equal(await revision(), before);
    const counts = Array.from({ length: 30 }, (_, i) => bySecond.get(21 + i) ?? 0);
    assert.ok(Math.abs(counts.reduce((a, b) => a + b) - 15_000) < 50, String(counts));
    assert.ok(Math.max(...counts) < 600, String(counts));
  },
);

test('the prober reads no instance that has no check', async (t) => {
  const { store, writer, toName, run, register, start } = setup(t);
  for (let i = 0; i < 50; i++) await writer.register(toName(`leased${i}`), { url: 'http://a', ttl: 60 }, {});
  await register('a');
  const read = new Set<string>();
  const range: EtcdApi['range'] = async (request) => {
    const result = await store.range(request);
    for (const { key } of result.kvs) read.add(utf8Text(key));
    return result;
  };
  start('one', async () => PASS, { range });
  await run(500);
  assert.deepEqual([...read], ['/muster/_health/checks/default/db/a', '/muster/default/services/db/a']);
});

test('a new instance is starting until its first pass, which does not wait for the interval', async (t) => {
  const { run, register, shown, start } = setup(t);
  let result = FAIL;
  start('one', async () => result);
  await run(200);
  await register('a', { check: { interval: '1h' } });
  const first = await shown('a');
  assert.deepEqual([first.status, first.health], ['starting', 'critical']);
  assert.match(first.verdict?.reason ?? '', /--health-check-networks/);
  await run(200);
  assert.deepEqual((await shown('a')).verdict, { ...FAIL, hasPassed: false });
  assert.equal((await shown('a')).status, 'starting');
  result = PASS;
  await run(1000);
  assert.ok(isServing(await shown('a')));
});

test('only results in a row change the verdict', async (t) => {
  const { scripted, revision } = setup(t);
  const feed = await scripted();
  await feed(PASS);
  const before = await revision();
  assert.doesNotMatch(await feed(FAIL, FAIL, PASS, FAIL, PASS, FAIL, FAIL, PASS), /critical/);
  assert.equal(await revision(), before);
  assert.equal(await feed(FAIL, FAIL, FAIL), 'passing passing critical');
  assert.equal(await feed(PASS, FAIL, PASS, PASS), 'critical critical critical passing');
  assert.equal(
    await feed(FAIL, BUSY, FAIL, FAIL, FAIL, FAIL),
    'passing passing warning warning warning critical',
  );
  assert.equal(await revision(), before + 4);
});

test('a check that cannot run says so, and neither takes calls away nor brings them back', async (t) => {
  const { scripted, shown, revision } = setup(t);
  const feed = await scripted({ check: { failures: 2, passes: 1 } });
  assert.equal(await feed(BARRED, PASS, BARRED, BARRED), 'critical passing passing unknown');
  assert.ok(isServing(await shown('a')));
  assert.equal(await feed(FAIL, FAIL, BARRED, BARRED), 'unknown critical critical critical');
  assert.equal((await shown('a')).verdict?.reason, BARRED.reason);
  const before = await revision();
  await feed(FAIL, FAIL, BARRED, BARRED, FAIL, FAIL);
  assert.equal(await revision(), before, 'a new reason alone is stored only now and then');
});

test('registering again keeps the verdict unless the address changes', async (t) => {
  const { scripted, register, shown, writer, toName, revision } = setup(t);
  const feed = await scripted({ metadata: { a: '1', b: '2' } });
  await feed(PASS);
  await writer.patchOverride(toName('a'), { weight: 3 }, {});
  const before = await revision();
  await register('a', { metadata: { b: '2', a: '1' } });
  assert.equal(await revision(), before);
  await register('a', { zone: 'z', check: { interval: '5s' } });
  assert.equal((await shown('a')).health, 'passing');
  await register('a', { port: 2 });
  assert.equal((await shown('a')).status, 'starting');
  assert.equal(await feed(PASS), 'passing');
});

test('a process that takes over an id and an address is starting until its own first pass', async (t) => {
  const { scripted, register, shown } = setup(t);
  const registration = (leaseId: string) => ({ permanent: false, leaseId });
  const feed = await scripted(registration('a1'));
  await feed(PASS);
  await register('a', registration('a1'));
  assert.equal((await shown('a')).status, 'up');
  await register('a', registration('b2'));
  assert.equal((await shown('a')).status, 'starting');
  assert.equal(await feed(PASS), 'passing');
});

test("a heartbeat cannot hide the verdict, nor the verdict the owner's report", async (t) => {
  const { scripted, shown, writer, toName } = setup(t);
  const feed = await scripted({ permanent: false, check: { failures: 1, passes: 1 } });
  await feed(PASS, FAIL);
  await writer.heartbeat(toName('a'), { health: 'passing' }, {});
  assert.equal((await shown('a')).health, 'critical');
  await writer.heartbeat(toName('a'), { health: 'critical' }, {});
  assert.equal(await feed(PASS), 'critical');
  await writer.heartbeat(toName('a'), { health: 'passing' }, {});
  assert.equal((await shown('a')).health, 'passing');
  assert.ok((await shown('a')).leaseId);
});

test('a check ends with its instance, its lease or its removal, and leaves no key', async (t) => {
  const { store, writer, toName, run, register, start } = setup(t);
  let probes = 0;
  const checks = start('one', async () => ({ ...PASS, reason: `probe ${++probes}` }));
  await register('a');
  await register('b');
  const { lease } = await register('c', { permanent: false });
  await run(500);
  assert.equal(checks.size, 3);
  await writer.deregister(toName('a'), undefined, {});
  await writer.register(toName('b'), { permanent: true }, {});
  await store.leaseRevoke({ id: lease });
  probes = 0;
  await run(20_000, 500);
  assert.deepEqual([checks.size, probes], [0, 0]);
  const index = { key: utf8('/muster/_health/checks/'), rangeEnd: utf8('/muster/_health/checks0') };
  assert.equal((await store.range(index)).count, 0);
});

test("a check's headers are kept apart, go only where they were meant for, and end with the check", async (t) => {
  const { store, writer, toName, run, register, shown, start } = setup(t);
  const sent = new Set<string>();
  start('one', async ({ host, check }) => {
    sent.add(`${host} ${check.headers?.key}`);
    return PASS;
  });
  const probed = async () => {
    sent.clear();
    await run(4000, 250);
    return [...sent];
  };
  const findHolders = async () =>
    (await store.range({ key: utf8('/'), rangeEnd: utf8('0') })).kvs
      .filter(({ value }) => /s3cret|muster:aes-256-gcm/.test(utf8Text(value)))
      .map(({ key }) => utf8Text(key));
  const check = (key: string) => ({ http: '/', interval: '1s', headers: { key } });
  await register('a', { check: check('s3cret') });
  assert.deepEqual(await probed(), ['a s3cret']);
  assert.deepEqual((await shown('a')).check?.headers, { key: '(hidden)' });
  assert.deepEqual(await findHolders(), ['/muster-secrets/checks/default/db/a']);
  const { kvs: stored } = await store.range({ key: utf8('/muster-secrets/checks/default/db/a') });
  assert.doesNotMatch(utf8Text(stored[0]?.value ?? assert.fail()), /s3cret/);
  const { modRevision } = await shown('a');
  assert.equal((await register('a', { check: check('s3cret') })).modRevision, modRevision);
  assert.ok((await register('a', { check: check('s3cret 2') })).modRevision > modRevision);
  assert.deepEqual(await probed(), ['a s3cret 2']);

  const key = instanceKey(toName('a'));
  const document = JSON.parse(utf8Text((await store.range({ key })).kvs[0]?.value ?? assert.fail()));
  const changes = [{ address: 'b' }, { port: 2 }, { check: { ...document.check, http: '/other' } }];
  for (const change of changes) {
    await store.put({ key, value: utf8(JSON.stringify({ ...document, ...change })) });
    assert.deepEqual(await probed(), []);
    assert.match((await shown('a')).verdict?.reason ?? '', /headers were not given for this address/);
  }

  await register('a');
  await register('b', { check: check('s3cret') });
  await writer.deregister(toName('b'), undefined, {});
  const { lease } = await register('c', { check: check('s3cret'), permanent: false });
  await store.leaseRevoke({ id: lease });
  assert.deepEqual(await findHolders(), []);
});

test('one server probes, and hands over at once to one that starts from the stored verdicts', async (t) => {
  const { run, register, shown, start, revision } = setup(t);
  await register('a');
  const first = start('one', async () => PASS);
  await run(200);
  let probes = 0;
  const second = start('two', async () => {
    probes++;
    return FAIL;
  });
  await run(200);
  const before = await revision();
  await run(30_000, 250);
  assert.deepEqual([first.isElected, second.isElected, probes, await revision()], [true, false, 0, before]);
  await Promise.all([first.close(), run(100)]);
  assert.ok(second.isElected);
  await run(20_000, 250);
  assert.deepEqual([probes, (await shown('a')).health], [2, 'passing']);
  await run(10_000, 250);
  assert.equal((await shown('a')).health, 'critical');
});

test('a failure that only the prober sees makes no instance critical, and writes nothing while it lasts', async (t) => {
  const { store, run, register, shown, start, revision, warnings } = setup(t);
  const check = { interval: '1s' };
  await register('a', { check });
  let [own, other] = [PASS, PASS];
  start('one', async () => own);
  await run(200);
  const second = start('two', async () => other);
  start('barred', async () => BARRED);
  const healthAfter = async (ms: number) => {
    await run(ms);
    return (await shown('a')).health;
  };
  const { modRevision } = await shown('a');
  own = FAIL;
  await register('new', { check });
  assert.equal(await healthAfter(6000), 'passing');
  assert.ok(isServing(await shown('new')));
  const before = await revision();
  await run(10_000);
  assert.deepEqual([await revision(), (await shown('a')).modRevision], [before, modRevision]);
  assert.match(warnings.join(), /passes from another server/);
  other = FAIL;
  assert.equal(await healthAfter(5000), 'critical');
  other = PASS;
  assert.equal(await healthAfter(4000), 'passing');
  await Promise.all([second.close(), run(100)]);
  assert.equal(await healthAfter(5000), 'critical', 'nobody else can probe it');
  own = PASS;
  assert.equal(await healthAfter(3000), 'passing');
  assert.equal((await store.range(toSpan(OPINIONS_PREFIX))).count, 0);
});

test('a confirmation takes no further interval, and a server that does not answer holds up no verdict', async (t) => {
  for (const [other, lateMs] of [
    [async () => FAIL, 200],
    [() => new Promise<never>(() => {}), 3200],
  ] as const) {
    const { run, register, shown, start } = setup(t);
    await register('a');
    let probes = 0;
    start('one', async () => (probes++ === 0 ? PASS : FAIL));
    await run(200);
    start('two', other);
    while (probes < 4) await run(100, 100);
    await run(lateMs);
    assert.equal((await shown('a')).health, 'critical');
  }
});

test('a prober that has lost its lease without knowing it cannot write', async (t) => {
  const { store, run, register, shown, start } = setup(t);
  await register('a', { check: { interval: '1s' } });
  let [result, refused] = [PASS, 0];
  const deposed = start('one', async () => result, {
    leaseKeepAlive: () => Promise.reject(new KvError('TIMEOUT')),
    async txn(request) {
      const answer = await store.txn(request);
      if (!answer.succeeded) refused++;
      return answer;
    },
  });
  await run(200);
  const successor = start('two', async () => PASS);
  await run(7000);
  assert.deepEqual([deposed.isElected, successor.isElected], [true, true]);
  const { modRevision } = await shown('a');
  result = FAIL;
  await run(6000);
  assert.ok(refused > 0);
  assert.equal((await shown('a')).modRevision, modRevision);
});

test('a prober whose key is gone, as after a wipe, is elected again', async (t) => {
  const { store, run, register, shown, start } = setup(t);
  start('one', async () => PASS);
  await run(200);
  await store.deleteRange(CANDIDATES);
  await register('a');
  await run(2000);
  assert.equal((await shown('a')).health, 'passing');
});

test('a key without a lease does not block the election', async (t) => {
  const { store, run, start } = setup(t);
  await store.put({ key: utf8(`${PROBER_ELECTION}/copied`), value: utf8('mirrored') });
  const checks = start('one', async () => PASS);
  await run(2000);
  assert.ok(checks.isElected);
});

test('timeouts do not count while the prober is stalled, and do when it is not', async (t) => {
  const { clock, run, register, shown, start, warnings } = setup(t);
  await register('a', { check: { interval: '1s', timeout: '200ms' } });
  let mode: 'well' | 'stalled' | 'hanging' = 'well';
  start('one', async ({ timeoutMs }) => {
    if (mode === 'well') return PASS;
    if (mode === 'stalled') clock.stalledMs += timeoutMs;
    else await new Promise<void>((resolve) => clock.schedule(timeoutMs, resolve));
    return FAIL;
  });
  await run(200);
  mode = 'stalled';
  await run(8000);
  assert.equal((await shown('a')).health, 'passing');
  assert.match(warnings.join(), /too busy/);
  mode = 'hanging';
  await run(5000, 10);
  assert.equal((await shown('a')).health, 'critical');
});

test('a service whose instances all hang is bounded, and does not hold up another', async (t) => {
  const { run, register, shown, start } = setup(t);
  for (let i = 0; i < 600; i++) await register(`hangs${i}`);
  let open = 0;
  start('one', ({ host }) => (host === 'a' ? Promise.resolve(PASS) : new Promise(() => open++)));
  await run(1500);
  await register('a', {}, 'other');
  await run(200);
  assert.deepEqual([open, (await shown('a', 'other')).health], [384, 'passing']);
});
