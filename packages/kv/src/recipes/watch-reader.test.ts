import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import type { WatchResponse, WatchSink } from '../api/etcd-api.ts';
import { WatchReader } from './watch-reader.ts';

const header = { clusterId: 1n, memberId: 1n, raftTerm: 1, revision: 9 };

/** One watch whose other end is in the test's hand. */
function made(signal?: AbortSignal) {
  const state = { canceled: 0, resumed: 0, sink: undefined as WatchSink | undefined };
  const api = {
    watch: (_request: unknown, sink: WatchSink) => {
      state.sink = sink;
      return {
        cancel: () => void state.canceled++,
        resume: () => void state.resumed++,
        requestProgress: () => {},
        nextRevision: 1,
      };
    },
  };
  const events = new WatchReader(api, { key: utf8('k') }, signal ? { signal } : {});
  const take = (response: WatchResponse) => (state.sink as WatchSink)(response);
  const put = (revision: number) => {
    const kv = {
      key: utf8('k'),
      value: utf8(`${revision}`),
      createRevision: revision,
      modRevision: revision,
      version: 1,
      lease: 0n,
    };
    const batch = {
      headerRevision: revision,
      lastRevision: revision,
      events: [{ type: 'put', kv } as const],
    };
    return take({ type: 'events', header, batch });
  };
  const cancel = (compactRevision: number, reason: string) =>
    take({ type: 'canceled', header, compactRevision, reason });
  const next = async () => {
    const found = await events.next();
    return found === 'compacted' ? found : utf8Text(found.batch.events[0]?.kv.value ?? new Uint8Array(0));
  };
  return { state, events, put, cancel, next };
}

test('what comes while nobody waits is kept in order; a full queue holds the watch back until it is read', async () => {
  const { state, put, next } = made();
  const waiting = next();
  assert.equal(put(1), true);
  assert.equal(await waiting, '1');
  let room = true;
  let last = 1;
  while (room) room = put(++last) === true;
  assert.equal(last, 17, 'sixteen wait');
  for (let revision = 2; revision < last; revision++) assert.equal(await next(), `${revision}`);
  assert.equal(state.resumed, 0);
  assert.equal(await next(), `${last}`);
  assert.equal(state.resumed, 1);
  assert.equal(put(18), true);
  assert.equal(await next(), '18');
});

test('what came before the end is read before the end is told, and the end again and again', async () => {
  const ends: [compacted: number, reason: string, expected: 'compacted' | { code: string }][] = [
    [7, '', 'compacted'],
    [0, 'etcdserver: permission denied', { code: 'PERMISSION_DENIED' }],
    [0, 'something else', { code: 'WATCH_CANCELED' }],
  ];
  for (const [compacted, reason, expected] of ends) {
    for (const isWaiting of [false, true]) {
      const { put, cancel, next } = made();
      if (!isWaiting) put(1);
      const first = next();
      const ended = isWaiting ? first : first.then(() => next());
      if (!isWaiting) await first;
      cancel(compacted, reason);
      for (const end of [ended, next()]) {
        if (expected === 'compacted') assert.equal(await end, expected);
        else await assert.rejects(end, expected);
      }
    }
  }
});

test('a caller that gives up is told so, and its watch ends', async () => {
  const gone = new AbortController();
  const { state, events, next } = made(gone.signal);
  const waiting = next();
  gone.abort(new KvError('DEADLINE'));
  await assert.rejects(waiting, { code: 'DEADLINE' });
  await assert.rejects(next(), { code: 'DEADLINE' });
  events.close();
  assert.ok(state.canceled > 0);
});
