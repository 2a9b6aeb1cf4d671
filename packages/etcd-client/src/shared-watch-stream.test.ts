import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { NO_HEADER, type WatchStreamRequest } from '@muster/etcd';
import type { WatchResponse } from '@muster/kv';
import { CLIENT_LIMITS } from './limits.ts';
import { RemoteWatch } from './remote-watch.ts';
import { SharedWatchStream } from './shared-watch-stream.ts';

test('a request for progress follows a response soon, unless that response was of no use', () => {
  const clock = new ManualClock();
  let requests = 0;
  const write = ({ type }: WatchStreamRequest) => (requests += type === 'progress' ? 1 : 0);
  const server = Object.assign(new EventEmitter(), { write });
  const stream = new SharedWatchStream(server as never, undefined, clock, {
    onCreated() {},
  } as never);
  stream.progressTrusted = true;
  const owner = { budget: new MemoryBudget(), wantProgress: () => stream.requestProgress() };
  const watch = new RemoteWatch({ key: utf8('k') }, () => true, undefined, owner as never, clock);
  stream.add(watch);
  server.emit('data', { header: { ...NO_HEADER, revision: 5 }, watchId: 0n, created: true });
  watch.requestProgress();
  for (const revision of [5, 4]) {
    server.emit('data', { header: { ...NO_HEADER, revision }, watchId: -1n });
    watch.requestProgress();
    clock.advance(CLIENT_LIMITS.progressPauseMs);
    assert.equal(requests, 2);
  }
});

test("a progress response that etcd made before a watch existed does not skip that watch's history", () => {
  const clock = new ManualClock();
  const server = Object.assign(new EventEmitter(), { write() {} });
  const hooks = { onCreated() {} };
  const stream = new SharedWatchStream(server as never, undefined, clock, hooks as never);
  stream.progressTrusted = true;
  const header = { ...NO_HEADER, revision: 9 };
  const open = (watchId: bigint, startRevision: number) => {
    const seen: string[] = [];
    const sink = ({ type }: WatchResponse) => seen.push(type) > 0;
    const owner = { budget: new MemoryBudget(), wantProgress: () => stream.requestProgress() };
    const watch = new RemoteWatch({ key: utf8('k'), startRevision }, sink, undefined, owner as never, clock);
    stream.add(watch);
    server.emit('data', { header, watchId, created: true });
    watch.requestProgress();
    return seen;
  };
  const first = open(0n, 0);
  const [withHistory, without] = [open(1n, 5), open(2n, 8)];
  server.emit('data', { header, watchId: -1n });
  assert.deepEqual([first, withHistory, without], [['created', 'progress'], ['created'], ['created']]);
  server.emit('data', { header, watchId: 1n, events: [{ type: 'put', kv: { modRevision: 5 } }] });
  clock.advance(CLIENT_LIMITS.progressPauseMs);
  server.emit('data', { header, watchId: -1n });
  assert.deepEqual(withHistory, ['created', 'events', 'progress']);
  assert.deepEqual(without, ['created', 'progress']);
});

test('messages that have piled up are handled over several iterations, and no stream waits for another', async () => {
  let nowMs = 0;
  const clock = Object.assign(new ManualClock(), { nowMs: () => nowMs, defer: setImmediate });
  const handled: string[] = [];
  for (const name of ['a', 'b']) {
    const server = new Readable({ objectMode: true, read() {} });
    for (let i = 0; i < 50; i++) server.push({ header: NO_HEADER, watchId: 7n });
    server.on('data', () => {
      handled.push(name);
      nowMs++;
    });
    new SharedWatchStream(server as never, undefined, clock, {} as never);
  }
  for (let before = 0; before < 100; before = handled.length) {
    await new Promise(setImmediate);
    assert.ok(handled.length - before <= 30, `${handled.length - before} messages in one iteration`);
  }
  assert.ok(handled.slice(0, 50).filter((name) => name === 'b').length > 10, handled.join(''));
});
