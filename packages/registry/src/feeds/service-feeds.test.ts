import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { KvError } from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, WatchResponse } from '@muster/kv';
import { scaleRuns } from '../../../../test/support/stress.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { remote } from '../../test/remote.ts';
import { FEED_LIMITS, type FeedLimits, ServiceFeeds } from './service-feeds.ts';

const ORDERS = { ns: 'default', service: 'orders' };

function setup(limits: Partial<FeedLimits> = {}, isRemote = false) {
  const clock = new ManualClock();
  const store = new StoreApi(clock);
  const api: EtcdApi = isRemote
    ? remote(
        () => store,
        clock,
        () => 2,
      )
    : store;
  const log = { debug() {}, info() {}, warn() {} };
  const feeds = new ServiceFeeds({ api, clock, prng: new Prng(1), log }, { ...FEED_LIMITS, ...limits });
  /** The revisions that have changed the service. */
  const changes: number[] = [];
  const write = async (service = 'orders', id = 0) => {
    const key = utf8(`/muster/default/services/${service}/${id}`);
    const { header } = await store.put({ key, value: utf8('{}') });
    if (service === 'orders') changes.push(header.revision as number);
    return header.revision as number;
  };
  const pass = async (steps = 10, ms = 1) => {
    for (let i = 0; i < steps; i++) await new Promise(setImmediate).then(() => clock.advance(ms));
  };
  const subscribe = (from: number, call: EtcdCallOptions = {}, take = (): boolean | 'later' => true) => {
    const seen = { from, revisions: [] as number[], others: [] as WatchResponse[] };
    const sink = (response: WatchResponse) => {
      if (response.type !== 'events') return seen.others.push(response) > 0;
      const taken = take();
      if (taken !== 'later') seen.revisions.push(...response.batch.events.map(({ kv }) => kv.modRevision));
      return taken;
    };
    return Object.assign(seen, { handle: feeds.watch(ORDERS, from, sink, call) });
  };
  return { store, api, feeds, changes, write, pass, subscribe };
}

test('subscribers share one watch, and one who is behind gets what it has missed in one batch', async () => {
  const { store, changes, write, pass, subscribe } = setup();
  const from = (await write('other')) + 1;
  let batches = 0;
  const slow = subscribe(from, {}, () => ++batches > 1);
  const others = Array.from({ length: 100 }, () => subscribe(from));
  for (let id = 0; id < 20; id++) await write('orders', id).then(() => pass(3));
  const returning = subscribe(changes[9] as number);
  slow.handle.resume();
  await pass();
  for (const { revisions } of [slow, ...others]) assert.deepEqual(revisions, changes);
  assert.deepEqual([returning.revisions, batches, store.hub.stats().watchers], [changes.slice(9), 2, 1]);
  for (const { handle } of [slow, returning, ...others]) handle.cancel();
  assert.equal(store.hub.stats().watchers, 0);
});

test('only the same user shares a watch, and a token that has ended joins none', async () => {
  const { store, api, write, pass, subscribe } = setup();
  const range = api.range.bind(api);
  api.range = async (request, { token = '', login } = {}) => {
    if (token === 'ann.old') throw new KvError('INVALID_AUTH_TOKEN');
    if (login && token.includes('.'))
      login.user = { username: token.split('.')[0] as string, authRevision: 1 };
    return range(request);
  };
  const from = (await write()) + 1;
  const watchers = [];
  for (const token of ['ann.1', 'ann.2', 'bob.1', 'unnamed', 'unnamed', 'another', undefined]) {
    subscribe(from, token ? { token } : {});
    await pass();
    watchers.push(store.hub.stats().watchers);
  }
  assert.deepEqual(watchers, [1, 1, 2, 3, 3, 4, 5]);
  const late = subscribe(from, { token: 'ann.old' });
  await write().then(() => pass());
  assert.deepEqual([late.others.map(({ type }) => type), late.revisions], [['canceled'], []]);
});

test('etcd keeps a watch open when authentication is enabled, but nobody joins it without a login', async () => {
  const { store, api, write, pass, subscribe } = setup();
  const from = (await write()) + 1;
  subscribe(from);
  await pass();
  assert.equal(store.header().epoch, undefined);
  api.range = () => Promise.reject(new KvError('USER_EMPTY'));
  const late = subscribe(from);
  await write().then(() => pass());
  assert.deepEqual([late.others.map(({ type }) => type), late.revisions], [['canceled'], []]);
});

test('subscribers beyond the limit are refused, and whatever ends the watch ends the others', async () => {
  const { store, pass, subscribe } = setup({ subscribers: 2 });
  const all = [subscribe(2), subscribe(2), subscribe(2)];
  await pass();
  store.hub.revoke(() => 'denied');
  assert.deepEqual(
    all.map(({ others }) => others.map((one) => (one.type === 'canceled' ? one.reason : one.type))),
    [['created', 'denied'], ['created', 'denied'], ['etcdserver: too many requests']],
  );
});

test('nobody skips or repeats a change, however they join, stall and fall out of what is kept', async () => {
  for (let seed = 0; seed < scaleRuns(60); seed++) {
    const prng = new Prng(seed);
    const feedBytes = prng.pick([1, 3000, 1e6]);
    const { store, feeds, changes, write, pass, subscribe } = setup({ feedBytes }, seed % 2 === 1);
    const all: ReturnType<typeof subscribe>[] = [];
    let isCalm = false;
    let [revision, compacted] = [await write(), 0];
    const take = () => isCalm || prng.pick<boolean | 'later'>([true, true, false, 'later']);
    for (let step = 0; step < 150; step++) {
      const [draw, one] = [prng.float(), all[prng.int(0, all.length)]];
      if (draw < 0.4) revision = await write(prng.pick(['orders', 'other']), prng.int(0, 3));
      else if (draw < 0.5) all.push(subscribe(prng.int(2, revision + 1), {}, take));
      else if (draw < 0.7) one?.handle.resume();
      else if (draw < 0.75) one?.handle.requestProgress();
      else if (draw < 0.76 && revision > compacted) await store.compact({ revision: (compacted = revision) });
      else await pass(2, draw < 0.98 ? 1 : 5000);
      for (const { from, revisions, handle, others } of all) {
        const told = others.map(({ type, header }) => (type === 'progress' ? (header.revision ?? 0) : 0));
        const claimed = Math.max(handle.nextRevision - 1, ...told, ...revisions);
        const due = changes.filter((change) => change >= from && change <= claimed);
        assert.deepEqual(revisions, due, `seed ${seed}`);
      }
    }
    isCalm = true;
    for (const { handle } of all) for (const ask of ['resume', 'requestProgress'] as const) handle[ask]();
    await pass(60, 2);
    for (const { from, revisions, others, handle } of all) {
      const last = others.at(-1);
      const missing = changes.filter((change) => change >= from).slice(revisions.length);
      if (last?.type === 'canceled') assert.ok(handle.nextRevision <= last.compactRevision, `seed ${seed}`);
      else if (from <= revision)
        assert.deepEqual(
          [missing, last?.type, last?.header.revision],
          [[], 'progress', revision],
          `seed ${seed}`,
        );
      handle.cancel();
    }
    assert.deepEqual([feeds.roomBytes, store.hub.stats().watchers], [feedBytes, 0]);
  }
});
