import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Limiter } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ERRORS } from '@muster/contract';
import { NO_HEADER, type WatchStreamRequest } from '@muster/etcd';
import type { WatchRequest } from '@muster/kv';
import { DEFAULT_WATCH_LIMITS } from '../../kv/src/watch/watch-limits.ts';
import type { EndpointChannel } from './channel.ts';
import { CallFailure } from './grpc/call-failure.ts';
import { CLIENT_LIMITS } from './limits.ts';
import type { EtcdConnectOptions } from './options.ts';
import { SharedWatchStream } from './shared-watch-stream.ts';
import { RemoteWatches } from './watch-client.ts';

/** A client whose server answers only through `streams`. `ends` collects the reasons of the watches that have ended. */
function silentClient(limiter = new Limiter({}), options: Partial<EtcdConnectOptions> = {}) {
  const clock = new ManualClock();
  const streams: (EventEmitter & { readonly sent: WatchStreamRequest[] })[] = [];
  const duplex = () => {
    const sent: WatchStreamRequest[] = [];
    const write = (request: WatchStreamRequest) => sent.push(request);
    streams.push(Object.assign(new EventEmitter(), { sent, write, cancel() {} }));
    return streams.at(-1);
  };
  const withPermit: EndpointChannel['withPermit'] = (_method, _request, sending, send) =>
    sending.caller ? limiter.run(sending.caller, () => send(sending)) : send(sending);
  const channel = {
    healthy: true,
    duplex,
    withPermit,
    succeeded() {},
    failed() {},
    unary: () => new Promise(() => {}),
  };
  const sender = {
    prng: new Prng('watches'),
    clock,
    balancer: { ready: () => channel },
    verifier: { before() {} },
    tokens: { get: () => undefined, renewable: () => false },
  };
  const client = new RemoteWatches(sender as never, options);
  const ends: string[] = [];
  const key = utf8('k');
  const watch = (address: string, token?: string, request: WatchRequest = { key }) =>
    client.watch(request, (response) => response.type !== 'canceled' || ends.push(response.reason) > 0, {
      caller: { address, connection: client } as never,
      ...(token !== undefined && { token }),
    });
  const refusals = (): number => {
    clock.advance(0);
    assert.ok(ends.every((reason) => reason === ERRORS.TOO_MANY_REQUESTS.text));
    return ends.splice(0).length;
  };
  return { client, watch, refusals, streams, clock };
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

test('a program can lower the limits on watches and on their tokens', () => {
  const { watch, refusals } = silentClient(undefined, { counts: { watches: 100, streamGroups: 10 } });
  for (let i = 0; i < 10; i++) watch('10.0.0.1', `${i}`);
  assert.equal(refusals(), 1);
  for (let i = 9; i < 100; i++) watch('10.0.0.1', '0');
  assert.equal(refusals(), 10);
});

test("a member that evicts the stream of one address's long ranges ends no watch of another", async () => {
  const { watch, refusals, streams } = silentClient();
  const long = { key: new Uint8Array(1000) };
  watch('10.0.0.1', undefined, long);
  watch('10.0.0.1', undefined, long);
  watch('10.0.0.2', undefined, long);
  watch('10.0.0.2');
  await new Promise(setImmediate);
  streams[0]?.emit('error', new CallFailure(8, ERRORS.TOO_MANY_REQUESTS.text));
  assert.equal(refusals(), 2);
});

test("one address's overlapping ranges do not end the watch of another", async () => {
  const { watch, refusals, streams } = silentClient();
  const range = (i: number) => ({ key: utf8('a'), rangeEnd: utf8(`z${i}`) });
  const many = CLIENT_LIMITS.crowdedRangesSpared + 3;
  for (let i = 0; i < many; i++) watch('10.0.0.1', undefined, range(i));
  watch('10.0.0.2', undefined, range(many));
  await new Promise(setImmediate);
  const answerAll = (answer: object) => {
    for (let id = 0n; id <= many; id++)
      streams[0]?.emit('data', { header: { ...NO_HEADER, revision: 7 }, watchId: id, ...answer });
  };
  answerAll({ created: true });
  const header = { ...NO_HEADER, revision: 9 };
  answerAll({ header, canceled: true, cancelReason: ERRORS.TOO_MANY_REQUESTS.text });
  assert.equal(refusals(), 3);
  answerAll({ created: true, canceled: true, cancelReason: ERRORS.TOO_MANY_REQUESTS.text });
  const last = streams[0]?.sent.at(-1);
  assert.deepEqual(last?.type === 'create' && last.watch, { ...range(many), startRevision: 8 });
  assert.equal(refusals(), many - 2, 'a refusal is final');
});

test('after the loss of a member, a watch is not created behind all those of another address', async () => {
  const { watch, streams, clock } = silentClient();
  for (let i = 0; i < 2 * CLIENT_LIMITS.watchesPerStream; i++) watch('10.0.0.1');
  watch('10.0.0.2', undefined, { key: utf8('few') });
  await new Promise(setImmediate);
  for (const stream of streams.splice(0)) stream.emit('end');
  clock.advance(CLIENT_LIMITS.watchReopenMaxMs);
  await new Promise(setImmediate);
  const second = streams[0]?.sent[1];
  assert.deepEqual(second?.type === 'create' && second.watch.key, utf8('few'));
});

test('a stream keeps its turn until its token has proved valid or the stream is over', async () => {
  const { watch, streams } = silentClient(new Limiter({ concurrency: 1 }));
  const opened = async (): Promise<number> => {
    await new Promise(setImmediate);
    return streams.length;
  };
  const answer = { header: NO_HEADER, watchId: 0n, created: true };
  for (const token of ['forged', 'forged', 'valid', 'lost', 'last']) watch('10.0.0.1', token);
  assert.equal(await opened(), 1);
  streams[0]?.emit('data', { ...answer, canceled: true });
  assert.equal(await opened(), 1);
  streams[0]?.emit('data', { ...answer, canceled: true });
  assert.equal(await opened(), 2);
  streams[1]?.emit('data', answer);
  assert.equal(await opened(), 3);
  streams[2]?.emit('end');
  assert.equal(await opened(), 4);
  watch('10.0.0.1');
  assert.equal(await opened(), 5, 'watches without a token need no turn');
});

/** Starts a watch that requires a leader. `failFor` fails each of its streams for at least that long. */
function lastingWatch(awaitsMembers: boolean, requireLeader: true | 'lasting' = 'lasting') {
  const { client, streams, clock } = silentClient(undefined, { watchesAwaitMembers: awaitsMembers });
  const ends: string[] = [];
  client.watch(
    { key: utf8('k') },
    (response) => response.type !== 'canceled' || ends.push(response.reason) > 0,
    { requireLeader },
  );
  const failFor = async (ms: number, details: string) => {
    for (const endMs = clock.nowMs() + ms + CLIENT_LIMITS.watchReopenMaxMs; clock.nowMs() < endMs;) {
      await new Promise(setImmediate);
      streams.pop()?.emit('error', new CallFailure(14, details));
      clock.advance(100);
    }
  };
  return { ends, failFor };
}

test('a watch that awaits members outlasts an outage and the election after it, but no lasting lack of a leader', async () => {
  const { ends, failFor } = lastingWatch(true);
  await failFor(10 * CLIENT_LIMITS.watchLostMs, 'Connection dropped');
  await failFor(1000, ERRORS.NO_LEADER.text);
  assert.deepEqual(ends, []);
  await failFor(2 * CLIENT_LIMITS.watchLostMs, ERRORS.NO_LEADER.text);
  assert.deepEqual(ends, [ERRORS.NO_LEADER.text]);
});

test("a gateway's watch ends in an outage, so that its client can try another gateway", async () => {
  const { ends, failFor } = lastingWatch(false);
  await failFor(2 * CLIENT_LIMITS.watchLostMs, 'Connection dropped');
  assert.equal(ends.length, 1);
});

test("a watch with etcd's `hasleader` outlasts an outage and an election, but no lasting lack of a leader", async () => {
  const { ends, failFor } = lastingWatch(false, true);
  await failFor(2 * CLIENT_LIMITS.watchLostMs, 'Connection dropped');
  await failFor(0, ERRORS.NO_LEADER.text);
  assert.deepEqual(ends, []);
  await failFor(CLIENT_LIMITS.watchReopenMaxMs, ERRORS.NO_LEADER.text);
  assert.deepEqual(ends, [ERRORS.NO_LEADER.text]);
});
