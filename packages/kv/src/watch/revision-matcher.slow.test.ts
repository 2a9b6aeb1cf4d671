/** A real store feeds a watch hub with revisions that are too large for one step. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { expectMarks, ManualClock } from '@muster/base/testing';
import { deleteRequest, eventText, Harness } from '../../test/store-harness.ts';
import type { WatchRequest } from '../api/etcd-api.ts';
import type { Command } from '../commands/commands.ts';
import { WatchHub } from './watch-hub.ts';
import type { WatchLimits } from './watch-limits.ts';

const KEYS = 400;
const STEP_WEIGHT = 16;
const DELETE: Command = { type: 'deleteRange', deleteRange: deleteRequest('k/', 'k0') };
const REVOKE: Command = { type: 'leaseRevoke', id: 1n };
const ALL = { key: utf8('k/'), rangeEnd: utf8('k0') };
const keyAt = (index: number): string => `k/${String(index).padStart(3, '0')}`;
/** The keys are written in the revisions from 2 on. */
const REVISION = KEYS + 2;

function deletions(from: number, to: number, prevKv: boolean): string[] {
  return Array.from({ length: to - from }, (_, i) => {
    const key = keyAt(from + i);
    return `${key} deleted@${REVISION}${prevKv ? ` (was ${key}=v@${from + i + 2} l1)` : ''}`;
  });
}

/** Runs the hub's deferred work one iteration at a time. */
class TurnClock extends ManualClock {
  readonly iterations: (() => void)[] = [];

  override defer(run: () => void): void {
    this.iterations.push(run);
  }
}

class World {
  readonly store = new Harness({ readStepWeight: 4 });
  readonly hub: WatchHub;
  readonly #clock = new TurnClock();
  /** Counts the records of history that are read one by one, and those that are iterated over. */
  readonly reads = { single: 0, iterated: 0 };

  constructor(more: Partial<WatchLimits> = {}) {
    const { engine, machine } = this.store;
    this.store.grant(1n);
    for (let i = 0; i < KEYS; i++) this.store.put(keyAt(i), 'v', { lease: 1n });
    const header = (revision: number) => ({ clusterId: 1n, memberId: 2n, raftTerm: 3, revision });
    const limits = { batchBytes: 4000, stepWeight: STEP_WEIGHT, sliceWork: STEP_WEIGHT, ...more };
    this.hub = new WatchHub({ source: machine, clock: this.#clock, header, limits });
    machine.changeListener = this.hub;
    const { reads } = this;
    const [get, iterate] = [engine.get.bind(engine), engine.iterate.bind(engine)];
    engine.get = (table, key) => {
      if (table === 'revisions') reads.single++;
      return get(table, key);
    };
    engine.iterate = function* (table, bounds) {
      for (const entry of iterate(table, bounds)) {
        if (table === 'revisions') reads.iterated++;
        yield entry;
      }
    };
  }

  /** Returns the list to which the watch adds each batch: the header's revision, then the events. */
  watch(request: WatchRequest): (number | string)[][] {
    const batches: (number | string)[][] = [];
    this.hub.watch(request, (response) => {
      if (response.type === 'events')
        batches.push([response.batch.headerRevision, ...response.batch.events.map(eventText)]);
      if (response.type === 'canceled') batches.push([`canceled at ${response.compactRevision}`]);
      return true;
    });
    return batches;
  }

  /** Applies and publishes a command, and returns how many events it kept. */
  apply(command: Command, betweenSteps: () => void = () => {}): number {
    const steps = this.store.machine.applySteps(command);
    for (;;) {
      const step = steps.next();
      if (!step.done) betweenSteps();
      else {
        this.hub.publish(step.value.revision, step.value.events);
        return step.value.events.length;
      }
    }
  }

  /** Runs the hub for up to `iterations`, and checks that each is short. */
  settle(iterations = Number.POSITIVE_INFINITY): void {
    for (let n = 0; n < iterations && this.#clock.iterations.length > 0; n++) {
      const before = this.reads.iterated;
      this.#clock.iterations.shift()?.();
      const read = this.reads.iterated - before;
      assert.ok(read <= 3 * STEP_WEIGHT, `one iteration read ${read} records`);
    }
  }
}

for (const command of [DELETE, REVOKE]) {
  test(`a long ${command.type} keeps no events, and reads no previous values that no watch asks for`, () => {
    const world = new World();
    const elsewhere = world.watch({ key: utf8('other'), prevKv: true });
    const one = world.watch({ key: utf8(keyAt(300)), prevKv: true });
    const few = world.watch({ key: utf8(keyAt(0)), rangeEnd: utf8(keyAt(5)) });
    const puts = world.watch({ ...ALL, filters: ['nodelete'] });
    world.settle();
    assert.equal(world.apply(command), 0);
    assert.ok(world.reads.single < KEYS + 50, `${world.reads.single} records were read`);
    assert.deepEqual([elsewhere, puts], [[], []]);
    assert.deepEqual(one, [[REVISION, ...deletions(300, 301, true)]]);
    assert.deepEqual(few, [[REVISION, ...deletions(0, 5, false)]]);
    world.settle();
    assert.equal(world.reads.iterated, 0);
  });
}

test('watches of all the keys get the revision as one batch, read in steps, and then what came later', (t) => {
  expectMarks(t, 'kv: long-command-makes-a-cursor', 'kv: revision-is-read-in-steps');
  const world = new World();
  const watches = Array.from({ length: 5 }, () => world.watch({ ...ALL, prevKv: true }));
  world.settle();
  world.apply(DELETE);
  world.settle(3);
  world.apply({ type: 'put', put: { key: utf8('k/new') } });
  world.settle();
  for (const batches of watches) {
    assert.deepEqual(batches, [
      [REVISION, ...deletions(0, KEYS, true)],
      [REVISION + 1, `k/new=@${REVISION + 1}`],
    ]);
  }
  assert.ok(world.reads.iterated < 2 * KEYS, 'equal watches share one read');
});

test('more watches from the past than there are slots for long reads all get the revision whole', () => {
  const world = new World();
  world.apply(DELETE);
  const watches = Array.from({ length: 10 }, (_, i) =>
    world.watch({ ...ALL, key: utf8(keyAt(i)), startRevision: REVISION }),
  );
  world.settle();
  for (const [i, batches] of watches.entries())
    assert.deepEqual(batches, [[REVISION, ...deletions(i, KEYS, false)]]);
});

test('a watch misses nothing, in whichever step of a long command it begins', (t) => {
  expectMarks(t, 'kv: watch-begins-during-a-preview');
  const world = new World();
  const watches: (number | string)[][][] = [];
  world.apply(DELETE, () => {
    const first = watches.length;
    watches.push(world.watch({ key: utf8(keyAt(first)), rangeEnd: utf8(keyAt(first + 1)) }));
    world.settle();
  });
  world.settle();
  for (const [i, batches] of watches.entries()) {
    assert.deepEqual(batches, i < KEYS ? [[REVISION, ...deletions(i, i + 1, false)]] : []);
  }
});

test('a compaction during a long read takes all previous values or the whole revision, never a part', () => {
  for (const beyond of [0, 1]) {
    const world = new World();
    world.apply(DELETE);
    world.apply({ type: 'put', put: { key: utf8('other') } });
    const batches = world.watch({ ...ALL, prevKv: true, startRevision: REVISION });
    world.settle(5);
    world.store.compact(REVISION + beyond);
    world.settle();
    const expected =
      beyond === 0 ? [REVISION + 1, ...deletions(0, KEYS, false)] : [`canceled at ${REVISION + 1}`];
    assert.deepEqual(batches, [expected]);
  }
});

for (const [length, keys] of [
  ['long', KEYS],
  ['short', 10],
] as const) {
  test(`very many overlapping ranges read a ${length} command later, and other watches get it at once`, (t) => {
    expectMarks(t, 'kv: overlapping-ranges-read-from-history');
    const world = new World({ overlapMatches: 100, batchBytes: 1_000_000 });
    const crowd = Array.from({ length: 50 }, (_, i) =>
      world.watch({ key: ALL.key, rangeEnd: utf8(`l${i}`), prevKv: i === 0 }),
    );
    const one = world.watch({ key: utf8(keyAt(9)) });
    const elsewhere = world.watch({ key: utf8('m'), rangeEnd: utf8('n') });
    world.settle();
    const kept = world.apply({ type: 'deleteRange', deleteRange: deleteRequest('k/', keyAt(keys)) });
    assert.equal(kept, length === 'long' ? 0 : keys);
    assert.deepEqual([crowd.flat(), one], [[], [[REVISION, ...deletions(9, 10, false)]]]);
    assert.equal(world.hub.stats().slowWatchers, crowd.length);
    world.settle();
    for (const [i, batches] of crowd.entries())
      assert.deepEqual(batches, [[REVISION, ...deletions(0, keys, i === 0)]]);
    assert.deepEqual(elsewhere, []);
  });
}

test('a long key counts as many matches, because each compares it with a bound that may be as long', () => {
  const world = new World({ overlapMatches: 1000, batchBytes: 1_000_000 });
  const long = `k/${'p'.repeat(50_000)}`;
  for (const last of 'ab') world.apply({ type: 'put', put: { key: utf8(long + last), value: utf8('') } });
  const crowd = Array.from({ length: 50 }, (_, i) =>
    world.watch({ key: utf8(long), rangeEnd: utf8(`${long}z${i}`) }),
  );
  world.settle();
  world.apply({ type: 'deleteRange', deleteRange: deleteRequest(long, `${long}z`) });
  assert.equal(world.hub.stats().slowWatchers, crowd.length);
  world.settle();
  for (const batches of crowd) assert.equal(batches.length, 1);
});
