import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { ERRORS } from '@muster/contract';
import type { Event, WatchSink } from '@muster/kv';
import { collectionWorkOf } from '../../../../test/support/collection-work.ts';
import type { WatchMessage } from '../protobuf/watch.ts';
import { JSON_LINES, PROTOBUF_FRAMES, type RpcEncoding } from '../rpc/encoding.ts';
import type { Backend, CallStream } from './session.ts';
import { WatchStreamSession } from './watch-session.ts';

const EVENTS = 10_000;
const FRAGMENT_BYTES = 100_000;
const HEADER = { clusterId: 1n, memberId: 2n, raftTerm: 3, revision: 9 };

type Out = Buffer | readonly Buffer[];
const whole = (out: Out): Buffer => (Buffer.isBuffer(out) ? out : Buffer.concat(out));

/** Each reading of this clock takes a millisecond, so that a slice has a fixed number of steps. */
class TickingClock extends ManualClock {
  readonly deferred: (() => void)[] = [];
  #readings = 0;

  override nowMs(): number {
    return this.#readings++;
  }

  override defer(run: () => void): void {
    this.deferred.push(run);
  }
}

/** A session with one watch, whose store is the test. */
function open(encoding: RpcEncoding<unknown, Out>, fragment: boolean) {
  const watch = {
    sink: (() => true) as WatchSink,
    sent: [] as Buffer[],
    resumed: 0,
    clock: new TickingClock(),
  };
  const api = {
    watch(_: unknown, sink: WatchSink) {
      watch.sink = sink;
      return { cancel() {}, resume: () => watch.resumed++ };
    },
  };
  const backend = {
    api,
    clock: watch.clock,
    watchesPerStream: 1,
    fragmentBytes: FRAGMENT_BYTES,
  } as unknown as Backend;
  const create = { type: 'create', watch: { key: utf8('k') }, watchId: 7n, fragment };
  const session = new WatchStreamSession(
    backend,
    { ...encoding, decode: () => create as never },
    {
      options: {},
      send: (out) => watch.sent.push(whole(out)) > 0,
      end: (error) => assert.ifError(error),
      resumeInput() {},
      retain: () => true,
    },
  );
  session.message(undefined);
  watch.sink({ type: 'created', header: HEADER });
  watch.sent.length = 0;
  return watch;
}

/** `onEncode` is called whenever an event's type is read, which only its encoding does. */
function longBatch(onEncode: () => void = () => {}) {
  const events = Array.from({ length: EVENTS }, (_, i): Event => {
    const kv = {
      key: utf8(`k${i}`),
      value: utf8('v'),
      createRevision: 9,
      modRevision: 9,
      version: 1,
      lease: 0n,
    };
    return {
      get type() {
        onEncode();
        return 'put' as const;
      },
      kv,
      prevKv: { ...kv, modRevision: 8 },
    };
  });
  return { headerRevision: 9, lastRevision: 9, events };
}

for (const [name, encoding] of Object.entries<RpcEncoding<unknown, Out>>({
  JSON: JSON_LINES,
  protobuf: PROTOBUF_FRAMES,
})) {
  for (const fragment of [false, true]) {
    test(`a long batch is encoded over several event-loop iterations, to the same bytes: ${name}${fragment ? ' in fragments' : ''}`, async () => {
      const watch = open(encoding, fragment);
      let encoded = 0;
      assert.equal(watch.sink({ type: 'events', header: HEADER, batch: longBatch(() => encoded++) }), false);
      assert.equal(watch.sink({ type: 'events', header: HEADER, batch: longBatch() }), 'later');
      while (watch.sent.length === 0) {
        assert.ok(encoded < EVENTS / 2, `one iteration encoded ${encoded} events`);
        assert.equal(watch.resumed, 0);
        encoded = 0;
        watch.clock.deferred.shift()?.();
        await new Promise(setImmediate);
      }
      const atOnce = fragment
        ? encoding.encodeFragments(longBatch(), HEADER, 7n, FRAGMENT_BYTES)
        : [encoding.encodeBatch(longBatch(), HEADER, 7n)];
      assert.deepEqual(watch.sent, atOnce.map(whole));
      assert.equal(watch.resumed, 1);
    });
  }
}

/** A session whose watches report their progress when the test says so. */
function progressing(end: CallStream<WatchMessage>['end'] = assert.ifError) {
  const sinks: WatchSink[] = [];
  const answers: (number | undefined)[] = [];
  const handles: { nextRevision: number; asked: number }[] = [];
  const api = {
    watch(_: unknown, sink: WatchSink) {
      const handle = {
        nextRevision: 0,
        asked: 0,
        cancel() {},
        resume() {},
        requestProgress: () => handle.asked++,
      };
      sinks.push(sink);
      handles.push(handle);
      return handle;
    },
  };
  const clock = new ManualClock();
  const backend = { api, clock, watchesPerStream: 100_000 } as unknown as Backend;
  const plain = {
    decode: (_: unknown, input: unknown) => input,
    encode: (_: unknown, out: unknown) => out,
    encodeBatch: () => ({ events: [] }),
  };
  const session = new WatchStreamSession(backend, plain as unknown as RpcEncoding<object, WatchMessage>, {
    options: {},
    send: ({ created, events, header }) =>
      created === true || events !== undefined || answers.push(header.revision) > 0,
    end,
    resumeInput() {},
    retain: () => true,
  });
  return {
    clock,
    session,
    answers,
    handles,
    create(watch: { readonly startRevision?: number } = {}, revision = HEADER.revision): void {
      session.message({ type: 'create', watch: { key: utf8('k'), ...watch }, watchId: 0n });
      sinks.at(-1)?.({ type: 'created', header: { ...HEADER, revision } });
    },
    event(at: number, revision: number): void {
      const batch = { headerRevision: revision, lastRevision: revision, events: [] };
      sinks[at]?.({ type: 'events', header: { ...HEADER, revision }, batch });
    },
    end: (at: number) =>
      sinks[at]?.({ type: 'canceled', header: HEADER, compactRevision: 0, reason: 'replaced' }),
    ask: () => session.message({ type: 'progress' }),
    report: (at: number, revision: number) =>
      sinks[at]?.({ type: 'progress', header: { ...HEADER, revision } }),
  };
}

test('progress waits for a watch that was created after the request, whose history may still be on its way', () => {
  const { create, ask, report, answers } = progressing();
  create();
  ask();
  create();
  report(0, 9);
  assert.deepEqual(answers, []);
  report(1, 9);
  assert.deepEqual(answers, [9]);
});

test('progress never names a revision before an event that was sent, or a client that reconnects would repeat it', () => {
  const { create, ask, report, event, answers, handles } = progressing();
  create();
  create();
  ask();
  report(0, 9);
  event(0, 10);
  report(1, 10);
  assert.deepEqual(answers, []);
  assert.deepEqual(
    handles.map(({ asked }) => asked),
    [2, 2],
  );
  report(0, 10);
  report(1, 10);
  assert.deepEqual(answers, [10]);
});

test('progress needs no second round if the watches that answered first have kept up', () => {
  const { create, ask, report, event, answers, handles } = progressing();
  create();
  create();
  ask();
  report(0, 9);
  event(0, 10);
  for (const handle of handles) handle.nextRevision = 12;
  report(1, 11);
  assert.deepEqual(answers, [11]);
});

test('progress never names a revision before the start of a watch that was created meanwhile', () => {
  for (const [watch, created] of [
    [{}, 12],
    [{ startRevision: 12 }, 9],
  ] as const) {
    const { create, ask, report, answers } = progressing();
    create();
    create();
    ask();
    report(0, 9);
    create(watch, created);
    report(1, 9);
    report(2, 12);
    assert.deepEqual(answers, []);
    for (const at of [0, 1, 2]) report(at, 12);
    assert.deepEqual(answers, [12]);
  }
});

test('a stream whose watches ended with their store reports the lower revisions of the next store', () => {
  const { create, ask, report, event, end, answers } = progressing();
  create();
  event(0, 100);
  end(0);
  create({}, 3);
  ask();
  report(1, 3);
  assert.equal(answers.at(-1), 3);
});

test('a flood of progress requests does not visit every watch for each request', () => {
  const { create, ask, report, answers } = progressing();
  const count = 2000;
  for (let i = 0; i < count; i++) create();
  const { visits } = collectionWorkOf(() => {
    for (let i = 0; i < count; i++) ask();
    for (let i = 0; i < count; i++) report(i, 9);
  });
  assert.deepEqual(answers, [9]);
  assert.ok(visits >= count && visits < 5 * count, `${visits} visits of ${count} watches`);
});

test('a watch that a member could not begin in time fails its stream, so that the client tries another', () => {
  const { sink } = open(PROTOBUF_FRAMES as RpcEncoding<unknown, Out>, false);
  const refusal = {
    type: 'canceled',
    header: HEADER,
    compactRevision: 0,
    reason: ERRORS.TIMEOUT.text,
  } as const;
  assert.throws(() => sink(refusal), /request timed out/);
});

test('a watch at a member that stops, or is too busy to check permissions, fails its stream with a code that is retried', () => {
  for (const { text } of [ERRORS.STOPPED, ERRORS.UNAVAILABLE]) {
    const { sink } = open(PROTOBUF_FRAMES as RpcEncoding<unknown, Out>, false);
    const refusal = { type: 'canceled', header: HEADER, compactRevision: 0, reason: text } as const;
    assert.throws(() => sink(refusal), new RegExp(text));
  }
});

for (const request of [{ type: 'none' }, { type: 'progress' }, { type: 'cancel', watchId: 5n }]) {
  test(`a flood of requests that get no response ends the stream: ${request.type}`, () => {
    let reason: string | undefined;
    const { session } = progressing((error) => (reason = error?.message));
    let sent = 0;
    for (; reason === undefined && sent < 20_000; sent++) session.message(request);
    assert.deepEqual([sent, reason], [10_001, ERRORS.TOO_MANY_REQUESTS.text]);
  });
}

test('a client may cancel any number of watches that the server has just ended', () => {
  const { session, create, end } = progressing();
  const ids = Array.from({ length: 30_000 }, (_, id) => id);
  for (const _ of ids) create();
  for (const id of ids) end(id);
  for (const id of ids) session.message({ type: 'cancel', watchId: BigInt(id) });
});

test('requests for progress that share a response do not add up to a flood', () => {
  const { create, ask, report, answers } = progressing();
  create();
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 5000; i++) ask();
    report(0, 9);
  }
  assert.equal(answers.length, 5);
});

test('a client may ask for progress for hours while its watch waits for a future revision', () => {
  const { clock, create, ask } = progressing();
  create({ startRevision: 1000 });
  // A stand-alone gateway repeats the request at this pace, on a stream that many of its clients share.
  for (let i = 0; i < 40_000; i++) {
    clock.advance(200);
    ask();
  }
});

test('a stream with very many watches cancels them over several event-loop iterations when it closes', async () => {
  const clock = new TickingClock();
  const count = 5000;
  let canceled = 0;
  const api = { watch: () => ({ cancel: () => canceled++ }) };
  const create = { type: 'create', watch: { key: utf8('k') }, watchId: 0n, fragment: false };
  const session = new WatchStreamSession(
    { api, clock, watchesPerStream: count } as unknown as Backend,
    { ...PROTOBUF_FRAMES, decode: () => create as never },
    { options: {}, send: () => true, end: assert.ifError, resumeInput() {}, retain: () => true },
  );
  for (let i = 0; i < count; i++) session.message(new Uint8Array());
  session.close();
  assert.ok(canceled < count / 2, `${canceled} at once`);
  for (const work of clock.deferred) await work();
  assert.equal(canceled, count);
});
