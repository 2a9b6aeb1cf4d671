/** The watches of one client's stream may lie on several streams to a remote cluster, which lag by different amounts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Prng, utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { Event, WatchBatch, WatchResponse, WatchSink } from '@muster/kv';
import type { WatchMessage } from '../protobuf/watch.ts';
import type { RpcEncoding } from '../rpc/encoding.ts';
import type { Backend } from './session.ts';
import { WatchStreamSession } from './watch-session.ts';

const key = utf8('k');
const headerAt = (revision: number) => ({ clusterId: 1n, memberId: 2n, raftTerm: 3, revision });
const eventAt = (modRevision: number): Event => ({
  type: 'put',
  kv: { key, value: key, createRevision: 1, modRevision, version: 1, lease: 0n },
});

/** A remote watch. Each response arrives `lag` revisions after the store has sent it. */
class Upstream {
  nextRevision = 2;
  readonly written: number[] = [];
  readonly received: number[] = [];
  readonly #sink: WatchSink;
  readonly #lag: number;
  readonly #underWay: WatchResponse[] = [];
  #unsent: Event[] = [];
  #isAsked = false;
  #isPaused = false;

  constructor(sink: WatchSink, lag: number) {
    this.#sink = sink;
    this.#lag = lag;
  }

  cancel(): void {}

  resume(): void {
    this.#isPaused = false;
  }

  requestProgress(): void {
    this.#isAsked = true;
  }

  write(revision: number): void {
    this.written.push(revision);
    this.#unsent.push(eventAt(revision));
  }

  send(revision: number): void {
    const header = headerAt(revision);
    const events = this.#unsent;
    const lastRevision = events.at(-1)?.kv.modRevision;
    if (lastRevision)
      this.#underWay.push({
        type: 'events',
        header,
        batch: { headerRevision: revision, lastRevision, events },
      });
    this.#unsent = [];
    if (!this.#isAsked) return;
    this.#isAsked = false;
    this.#underWay.push({ type: 'progress', header });
  }

  deliver(revision: number): void {
    for (let next = this.#underWay[0]; next && !this.#isPaused; next = this.#underWay[0]) {
      const sentAt = next.header.revision ?? 0;
      if (sentAt + this.#lag > revision) return;
      const taken = this.#sink(next);
      this.#isPaused = taken !== true;
      if (taken === 'later') return;
      this.#underWay.shift();
      this.nextRevision = 1 + (next.type === 'events' ? next.batch.lastRevision : sentAt);
    }
  }
}

/** A session whose client checks each progress response against the events that it has received. */
function streamOver(lags: readonly number[], prng: Prng) {
  const clock = new ManualClock();
  const upstreams: Upstream[] = [];
  const answers: number[] = [];
  let revision = 1;
  let sink: WatchSink | undefined;
  const api = {
    watch(_: unknown, given: WatchSink) {
      sink = given;
      upstreams.push(new Upstream(given, lags[upstreams.length] ?? 0));
      return upstreams.at(-1);
    },
  };
  const plain = {
    decode: (_: unknown, input: unknown) => input,
    encode: (_: unknown, out: unknown) => out,
    encodeBatch: ({ events }: WatchBatch, header: unknown, watchId: bigint) => ({ header, watchId, events }),
  } as unknown as RpcEncoding<object, WatchMessage>;
  const send = ({ watchId, events = [], header }: WatchMessage): boolean => {
    for (const { kv } of events) upstreams[Number(watchId)]?.received.push(kv.modRevision);
    if (watchId !== -1n) return true;
    const reported = header.revision ?? 0;
    answers.push(reported);
    for (const { written, received } of upstreams)
      assert.deepEqual(
        received,
        written.filter((each) => each <= reported),
      );
    return true;
  };
  const backend = { api, clock, watchesPerStream: 10 } as unknown as Backend;
  const stream = { options: {}, send, end: assert.ifError, resumeInput() {}, retain: () => true };
  const session = new WatchStreamSession(backend, plain, stream);
  for (const _ of lags) {
    session.message({ type: 'create', watch: { key }, watchId: 0n });
    sink?.({ type: 'created', header: headerAt(revision) });
  }
  /** Each millisecond has one revision, which the first watch always sees. */
  const run = (ms: number, isWriting = true): void => {
    for (const end = revision + ms; revision < end; clock.advance(1)) {
      revision++;
      for (const [at, upstream] of upstreams.entries()) {
        if (isWriting && (at === 0 || prng.chance(0.8 / at ** 3))) upstream.write(revision);
        if (prng.chance(0.5)) upstream.send(revision);
        upstream.deliver(revision);
      }
    }
  };
  const ask = (): number => {
    session.message({ type: 'progress' });
    return revision;
  };
  return { upstreams, answers, run, ask };
}

test('progress is answered under steady writes, and makes the client neither skip nor repeat events', () => {
  for (let seed = 0; seed < 20; seed++) {
    const { upstreams, answers, run, ask } = streamOver([0, 20, 9], new Prng(seed));
    for (let asked = 1; asked <= 3; asked++) {
      const revision = ask();
      run(150);
      assert.equal(answers.length, asked, `seed ${seed}`);
      assert.ok((answers.at(-1) ?? 0) >= revision);
    }
    run(50, false);
    for (const { written, received } of upstreams) assert.deepEqual(received, written);
  }
});

test('a request for progress that arrives while events are held back gets a response of its own', () => {
  const { answers, run, ask } = streamOver([0, 20], new Prng(1));
  ask();
  run(30);
  const revision = ask();
  run(150);
  assert.equal(answers.length, 2);
  assert.ok((answers[1] ?? 0) >= revision);
});

test('a watch that lags far behind holds back the events of the others only briefly', () => {
  const { upstreams, answers, run, ask } = streamOver([0, 2000], new Prng(1));
  const [busy] = upstreams as [Upstream];
  ask();
  let behindMax = 0;
  for (let ms = 0; ms < 6000; ms += 10) {
    run(10);
    behindMax = Math.max(behindMax, busy.written.length - busy.received.length);
  }
  assert.deepEqual(answers, []);
  assert.ok(behindMax > 100 && behindMax < 300, `${behindMax} events were held back`);
});
