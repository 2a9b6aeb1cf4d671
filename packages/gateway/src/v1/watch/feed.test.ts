import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Limiter, MemoryBudget } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ERRORS } from '@muster/contract';
import { Registry } from '@muster/registry';
import { StoreApi } from '../../../../kv/test/store-api.ts';
import { countParses } from '../../../test/parses.ts';
import { toResources } from '../../../test/resources.ts';
import { gatewayLimits } from '../../limits/gateway-limits.ts';
import { V1Context } from '../context/context.ts';
import { Feed, type FeedOptions, type FeedSink } from './feed.ts';
import { type FeedSelection, kvSelection, serviceSelection } from './selection.ts';

const NO_HEADER = { clusterId: 0n, memberId: 0n, raftTerm: 0 };

/** Time passes only when a selection looks at an entry, which takes a tenth of a millisecond. */
class WorkClock extends ManualClock {
  looks = 0;
  #due: (() => void)[] = [];

  override nowMs(): number {
    return this.looks / 10;
  }

  override defer(run: () => void): void {
    this.#due.push(run);
  }

  /** Runs iterations of the event loop until all work is done. Returns the most looks in one, counted from `since`. */
  async settle(since = this.looks): Promise<number> {
    let most = 0;
    for (let from = since; ; from = this.looks) {
      await nextIteration();
      for (const run of this.#due.splice(0)) run();
      await nextIteration();
      most = Math.max(most, this.looks - from);
      if (this.#due.length === 0) return most;
    }
  }
}

function setup(budget = new MemoryBudget()) {
  const clock = new WorkClock();
  const api = new StoreApi(clock);
  const log = { debug() {}, info() {}, warn() {} };
  const deps = { api, clock, prng: new Prng(1), limits: gatewayLimits(), log, budget };
  const context = new V1Context({ ...deps, ...toResources(new Registry(deps)) });
  const counted = (selection: FeedSelection): FeedSelection => {
    const look = <T>(result: T): T => {
      clock.looks++;
      return result;
    };
    return {
      ...selection,
      event: (event) => look(selection.event(event)),
    };
  };
  const subscribe = async (
    zone: string,
    options: Partial<FeedOptions> = {},
    address = 'a',
    hasRoom = true,
    selection = serviceSelection(context.registry, { name: 'orders', zone }),
  ) => {
    const told: (string | number)[] = [];
    const outlet: FeedSink = {
      readyForRevision: () => true,
      hasRoom,
      subscribed() {},
      snapshot: (_rev, items) => told.push(`snapshot of ${JSON.parse(items).length}`),
      revision: ({ rev }) => told.push(rev),
      gap: (reason) => told.push(`gap: ${reason}`),
      progress: (rev) => told.push(`progress ${rev}`),
      end: ({ code }) => told.push(code),
      replaced() {},
    };
    const client = { clientId: { address, connection: {} }, snapshotPages: new Limiter({ concurrency: 1 }) };
    const all = { from: undefined, snapshot: false, coalesce: false, call: {}, ...client, ...options };
    const feed = new Feed(context, counted(selection), outlet, all);
    feed.start(await context.epoch({}));
    return { feed, told, outlet };
  };
  const write = (count: number, zone = 'eu') => {
    const value = utf8(JSON.stringify({ url: 'http://counted', zone }));
    const keys = Array.from({ length: count }, (_, i) => utf8(`/muster/default/services/orders/i${i}`));
    const success = keys.map((key) => ({ type: 'put', put: { key, value } }) as const);
    return api.txn({ compare: [], success, failure: [] });
  };
  const crowd = (options: Partial<FeedOptions> = {}) =>
    Promise.all(Array.from({ length: 50 }, (_, i) => subscribe(`z${i}`, options)));
  return { api, clock, context, subscribe, write, crowd };
}

/** An iteration may finish the slice of the one before it, and then has its own. */
const LOOKS_MAX = 100;

test('a change is parsed once, however many different filters look at it', async (t) => {
  const { clock, write, crowd } = setup();
  await crowd();
  await clock.settle();
  const parses = countParses(t, 'counted');
  await write(10);
  await clock.settle();
  assert.equal(parses(), 10);
});

test('filters that match nothing give way to other work, live and from history', async () => {
  const { clock, context, write, crowd } = setup();
  await crowd();
  await clock.settle();
  await write(120);
  assert.ok((await clock.settle(0)) <= LOOKS_MAX);
  await crowd({ from: { epoch: await context.epoch({}), revision: 1 }, coalesce: true });
  assert.ok((await clock.settle()) <= LOOKS_MAX);
  assert.equal(clock.looks, 2 * 50 * 120);
  assert.equal(context.budget.used, 0);
});

test('the snapshots of a service are not parsed again for each subscriber', async (t) => {
  const { clock, write, crowd, subscribe } = setup();
  await write(120);
  const first = await subscribe('eu', { snapshot: true });
  await clock.settle();
  const parses = countParses(t, 'counted');
  const all = await crowd({ snapshot: true });
  await clock.settle();
  assert.deepEqual([parses(), first.told], [0, ['snapshot of 120']]);
  for (const { told } of all) assert.deepEqual(told, ['snapshot of 0']);
});

test('slow readers of one long snapshot are charged for it once, whichever of them stay', async () => {
  const { clock, context, write, subscribe } = setup();
  const zone = 'z'.repeat(10_000);
  await write(100, zone);
  const feeds = [];
  for (let i = 0; i < 3; i++) {
    const { feed, outlet } = await subscribe(zone, { snapshot: true });
    outlet.snapshot = () => Object.assign(outlet, { hasRoom: false });
    feeds.push(feed);
  }
  for (const feed of feeds) {
    await clock.settle();
    assert.equal(Math.round(context.budget.used / 1e6), 1);
    feed.close();
  }
  await clock.settle();
  assert.equal(context.budget.used, 0);
});

test('the slice of a snapshot is charged while it waits for a time slice, also on a socket', async () => {
  const { clock, context, write, subscribe } = setup();
  await write(120);
  void context.scheduler.queues.feed.advance(
    { connection: {} },
    (function* () {
      yield void (clock.looks += LOOKS_MAX);
    })(),
  );
  await subscribe('', { snapshot: true }, 'a', true, kvSelection({ prefix: '/' }));
  await nextIteration();
  assert.ok(context.budget.used > 16_384 + 8 * 200, `${context.budget.used} bytes`);
  await clock.settle();
  assert.equal(context.budget.used, 0);
});

test('a snapshot that waits for its client is charged, because no limit on watches counts it yet', async () => {
  const { clock, context, subscribe } = setup();
  const { feed } = await subscribe('eu', { snapshot: true }, 'a', false);
  await clock.settle();
  assert.ok(context.budget.used > 0);
  feed.close();
  assert.equal(context.budget.used, 0);
});

test('waiting snapshots cannot fill the heap with small objects: 8 MiB of budget hold 512 of them', async () => {
  const { clock, subscribe } = setup(new MemoryBudget(8 * 1024 * 1024));
  const flood = await Promise.all(
    Array.from({ length: 2000 }, () => subscribe('eu', { snapshot: true }, 'a', false)),
  );
  const other = await subscribe('eu', { snapshot: true }, 'b');
  await clock.settle();
  const waiting = flood.filter(({ told }) => !told.includes('TOO_MANY_REQUESTS')).length;
  assert.ok(waiting > 400 && waiting <= 512, `${waiting} wait`);
  assert.deepEqual(other.told, ['snapshot of 0']);
});

test('a subscription that waits for a time slice claims no progress, and then misses nothing', async () => {
  const { clock, context, write, subscribe, crowd } = setup();
  const { feed, told } = await subscribe('eu', {}, 'b');
  const closed = await subscribe('eu', {}, 'c');
  await crowd();
  await clock.settle();
  await write(120);
  assert.deepEqual([feed.delivered, told], [1, []]);
  feed.requestProgress();
  feed.pump();
  closed.feed.close();
  await write(1);
  await write(1, 'us');
  await clock.settle();
  assert.deepEqual([told, closed.told], [[2, 3, 4, 'progress 4'], []]);
  assert.equal(context.budget.used, 0);
});

test('a revision that is too large for the budget becomes a gap, since a service cannot do without previous values', async () => {
  const { api, clock, context, subscribe, write } = setup(new MemoryBudget(100_000));
  const value = utf8(JSON.stringify({ zone: 'eu', metadata: { junk: 'x'.repeat(10_000) } }));
  const key = (name: string) => utf8(`/muster/default/services/orders/${name}`);
  for (let i = 0; i < 20; i++) await api.put({ key: key(`big${i}`), value });
  const { told } = await subscribe('eu');
  await clock.settle();
  await api.deleteRange({ key: key('big'), rangeEnd: key('bih') });
  await clock.settle();
  const { revision } = await write(1);
  await clock.settle();
  assert.deepEqual(told, ['gap: overflow', 'snapshot of 0', revision]);
  assert.equal(context.budget.used, 0);
});

test('so does one that the store refuses to send, but only once, so that the client backs off', async (t) => {
  const { api, clock, subscribe } = setup();
  const watch = t.mock.method(api, 'watch');
  const { told } = await subscribe('eu');
  for (let i = 0; i < 2; i++) {
    await clock.settle();
    const reason = ERRORS.TOO_MANY_REQUESTS.text;
    watch.mock.calls
      .findLast((call) => call.arguments[0].prevKv)
      ?.arguments[1]({ type: 'canceled', header: NO_HEADER, compactRevision: 0, reason });
  }
  assert.deepEqual(told, ['gap: overflow', 'snapshot of 0', 'TOO_MANY_REQUESTS']);
});

test('a watch of keys gets a gap only if the revision itself is too large, and otherwise resumes from history', async () => {
  for (const [keys, othersBytes, expected] of [
    [20, 0, ['gap: overflow', 'snapshot of 0']],
    [2, 90_000, ['TOO_MANY_REQUESTS']],
  ] as const) {
    const { api, clock, context, subscribe } = setup(new MemoryBudget(100_000));
    for (let i = 0; i < keys; i++) await api.put({ key: utf8(`k${i}`.padEnd(10_000)), value: utf8('') });
    const { told } = await subscribe('', {}, 'a', true, kvSelection({ prefix: 'k' }));
    await clock.settle();
    context.budget.reserve({ address: 'b', connection: 0 }, othersBytes);
    await api.deleteRange({ key: utf8('k'), rangeEnd: utf8('l') });
    await clock.settle();
    assert.deepEqual(told, expected);
  }
});
