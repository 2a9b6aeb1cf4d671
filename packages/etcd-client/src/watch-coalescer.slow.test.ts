import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import type { WatchBatch, WatchRequest, WatchResponse } from '@muster/kv';
import { CutProxy } from '../../../test/support/cut-proxy.ts';
import { SEED } from '../../../test/support/stress.ts';
import { until } from '../../../test/support/until.ts';
import { startGrpc } from '../../etcd/test/grpc-harness.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { connectEtcd } from './remote-etcd.ts';

const key = utf8('k');

async function start(t: TestContext) {
  const rig = await startGrpc();
  const proxy = await CutProxy.start(`http://127.0.0.1:${rig.port}`, new Prng(1), 1);
  const remote = connectEtcd({ endpoints: [proxy.url], coalesceWatches: true });
  t.after(async () => {
    remote.close();
    await proxy.close();
    await rig.close();
  });
  /** Resolves when the watch has been created. Its sink returns `answer` for events. */
  const watch = async (request: Partial<WatchRequest> = {}, token = '') => {
    const state = {
      answer: true as boolean | 'later',
      batches: [] as WatchBatch[],
      others: [] as WatchResponse[],
    };
    const sink = (response: WatchResponse) => {
      if (response.type !== 'events') return state.others.push(response) > 0;
      if (state.answer !== 'later') state.batches.push(response.batch);
      return state.answer;
    };
    const handle = remote.api.watch({ key, ...request }, sink, { token });
    await until(() => state.others.length > 0);
    return Object.assign(state, {
      handle,
      from: request.startRevision || (state.others[0]?.header.revision ?? 0) + 1,
      revisions: () => state.batches.flatMap(({ events }) => events.map(({ kv }) => kv.modRevision)),
      reached: (revision: number) => until(() => handle.nextRevision > revision),
      resume() {
        state.answer = true;
        handle.resume();
      },
    });
  };
  const put = async (name = 'k') => (await rig.api.put({ key: utf8(name) })).header.revision as number;
  const watchers = (count: number) => until(() => rig.api.hub.stats().watchers === count);
  return { store: rig.api, proxy, watch, put, watchers };
}

test('equal watches from different revisions become one, and get the same batch', async (t) => {
  const { watch, put, watchers } = await start(t);
  const [first, second] = [await put(), await put(), await put('other')];
  const all = [
    await watch({ startRevision: first }),
    await watch({ startRevision: second }, 'a'),
    await watch(),
  ];
  await watchers(1);
  const third = await put();
  for (const one of all) await one.reached(third);
  assert.deepEqual(
    all.map((one) => one.revisions()),
    [[first, second, third], [second, third], [third]],
  );
  assert.equal(new Set(all.map(({ batches }) => batches.at(-1))).size, 1);

  const newest = await put('other');
  all[1]?.handle.requestProgress();
  await all[1]?.reached(newest);
  assert.deepEqual(
    all.map(({ others }) => others.length),
    [1, 2, 1],
    'only the one that asked gets progress',
  );
  for (const { handle } of all) handle.cancel();
  await watchers(0);
});

test('watches that differ in range or options stay apart', async (t) => {
  const { watch, watchers } = await start(t);
  const requests: Partial<WatchRequest>[] = [
    {},
    { key: utf8('kz') },
    { rangeEnd: utf8('z') },
    { prevKv: true },
    { filters: ['noput'] },
    { progressNotify: true },
  ];
  for (const request of [...requests, ...requests]) await watch(request);
  await watchers(requests.length);
});

test('a slow subscriber holds nobody up, and later gets all events or hears of the compaction', async (t) => {
  const { store, watch, put, watchers } = await start(t);
  const [slow, slower, fast] = [await watch(), await watch(), await watch()];
  await watchers(1);
  slow.answer = slower.answer = 'later';
  let last = 0;
  for (let i = 0; i < CLIENT_LIMITS.heldResponses + 5; i++) await fast.reached((last = await put()));
  slow.resume();
  await slow.reached(last);
  assert.deepEqual(slow.revisions(), fast.revisions());
  await store.compact({ revision: last });
  slower.resume();
  await until(() => slower.others.length > 1);
  assert.partialDeepStrictEqual(slower.others[1], { type: 'canceled', compactRevision: last });
  await watchers(1);
});

test('each watch gets exactly its events while others come, pause and go, and connections break', async (t) => {
  const { proxy, watch, put, watchers } = await start(t);
  const prng = new Prng(SEED);
  const written = [await put()];
  const open = [watch()];
  for (let step = 1; step <= 1200; step++) {
    const index = prng.int(0, open.length - 1);
    const last = written.at(-1) as number;
    if (prng.chance(0.5)) written.push(await put());
    if (prng.chance(0.3)) await put('other');
    if (prng.chance(0.06))
      open.push(watch({ startRevision: Math.max(0, last + prng.int(-20, 10)) }, `t${prng.int(0, 3)}`));
    if (prng.chance(0.05)) void open[index]?.then((one) => (one.answer = step % 2 ? 'later' : false));
    if (prng.chance(0.1)) void open[index]?.then((one) => one.resume());
    if (prng.chance(0.1)) void open[index]?.then(({ handle }) => handle.requestProgress());
    if (prng.chance(0.02) && open.length > 2) (await open.splice(index, 1)[0])?.handle.cancel();
    if (step % 500 === 0) proxy.cutAll();
    if (prng.chance(0.5)) await new Promise(setImmediate);
  }
  for (let i = 0; i <= 10; i++) written.push(await put());
  const all = await Promise.all(open);
  for (const one of all) one.resume();
  for (const one of all) {
    await one.reached(written.at(-1) as number);
    assert.deepEqual(
      one.revisions(),
      written.filter((revision) => revision >= one.from),
    );
  }
  await watchers(1);
  for (const { handle } of all) handle.cancel();
  await watchers(0);
});
