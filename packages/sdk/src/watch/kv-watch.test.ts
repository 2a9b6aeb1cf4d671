import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { FakeTransport } from '../../test/fake-transport.ts';
import type { MusterError } from '../core/errors.ts';
import { SILENT_LOGGER } from '../core/events.ts';
import { WATCH_CREDIT } from '../core/limits.ts';
import type { RawValue } from '../kv/codec.ts';
import { Connection } from '../transport/connection.ts';
import { Endpoints } from '../transport/endpoints.ts';
import { KvWatch, type WatchOptions } from './kv-watch.ts';

function watching(options: WatchOptions<RawValue> = {}) {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(['a:1', 'b:1'], clock, prng);
  const logger = SILENT_LOGGER;
  const headers = {};
  const connection = new Connection({
    endpoints,
    transport,
    clock,
    prng,
    logger,
    headers,
    clientName: 't',
  });
  const watch = new KvWatch({ prefix: 'k' }, { ...options, snapshot: false }, { connection, clock });
  const { socket } = transport;
  socket.welcome();
  const id = socket.subs.at(-1)?.id ?? '';
  socket.say({ t: 'subd', id, mode: 'resume', rev: 4 });
  return { watch, socket, id, transport, clock };
}

test('a bookmark that overtakes a waiting change moves the cursor, not the revision of the change', async () => {
  const { watch, socket, id } = watching();
  socket.say({ t: 'ev', id, rev: 5, events: [{ type: 'delete', key: 'k1', modRevision: 5 }] });
  socket.say({ t: 'bm', rev: 9 });
  const seen: [number, string | undefined, readonly string[]][] = [];
  for await (const { revision, cursor, changes } of watch.batches()) {
    seen.push([revision, cursor.split('.').at(-1), changes.map(({ type }) => type)]);
    if (changes.some(({ type }) => type === 'delete')) break;
  }
  assert.deepEqual(seen.at(-1), [5, '9', ['delete']]);
});

test('a value that the codec refuses is reported, and the others arrive', async () => {
  const { watch, socket, id } = watching({ previous: true });
  const versions = { createRevision: 5, modRevision: 5, version: 1 };
  const [bad, good] = [
    { key: 'k1', valueBase64: '/w==', ...versions },
    { key: 'k2', value: 'two', ...versions },
  ];
  socket.say({
    t: 'ev',
    id,
    rev: 5,
    events: [
      { type: 'put', entry: bad },
      { type: 'put', entry: good },
    ],
  });
  const mended = { ...good, key: 'k1', value: 'one', modRevision: 6 };
  socket.say({ t: 'ev', id, rev: 6, events: [{ type: 'put', entry: mended, prev: bad }] });
  const seen: unknown[] = [];
  for await (const change of watch) {
    if (change.type === 'invalid') seen.push([change.key, (change.error as MusterError).code]);
    if (change.type === 'put' && seen.push([change.entry.value, change.prev]) === 3) break;
  }
  assert.deepEqual(seen, [
    ['k1', 'BAD_RESPONSE'],
    ['two', undefined],
    ['one', undefined],
  ]);
});

for (const reason of ['compacted', 'epoch'] as const) {
  test(`a watch without a snapshot names the keys that are left after a gap: ${reason}`, async () => {
    const { watch, socket, id } = watching();
    const item = (key: string) => ({ key, value: '', createRevision: 2, modRevision: 2, version: 1 });
    const repair = (rev: number, keys: string[]) => {
      socket.say({ t: 'gap', id, reason, from: 'e1.4', to: rev });
      socket.say({ t: 'snap', id, rev, items: keys.map(item), more: false });
    };
    repair(9, ['k2', 'k3']);
    repair(12, ['k3']);
    const seen: unknown[] = [];
    for await (const change of watch) {
      if (change.type === 'delete') seen.push(change.key);
      if (change.type === 'synced' && seen.push(change.keys) === 4) break;
    }
    // The first repair tells the watch all keys, so the second can report a deletion.
    assert.deepEqual(seen, [undefined, ['k2', 'k3'], 'k2', undefined]);
  });
}

test('a watch whose buffer is full when its member stops goes on at the next member', async () => {
  const { watch, socket, id, transport, clock } = watching();
  const last = 4 + WATCH_CREDIT;
  for (let rev = 5; rev <= last; rev++) {
    socket.say({ t: 'ev', id, rev, events: [{ type: 'delete', key: 'k1', modRevision: rev }] });
  }
  socket.say({ t: 'goaway', reason: 'shutdown', afterMs: 0 });
  clock.advance(0);
  const next = transport.socket;
  next.welcome();
  assert.notEqual(next, socket);
  assert.equal(next.subs.length, 0);
  const batches = watch.batches();
  for (let i = 0; i < 3; i++) await batches.next();
  clock.advance(0);
  assert.equal(next.subs[0]?.from, `e1.${last}`);
});
