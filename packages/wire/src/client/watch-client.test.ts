import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { ManualClock, utf8 } from '@muster/base';
import { ERRORS } from '@muster/contract';
import { DEFAULT_WATCH_LIMITS } from '../../../kv/src/watch-limits.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { SharedWatchStream } from './shared-watch-stream.ts';
import { WatchClient } from './watch-client.ts';

/** A client whose server never answers. `ends` collects the reasons of the watches that have ended. */
function silentClient() {
  const clock = new ManualClock();
  const duplex = () => Object.assign(new EventEmitter(), { write() {}, cancel() {} });
  const channel = { duplex, unary: () => new Promise(() => {}) };
  const sender = { clock, balancer: { ready: () => channel }, tokens: { of: () => undefined } };
  const client = new WatchClient(sender as never, undefined);
  const ends: string[] = [];
  const key = utf8('k');
  const watch = (address: string, token?: string) =>
    client.watch({ key }, (response) => response.type !== 'canceled' || ends.push(response.reason) > 0, {
      caller: { address, connection: client } as never,
      ...(token !== undefined && { token }),
    });
  const refusals = (): number => {
    clock.advance(0);
    assert.ok(ends.every((reason) => reason === ERRORS.TOO_MANY_REQUESTS.text));
    return ends.splice(0).length;
  };
  return { watch, refusals };
}

test("a watch's progress and cancellation do not search all streams", async (t) => {
  const { watch } = silentClient();
  const handles = Array.from({ length: 10 * CLIENT_LIMITS.watchesPerStream }, () => watch('10.0.0.1'));
  await new Promise(setImmediate);
  const calls = (['has', 'remove', 'requestProgress'] as const).map((name) =>
    t.mock.method(SharedWatchStream.prototype, name),
  );
  handles.at(-1)?.requestProgress();
  handles.at(-1)?.cancel();
  assert.deepEqual(
    calls.map(({ mock }) => mock.callCount()),
    [1, 1, 1],
  );
});

test("one address cannot take all the watches that a member grants to the gateway's address", () => {
  assert.ok(CLIENT_LIMITS.watches <= 0.9 * DEFAULT_WATCH_LIMITS.watchers);
  const { watch, refusals } = silentClient();
  const handles = Array.from({ length: 0.9 * CLIENT_LIMITS.watches + 1 }, () => watch('10.0.0.1'));
  watch('10.0.0.2');
  assert.equal(refusals(), 1);
  for (const handle of handles.slice(0, 2)) handle.cancel();
  for (let i = 0; i < 2; i++) watch('10.0.0.1');
  assert.equal(refusals(), 1);
});

test('one address cannot take all streams by watching with many tokens', () => {
  const { watch, refusals } = silentClient();
  const handles = Array.from({ length: CLIENT_LIMITS.streamGroups }, (_, i) => watch('10.0.0.1', `${i}`));
  assert.equal(refusals(), CLIENT_LIMITS.streamGroups / 10);
  watch('10.0.0.2', 'another');
  for (const handle of handles) handle.cancel();
  watch('10.0.0.1', 'again');
  assert.equal(refusals(), 0);
});
