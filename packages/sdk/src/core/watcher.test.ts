import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock, Prng } from '@muster/base';
import { FakeTransport } from '../../test/fake-transport.ts';
import { jsonCodec, type RawValue, rawCodec } from './codec.ts';
import { Connection } from './connection.ts';
import { Endpoints } from './endpoints.ts';
import { SILENT_LOGGER } from './status.ts';
import { KvWatch, type WatchOptions } from './watcher.ts';

function watching(options: WatchOptions<RawValue> = {}) {
  const clock = new ManualClock();
  const prng = new Prng(1);
  const transport = new FakeTransport();
  const endpoints = new Endpoints(['a:1'], clock, prng);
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
  return { watch, socket, id };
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

test('a value that the codec refuses does not end a watch of its prefix', async () => {
  const values = [{ valueBase64: '/w==' }, { value: '{' }, { value: '"good"' }];
  const seenWith = async (options: WatchOptions<RawValue>) => {
    const { watch, socket, id } = watching({ ...options, previous: true });
    for (const [i, value] of values.entries()) {
      const entry = { key: 'k1', ...value, createRevision: 5, modRevision: 5 + i, version: 1 + i };
      socket.say({ t: 'ev', id, rev: 5 + i, events: [{ type: 'put', entry }] });
    }
    const seen: unknown[] = [];
    for await (const change of watch) {
      if (change.type === 'put') seen.push([change.entry.value, change.prev?.value]);
      if (change.type === 'invalid') seen.push([(change.error as Error).message, change.key]);
      if (seen.length === values.length) break;
    }
    return seen;
  };
  assert.deepEqual(await seenWith({}), [
    ['the value of k1 is not UTF-8 text: read it with bytesCodec or rawCodec', 'k1'],
    ['{', undefined],
    ['"good"', '{'],
  ]);
  assert.deepEqual(await seenWith({ codec: jsonCodec() }), [
    ['the value of k1 is not JSON', 'k1'],
    ['the value of k1 is not JSON', 'k1'],
    ['good', undefined],
  ]);
  assert.deepEqual((await seenWith({ codec: rawCodec }))[0], [Uint8Array.of(255), undefined]);
});
