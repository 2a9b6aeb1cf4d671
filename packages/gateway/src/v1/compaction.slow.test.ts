import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { KeyPage, Problem } from '@muster/contract';
import type { EtcdApi, RangeRequest } from '@muster/kv';
import { servicesPrefix } from '@muster/services';
import { RealClock } from '../../../../test/support/real-clock.ts';
import { json, putJson, serveV1, type TestV1, testV1, Watcher } from '../../test/v1-harness.ts';

const SERVICE = servicesPrefix('default', 's');
const DOCUMENT = JSON.stringify({ url: 'http://a' });
/** With these limits, no attempt reads everything in one call. */
const SMALL_SLICES = { sliceItemsFirst: 2, scanItems: 2 };

type Store = TestV1['api'];

async function fill(api: Store, keys: readonly string[], value = DOCUMENT): Promise<void> {
  for (const key of keys) await api.put({ key: utf8(key), value: utf8(value) });
}

const numbered = (prefix: string, length: number, suffix = '') =>
  Array.from({ length }, (_, i) => `${prefix}${100 + i}${suffix}`);

/** Its calls take effect at once, so that it can run between two steps of the gateway. */
function compactAll(api: Store): void {
  for (let i = 0; i < 2; i++) void api.put({ key: utf8('~other'), value: utf8('') });
  void api.compact({ revision: api.machine.currentRevision });
}

/** Compacts before each of the next `times` reads that name a revision. Returns all reads. */
function overtake(api: Store, times: number, before = () => {}): RangeRequest[] {
  const reads: RangeRequest[] = [];
  const range = api.range.bind(api);
  let left = times;
  api.range = (request) => {
    reads.push(request);
    if (request.revision && left-- > 0) {
      before();
      compactAll(api);
    }
    return range(request);
  };
  return reads;
}

/** On this clock no time slice ends, so a service's view and its namespace's view load in a fixed order. */
const stoppedClock = () => Object.assign(new RealClock(), { nowMs: () => 0 });

/** Counts the reads of the keys that were asked for. The catalog also checks permissions, and loads the namespace. */
const pagesOf = (reads: readonly RangeRequest[]): number =>
  reads.filter(
    ({ countOnly, rangeEnd, sortOrder }) =>
      !countOnly && (sortOrder || `${rangeEnd}` === `${reads[0]?.rangeEnd}`),
  ).length;

const LISTINGS = [
  `/v1/kv?prefix=${SERVICE}`,
  `/v1/kv?prefix=${SERVICE}&order=desc`,
  `/v1/kv?prefix=${SERVICE}&delimiter=/`,
  '/v1/services',
  '/v1/services/s/instances',
  '/v1/overrides',
];

for (const path of LISTINGS) {
  test(`${path} starts over when a compaction overtakes it, and keeps nothing of the first attempt`, async () => {
    const { api, ask, registry } = testV1({ limits: SMALL_SLICES });
    await fill(api, numbered(SERVICE, 5));
    for (const id of [100, 101]) await ask(`/v1/services/s/instances/${id}`, putJson({ weight: 2 }, 'PATCH'));
    registry.catalog.clear();
    overtake(api, 1, () => void api.deleteRange({ key: utf8(`${SERVICE}100`) }));
    const overtaken = await ask(path);
    assert.equal(overtaken.status, 200);
    registry.catalog.clear();
    const calm = await ask(path);
    assert.deepEqual(await overtaken.json(), await calm.json());
    assert.equal(overtaken.headers.get('etag'), calm.headers.get('etag'));
  });
}

for (const path of [...LISTINGS, '/v1/services/s/pick']) {
  test(`${path} needs one call at its second attempt, so constant compaction cannot fail it`, async () => {
    const { api, ask } = testV1({ clock: stoppedClock() });
    await fill(api, numbered(SERVICE, 100));
    const reads = overtake(api, Number.POSITIVE_INFINITY);
    assert.equal((await ask(path)).status, 200);
    assert.equal(pagesOf(reads), 3);
  });

  test(`${path} fails as retryable, with the remedy, if every attempt is overtaken`, async () => {
    const { api, ask } = testV1({ clock: stoppedClock(), limits: { ...SMALL_SLICES, snapshotAttempts: 3 } });
    await fill(api, numbered(SERVICE, 5));
    const reads = overtake(api, Number.POSITIVE_INFINITY);
    const { status, code, retryable, detail } = await json<Problem>(ask(path));
    assert.deepEqual([status, code, retryable, pagesOf(reads)], [503, 'READ_OVERTAKEN', true, 6]);
    assert.match(detail ?? '', /--auto-compaction-retention/);
  });
}

test('a listing that names its revision is told of a compaction between its reads', async () => {
  const { api, ask } = testV1({ limits: SMALL_SLICES });
  await fill(api, numbered('k', 5));
  const { revision, nextCursor } = await json<KeyPage>(ask('/v1/kv?limit=1'));
  overtake(api, 1);
  for (const query of [`at=${revision}`, `cursor=${nextCursor}`])
    assert.equal((await json(ask(`/v1/kv?${query}`))).code, 'COMPACTED');
});

test('a compaction before the cursor of a very long key is computed does not fail the page', async () => {
  const { api, ask } = testV1();
  await fill(api, numbered('k'.repeat(2000), 2));
  overtake(api, 1);
  const { nextCursor } = await json<KeyPage>(ask('/v1/kv?prefix=k&limit=1'));
  assert.equal((await json<KeyPage>(ask(`/v1/kv?prefix=k&limit=1&cursor=${nextCursor}`))).items.length, 1);
});

test('a delimiter takes few calls for small groups, and reads little of large ones', async () => {
  const { api, ask } = testV1();
  await fill(api, numbered('flat/', 200));
  for (const group of numbered('large/', 4, '/')) await fill(api, numbered(group, 200));
  const reads = overtake(api, 0);
  assert.equal((await json<KeyPage>(ask('/v1/kv?prefix=flat/&delimiter=/'))).count, 200);
  assert.equal(reads.splice(0).length, 2);
  assert.equal((await json<KeyPage>(ask('/v1/kv?prefix=large/&delimiter=/'))).count, 4);
  assert.deepEqual(
    reads.map(({ limit }) => limit),
    [8, 32, 32, 32, 32],
  );
});

test('a delimiter passes several large groups with each call once it has been overtaken', async () => {
  const { api, ask } = testV1();
  for (const group of numbered('g', 30, '/')) await fill(api, numbered(group, 50));
  const reads = overtake(api, 1);
  assert.equal((await json<KeyPage>(ask('/v1/kv?prefix=g&delimiter=/'))).count, 30);
  assert.equal(reads.length, 4);
});

test('the snapshot of a watch outlasts constant compaction', async (t) => {
  const server = await serveV1();
  t.after(server.stop);
  await fill(server.api, numbered('k', 100));
  overtake(server.api, Number.POSITIVE_INFINITY);
  const watcher = await Watcher.open(server.port);
  watcher.send({ t: 'sub', id: 'a', sel: { kv: { prefix: 'k' } }, snapshot: true });
  await watcher.next('subd');
  const frames = [await watcher.next('snap')];
  while (frames.at(-1)?.more) frames.push(await watcher.next('snap'));
  const whole = frames.filter(({ rev }) => rev === server.api.machine.currentRevision);
  assert.equal(whole.flatMap(({ items }) => items).length, 100);
});

test('a watch whose every snapshot is overtaken ends as retryable', async (t) => {
  const server = await serveV1({ limits: SMALL_SLICES });
  t.after(server.stop);
  await fill(server.api, numbered('k', 5));
  overtake(server.api, Number.POSITIVE_INFINITY);
  const watcher = await Watcher.open(server.port);
  watcher.send({ t: 'sub', id: 'a', sel: { kv: { prefix: 'k' } }, snapshot: true });
  const { problem } = await watcher.find('end');
  assert.deepEqual([problem?.code, problem?.retryable], ['READ_OVERTAKEN', true]);
});

/** Compacts before every watch that names a revision. Resolves when the poll has read twice, or has ended. */
async function overtakenPoll(init: RequestInit, query: string, meanwhile: (api: Store) => void) {
  const clock = new ManualClock();
  const { api, ask } = testV1({ clock });
  await fill(api, ['k'], 'old');
  const watch = api.watch.bind(api);
  api.watch = ((request, sink) => {
    if (request.startRevision) {
      meanwhile(api);
      compactAll(api);
    }
    return watch(request, sink);
  }) satisfies EtcdApi['watch'];
  const reads = overtake(api, 0);
  const answer = Promise.withResolvers<Response>();
  let isAnswered = false;
  void ask(`/v1/kv/k${query}`, init)
    .then(answer.resolve, answer.reject)
    .finally(() => (isAnswered = true));
  const until = async (isDone: () => boolean) => {
    while (!isAnswered && !isDone()) {
      await new Promise(setImmediate);
      clock.runDeferred();
    }
  };
  await until(() => reads.length === 2);
  return { api, clock, response: () => until(() => false).then(() => answer.promise) };
}

for (const [name, query, init] of [
  ['wait', '?wait=30s', {}],
  ['If-None-Match', '', { headers: { 'if-none-match': '"2"', prefer: 'wait=30' } }],
] as const) {
  test(`a long poll with ${name} sees a change that was compacted before its watch began`, async () => {
    const { response } = await overtakenPoll(init, query, (api) => void fill(api, ['k'], 'new'));
    assert.equal(await (await response()).text(), 'new');
  });

  test(`a long poll with ${name} goes on waiting after a compaction that hid no change`, async () => {
    const woken = await overtakenPoll(init, query, () => {});
    await fill(woken.api, ['k'], 'later');
    assert.equal(await (await woken.response()).text(), 'later');
    const idle = await overtakenPoll(init, query, () => {});
    idle.clock.advance(40_000);
    assert.equal((await idle.response()).status, 304);
  });
}
