import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@muster/base/testing';
import type { AnswerRow } from '@muster/contract';
import { findLatencyBin } from '@muster/contract';
import type { ProcessCounters, Scrape, SocketUse } from '../core/host.ts';
import { MainLoop } from '../core/main-loop.ts';
import type { ServiceSpec } from '../core/service-spec.ts';
import { OwnRequests } from './own-requests.ts';
import { MetricsSampler } from './sampler.ts';
import { toRows } from './served-calls.ts';

const STEP_MS = 50;
const ITEMS = 'GET /items';
const SPEC = { configs: [{}], health: {}, fields: { check: { http: '/alive' } } } as unknown as ServiceSpec;
const TRIAL = { since: 7, isOnTrial: true };

const toValues = (text: string) => [{ text, versions: text, isTrial: false, isSecret: false }];

/** One process of a program, with counters of its own. */
class Worker {
  readonly #origin: readonly string[];
  readonly #counts = new Map<string, Record<string, number>>();

  constructor(...origin: string[]) {
    this.#origin = origin;
  }

  answer(status: number, count = 1, operation = ITEMS): this {
    const statuses = this.#counts.get(operation) ?? {};
    this.#counts.set(operation, { ...statuses, [status]: (statuses[status] ?? 0) + count });
    return this;
  }

  read(): ProcessCounters {
    const served = new Map([...this.#counts].map(([name, statuses]) => [name, { statuses, buckets: {} }]));
    return { origin: this.#origin, served, probes: 0, scrapes: 0 };
  }
}

/** A serving program and its sampler, on virtual time. */
class Scene {
  readonly clock = new ManualClock();
  readonly loop = new MainLoop(this.clock);
  readonly own = new OwnRequests(this.loop);
  readonly rows: AnswerRow[] = [];
  readonly sampler: MetricsSampler;
  values = toValues('old');
  scrapes = 0;
  /** The time of the last use of each connection, and its requests. */
  readonly #sockets = new Map<number, { atMs: number; requests: number; isAnswered: boolean }>();

  /** Without `read`, the program has no page of metrics. */
  constructor(read?: (scrapes: number) => ProcessCounters | undefined) {
    const scrape = async (): Promise<Scrape> => {
      this.request();
      return { counters: read?.(this.scrapes++), lacksMetrics: !read };
    };
    const listSockets = async (): Promise<SocketUse[]> =>
      [...this.#sockets].map(([clientPort, { atMs, ...use }]) => ({
        clientPort,
        ...use,
        quietMs: this.loop.nowMs - atMs,
      }));
    this.sampler = new MetricsSampler(this.loop, SPEC, { scrape, listSockets }, this.own);
    this.sampler.open({ flush: () => this.rows.push(...this.sampler.take()) });
    this.loop.add({ advance: () => Boolean(this.sampler.watch(this.values)) });
  }

  /** By default the request has a connection of its own. */
  request(clientPort = 1000 + this.#sockets.size, isAnswered = true): void {
    const requests = (this.#sockets.get(clientPort)?.requests ?? 0) + 1;
    this.#sockets.set(clientPort, { atMs: this.loop.nowMs, requests, isAnswered });
  }

  async pass(ms: number, act?: () => void, everyMs = STEP_MS): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      if (passedMs % everyMs === 0) act?.();
      this.loop.wake();
      await this.clock.advance(STEP_MS);
    }
  }

  /** Adds up the statuses of the rows with this `trial` and side. */
  count(trial: number, isOnTrial = false): Record<string, number> {
    const rows = this.rows.filter((row) => row.trial === trial && (row.onTrial ?? false) === isOnTrial);
    const sums: Record<string, number> = {};
    for (const [status, count] of rows.flatMap(({ statuses }) => Object.entries(statuses ?? {})))
      sums[status] = (sums[status] ?? 0) + count;
    return sums;
  }
}

test('a control sends its latest past once, and then its answers under the trial', async () => {
  const worker = new Worker('a').answer(503, 900);
  const scene = new Scene(() => worker.read());
  await scene.pass(50_000);
  assert.equal(scene.scrapes, 4);
  assert.deepEqual(scene.rows, []);

  worker.answer(200, 30);
  scene.sampler.setTrial({ since: 7, isOnTrial: false });
  await scene.pass(1000);
  worker.answer(200, 5);
  await scene.pass(1000);
  assert.deepEqual([scene.count(0), scene.count(7)], [{ 200: 30 }, { 200: 5 }]);
});

test('a predecessor that the registry names is a control, and its successor reports from before it is named', async () => {
  const [old, fresh] = [new Worker('a').answer(200, 40), new Worker('b').answer(404)];
  const before = new Scene(() => old.read());
  before.sampler.side = 'control';
  before.sampler.setTrial(TRIAL);
  await before.pass(1000);
  old.answer(200, 3);
  await before.pass(1000);
  assert.deepEqual([before.count(7), before.count(7, true)], [{ 200: 3 }, {}]);

  const after = new Scene(() => fresh.read());
  Object.assign(after.sampler, { side: 'trial', past: before.sampler.past });
  await after.pass(1000);
  fresh.answer(500, 9);
  await after.pass(1000);
  after.sampler.setTrial({ since: 8, isOnTrial: true });
  await after.pass(1000);
  assert.deepEqual([after.count(0), after.count(8, true)], [{ 200: 40 }, { 500: 9 }]);
});

test("the moment of a reload, the supervisor's own question and a withdrawn value count for no side", async () => {
  const worker = new Worker('a');
  const scene = new Scene(() => worker.read());
  scene.sampler.setTrial(TRIAL);
  scene.sampler.side = 'control';
  await scene.pass(1000);

  scene.values = toValues('new');
  scene.sampler.side = 'trial';
  await scene.pass(900, () => worker.answer(200));
  await scene.pass(1000);
  await scene.own.track('question', Promise.resolve(worker.answer(404)));
  await scene.pass(1500);
  worker.answer(500, 4);
  await scene.pass(1000);

  scene.sampler.side = 'neither';
  await scene.pass(2000, () => worker.answer(502));
  assert.deepEqual([scene.count(0), scene.count(7), scene.count(7, true)], [{}, {}, { 500: 4 }]);
});

for (const [kind, origins] of Object.entries({ 'tell their start': [['a'], ['b']], 'do not': [[], []] }))
  test(`old errors of workers that answer scrapes in turn and ${kind} are not new ones`, async () => {
    const [first, second] = origins.map((origin) => new Worker(...origin)) as [Worker, Worker];
    first.answer(200, 900).answer(500, 50);
    second.answer(200, 2000);
    const scene = new Scene((scrapes) => (scrapes % 2 === 0 ? first : second).read());
    scene.sampler.side = 'trial';
    scene.sampler.setTrial(TRIAL);
    await scene.pass(2000);

    first.answer(200, 3);
    second.answer(200, 4);
    await scene.pass(3000);
    assert.deepEqual(scene.count(7, true), { 200: 7 });
  });

test('a counter that stands still on trial while requests hang counts nothing, until it grows again', async () => {
  const worker = new Worker('a').answer(200, 40);
  const scene = new Scene(() => worker.read());
  scene.sampler.side = 'control';
  scene.sampler.setTrial(TRIAL);
  await scene.pass(1000);

  scene.sampler.side = 'trial';
  await scene.pass(5000);
  assert.equal(scene.sampler.isUncounted, false);
  await scene.pass(5000, () => scene.request(), 200);
  assert.equal(scene.sampler.isUncounted, false, 'health checks are answered');
  await scene.pass(5000, () => scene.request(undefined, false), 200);
  assert.equal(scene.sampler.isUncounted, true);
  worker.answer(200);
  await scene.pass(1000);
  assert.equal(scene.sampler.isUncounted, false);
});

test('counting goes on after a reset, and a series counts from its first request', async () => {
  let worker = new Worker().answer(200, 900);
  const scene = new Scene(() => worker.read());
  scene.sampler.side = 'trial';
  scene.sampler.setTrial(TRIAL);
  await scene.pass(1000);

  worker = new Worker().answer(200, 2);
  await scene.pass(1000);
  worker.answer(500, 6, 'POST /items');
  await scene.pass(1000);
  assert.deepEqual(scene.count(7, true), { 500: 6 });
});

test('a counter without paths loses the scrapes and checks that it has, and no others', async () => {
  const count = async (hasProbes: boolean): Promise<object> => {
    const worker = new Worker().answer(404, 1, 'GET');
    const probe = () => hasProbes && worker.answer(200, 1, 'GET');
    const scene = new Scene(() => [worker.read(), probe()][0] as ProcessCounters);
    scene.sampler.side = 'trial';
    scene.sampler.setTrial(TRIAL);
    await scene.pass(3000, () => scene.own.track('check', Promise.resolve(probe())), 300);
    await scene.pass(1500);

    worker.answer(200, 5, 'GET');
    await scene.pass(1000);
    return scene.count(7, true);
  };
  assert.deepEqual([await count(true), await count(false)], [{ 200: 5 }, { 200: 5 }]);
});

test('a call on trial gets the lower bound of its bucket, any other the upper, and no row has more latencies than calls', () => {
  const served = new Map([
    [ITEMS, { statuses: { 200: 4, 429: 1 }, buckets: { 100: 0, 500: 10, Infinity: 10 } }],
  ]);
  const row = {
    trial: 7,
    overlaps: true,
    operation: ITEMS,
    calls: 5,
    errors: 1,
    statuses: { 200: 4, 429: 1 },
  };
  assert.deepEqual(toRows(served, 7, true), [{ ...row, onTrial: true, latency: [findLatencyBin(100), 5] }]);
  assert.deepEqual(toRows(served, 7, false), [{ ...row, latency: [findLatencyBin(500), 5] }]);
});

/** Makes an offer amid some traffic, and resolves with what the offer and the trial find. */
async function offer(scene: Scene, act: () => void, everyMs: number) {
  await scene.pass(6000, act, everyMs);
  scene.sampler.ask('v2');
  const askedAtMs = scene.loop.nowMs;
  let atOffer: { readonly waitedMs: number; readonly isUncounted: boolean } | undefined;
  const answer = (): boolean => {
    const { isInDoubt, isUncounted } = scene.sampler;
    if (!isInDoubt) atOffer ??= { waitedMs: scene.loop.nowMs - askedAtMs, isUncounted };
    return false;
  };
  scene.loop.add({ advance: answer });

  scene.sampler.setTrial(TRIAL);
  await scene.pass(10_000, act, everyMs);
  return {
    atOffer: atOffer?.isUncounted,
    inTrial: scene.sampler.isUncounted,
    waitedMs: atOffer?.waitedMs ?? 0,
  };
}

test('a program without a counter is found busy at the offer, with one call a second on any connections', async () => {
  for (const read of [undefined, () => undefined])
    for (const clientPort of [undefined, 1]) {
      const scene = new Scene(read);
      const { atOffer, inTrial } = await offer(scene, () => scene.request(clientPort), 1000);
      assert.deepEqual([atOffer, inTrial], [true, true]);
    }
});

test('a busy program that is its own reader is reported as uncounted, once for each trial', async () => {
  const scene = new Scene();
  scene.sampler.setTrial(TRIAL);
  await scene.pass(5000);
  assert.equal(scene.rows.length, 0);

  await scene.pass(5000, () => scene.request());
  assert.deepEqual(
    scene.rows.map(({ trial, uncounted }) => [trial, uncounted]),
    [[7, true]],
  );
});

test("the supervisor's checks, a load balancer's and idle connections are no business", async () => {
  const checked = new Scene(() => undefined);
  for (let port = 1; port <= 10; port++) checked.request(port);
  const check = () => checked.own.track('check', Promise.resolve(checked.request()));
  const own = await offer(checked, check, 200);
  assert.deepEqual([own.atOffer, own.inTrial], [false, false]);
  assert.ok(own.waitedMs <= 200);

  const polled = new Scene();
  const foreign = await offer(polled, () => polled.request(), 2000);
  assert.deepEqual([foreign.atOffer, foreign.inTrial], [false, false]);
});

test('a busy program with a counter lets no offer wait, also if that counter comes with the first request', async () => {
  const counted = new Scene(() => new Worker().read());
  const { waitedMs, ...found } = await offer(counted, () => counted.request(), STEP_MS);
  assert.deepEqual(found, { atOffer: false, inTrial: false });
  assert.ok(waitedMs <= 200);

  const lazy = new Scene((scrapes) => (scrapes > 0 ? new Worker().read() : undefined));
  const { atOffer, inTrial } = await offer(lazy, () => lazy.request(), STEP_MS);
  assert.deepEqual([atOffer, inTrial], [false, false]);
});

test('a connection with many requests is not taken for that of a scrape at the same moment', async () => {
  const scene = new Scene(() => undefined);
  await scene.pass(6000, () => scene.request(1));
  void scene.own.track('scrape', new Promise(() => {}), 10);
  const { atOffer } = await offer(scene, () => scene.request(1), STEP_MS);
  assert.equal(atOffer, true);
});
