import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { Event, WatchRequest, WatchResponse } from '@muster/kv';
import { CLIENT_LIMITS } from './limits.ts';
import { RemoteWatch } from './remote-watch.ts';

const header = (revision: number) => ({ clusterId: 1n, memberId: 2n, raftTerm: 3, revision });
const event = (modRevision: number, value = ''): Event => ({
  type: 'put',
  kv: {
    key: utf8('k'),
    value: utf8(value),
    createRevision: 1,
    modRevision,
    version: 1,
    lease: 0n,
  },
});

/** A watch with a sink that notes what it gets, and what the watch asked of its owner. */
function rig(request: Partial<WatchRequest> = {}, budget = new MemoryBudget()) {
  const clock = new ManualClock();
  const told: string[] = [];
  const asked: string[] = [];
  const state = { room: true };
  const sink = (response: WatchResponse) => {
    told.push(
      response.type === 'events'
        ? response.batch.events.map((e) => e.kv.modRevision).join(' ')
        : response.type === 'canceled'
          ? `canceled ${response.compactRevision} ${response.reason}`
          : `${response.type} ${response.header.revision}`,
    );
    return state.room;
  };
  const owner = {
    budget,
    attach: () => asked.push(`attach ${watch.startRevision}`),
    detach: () => asked.push('detach'),
    wantProgress: () => asked.push('progress'),
    replaced: () => asked.push('replaced'),
    checkStore: (_: RemoteWatch, revision: number) => asked.push(`check ${revision}`),
  };
  const watch: RemoteWatch = new RemoteWatch({ key: utf8('k'), ...request }, sink, undefined, owner, clock);
  return { clock, told, asked, state, watch };
}

test('it goes on after the last event, never after the revision of a header', () => {
  const { watch, told } = rig();
  watch.created(header(10));
  assert.equal(watch.startRevision, 11);
  watch.events(header(99), [event(12), event(14)], false);
  assert.equal(watch.startRevision, 15);
  // After a move to another stream the sink gets neither a second `created` nor earlier events.
  watch.created(header(99));
  watch.events(header(99), [event(14), event(15)], false);
  assert.deepEqual(told, ['created 10', '12 14', '15']);
  assert.equal(watch.nextRevision, 16);
});

test('fragments are passed on by whole revisions', () => {
  const { watch, told } = rig({ startRevision: 5 });
  watch.created(header(20));
  watch.events(header(20), [event(5), event(6), event(6)], true);
  watch.events(header(20), [event(6)], true);
  watch.events(header(20), [event(6), event(7)], false);
  assert.deepEqual(told, ['created 20', '5', '6 6 6 6 7']);
});

test('half of a revision is forgotten with the stream that brought it', () => {
  const { watch, told } = rig({ startRevision: 5 });
  watch.created(header(20));
  watch.events(header(20), [event(5), event(6)], true);
  assert.equal(watch.startRevision, 6);
  watch.created(header(20));
  watch.events(header(20), [event(6), event(6)], false);
  assert.deepEqual(told, ['created 20', '5', '6 6']);
});

test('a full sink gets nothing; a little is held for it, then the watch leaves its stream until there is room', () => {
  const { watch, told, asked, state, clock } = rig();
  watch.created(header(10));
  state.room = false;
  const beyond = 11 + CLIENT_LIMITS.heldResponses + 1;
  for (let revision = 11; revision <= beyond; revision++)
    watch.events(header(revision), [event(revision)], false);
  assert.deepEqual(told, ['created 10', '11']);
  assert.deepEqual(asked, ['detach']);
  watch.events(header(beyond + 1), [event(beyond + 1)], false);
  watch.resume();
  assert.equal(told.length, 2, 'not from inside resume');
  clock.runDeferred();
  assert.deepEqual(told.slice(2), ['12'], 'one for one');
  state.room = true;
  watch.resume();
  clock.runDeferred();
  assert.deepEqual(told.at(-1), String(beyond));
  assert.equal(watch.nextRevision, beyond + 1);
  assert.deepEqual(asked, ['detach', `attach ${beyond + 1}`]);
  watch.created(header(beyond + 1));
  watch.events(header(beyond + 1), [event(beyond + 1)], false);
  assert.equal(told.at(-1), String(beyond + 1));
});

test('large responses are held by their bytes', () => {
  const { watch, asked, state } = rig();
  watch.created(header(10));
  state.room = false;
  watch.events(header(11), [event(11)], false);
  watch.events(header(12), [event(12, 'x'.repeat(CLIENT_LIMITS.heldBytes))], false);
  assert.deepEqual(asked, ['detach']);
});

test('progress: to who asked, not below a future start, and from old servers only when history is surely over', () => {
  const past = rig({ startRevision: 5 });
  past.watch.created(header(20));
  assert.equal(past.watch.nextRevision, 5);
  past.watch.progress(header(20), true, true);
  assert.deepEqual(past.told, ['created 20'], 'nobody asked');
  past.watch.requestProgress();
  past.watch.requestProgress();
  assert.deepEqual(past.asked, ['progress']);
  past.watch.progress(header(20), true, false);
  past.watch.events(header(20), [event(7)], false);
  past.watch.progress(header(20), true, false);
  assert.deepEqual(past.told, ['created 20', '7'], 'history may follow');
  for (let i = 0; i < CLIENT_LIMITS.progressAnswers; i++) past.watch.progress(header(21 + i), true, false);
  assert.deepEqual(past.told, ['created 20', '7', 'progress 20']);
  assert.equal(past.watch.nextRevision, 21);
  past.watch.requestProgress();
  for (let i = 0; i < CLIENT_LIMITS.progressAnswers; i++) past.watch.progress(header(50), true, false);
  assert.deepEqual(past.told.slice(3), ['progress 50'], 'a later request is told a later revision');

  const future = rig({ startRevision: 30 });
  future.watch.created(header(20));
  future.watch.requestProgress();
  future.watch.progress(header(20), true, true);
  future.watch.progress(header(29), true, true);
  future.watch.progress(header(30), true, true);
  assert.deepEqual(future.told, ['created 20', 'progress 30']);

  const periodic = rig({ progressNotify: true });
  periodic.watch.created(header(20));
  periodic.watch.progress(header(25), false, true);
  assert.deepEqual(periodic.told, ['created 20', 'progress 25']);
});

test('the last word comes after what is held, and nothing after it or after a cancel', () => {
  const { watch, told, state, clock, asked } = rig();
  watch.created(header(10));
  state.room = false;
  watch.events(header(11), [event(11)], false);
  watch.events(header(12), [event(12)], false);
  watch.canceled(header(0), 12, '');
  state.room = true;
  watch.resume();
  clock.runDeferred();
  assert.deepEqual(told, ['created 10', '11', '12', 'canceled 12 ']);
  watch.events(header(13), [event(13)], false);
  watch.cancel();
  assert.deepEqual([told.length, asked], [4, []]);
  const other = rig();
  other.watch.created(header(10));
  other.watch.cancel();
  other.watch.events(header(11), [event(11)], false);
  assert.deepEqual([other.told, other.asked], [['created 10'], ['detach']]);
});

test('on another stream it notices another store, by its name or because it has seen more than there is', () => {
  const named = rig();
  named.watch.created({ ...header(10), epoch: 'a' });
  named.watch.created({ ...header(3), epoch: 'a' });
  assert.deepEqual(named.asked, [], 'a member may be behind the others');
  named.watch.created({ ...header(20), epoch: 'b' });
  assert.deepEqual(named.asked, ['replaced']);
  const nameless = rig();
  nameless.watch.created(header(10));
  nameless.watch.created(header(3));
  assert.deepEqual(nameless.asked, ['check 10']);
  nameless.watch.created({ ...header(11), clusterId: 2n });
  assert.deepEqual(nameless.asked, ['check 10', 'replaced']);
});

test('an answer about progress that overtakes events, as old servers send it, costs none of them', () => {
  const { watch, told } = rig({ startRevision: 5 });
  watch.created(header(4));
  watch.events(header(10), [event(10)], false);
  watch.requestProgress();
  for (let i = 0; i < 5; i++) watch.progress(header(12), true, false);
  watch.events(header(12), [event(11)], false);
  watch.events(header(12), [event(12)], false);
  for (let i = 0; i < CLIENT_LIMITS.progressAnswers; i++) watch.progress(header(12), true, false);
  assert.deepEqual(told, ['created 4', '10', '11', '12', 'progress 12']);
});

test('many full sinks together hold no more than the budget, and lose no event', () => {
  const budget = new MemoryBudget(100_000);
  const rigs = Array.from({ length: 20 }, () => rig({}, budget));
  const send = ({ watch }: (typeof rigs)[number]): void => {
    watch.created(header(10));
    for (let revision = watch.startRevision; revision <= 14; revision++)
      watch.events(header(14), [event(revision, 'x'.repeat(10_000))], false);
  };
  for (const each of rigs) {
    each.state.room = false;
    send(each);
  }
  const parked = rigs.filter(({ asked }) => asked.includes('detach'));
  assert.ok(parked.length >= 18 && budget.used <= 100_000, `${parked.length} left their stream`);
  for (const each of rigs) {
    each.state.room = true;
    each.watch.resume();
    each.clock.advance(1);
    if (parked.includes(each)) send(each);
    assert.deepEqual(each.told, ['created 10', '11', '12', '13', '14']);
  }
  assert.equal(budget.used, 0);
});

test('a watch whose held events are dropped keeps its end, and reports no progress beyond them', () => {
  const budget = new MemoryBudget(100_000);
  const { watch, told, asked, state, clock } = rig({ progressNotify: true }, budget);
  state.room = false;
  watch.created(header(10));
  watch.events(header(11), [event(11, 'x'.repeat(90_000))], false);
  watch.progress(header(12), false, true);
  watch.canceled(header(12), 0, 'denied');
  budget.share({ address: 'other', connection: {} }, assert.fail).hold(20_000);
  state.room = true;
  watch.resume();
  clock.advance(1);
  assert.deepEqual([told, asked], [['created 10', 'canceled 0 denied'], []]);
});

test('a watch that is ended after it has left its stream says so, and does not return to an owner that is gone', () => {
  const { watch, told, asked, state, clock } = rig();
  watch.created(header(10));
  state.room = false;
  for (let revision = 11; asked.length === 0; revision++)
    watch.events(header(revision), [event(revision)], false);
  watch.canceled(header(0), 0, 'replaced');
  state.room = true;
  watch.resume();
  clock.runDeferred();
  assert.deepEqual(asked, ['detach']);
  assert.equal(told.at(-1), 'canceled 0 replaced');
});
