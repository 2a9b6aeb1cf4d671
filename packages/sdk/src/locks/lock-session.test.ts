import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runLockWorld } from '../../test/lock-world.ts';
import { type LockAction, type LockEvent, LockSession } from './lock-session.ts';

const SEED = Number(process.env.SEED ?? 1);

/** The lease was requested at time 0 for 10 s, so its holder relies on it for 9 s. */
const session = (hasPlaces = false) => new LockSession({ ttlMs: 10_000, sentAtMs: 0, hasPlaces });

const before = { key: 'x/a', createRevision: 5 };
const alone: LockEvent = { type: 'entered', createRevision: 7, isAlone: true };
const behind: LockEvent = { type: 'entered', createRevision: 7, isAlone: false };
const look: LockAction = { type: 'look', createRevision: 7 };
const hold: LockAction = { type: 'hold', fence: 7, place: 0 };
const released: readonly LockAction[] = [{ type: 'lose', reason: 'revoked' }, { type: 'revoke' }];

type Step = readonly [atMs: number, event: LockEvent, actions: readonly LockAction[]];

const STORIES: Readonly<Record<string, readonly Step[]>> = {
  'a free lock is held at once, and given back once': [
    [10, alone, [hold]],
    [20, { type: 'left' }, released],
    [30, { type: 'left' }, []],
  ],
  'who comes later waits for the next older one, and looks again when that has gone': [
    [10, behind, [look]],
    [20, { type: 'looked', isThere: true, before }, [{ type: 'awaitLeaving', of: before }]],
    [30, { type: 'moved' }, [look]],
    [40, { type: 'looked', isThere: true, before: undefined }, [hold]],
  ],
  'an answer that is read after a pause gives no lock': [
    [10, behind, [look]],
    [9_000, { type: 'looked', isThere: true, before: undefined }, [{ type: 'lose', reason: 'unconfirmed' }]],
    [9_001, { type: 'left' }, [{ type: 'revoke' }]],
  ],
  'a holder that stood still has lost it when it looks, and is told why': [
    [10, alone, [hold]],
    [60_000, { type: 'time' }, [{ type: 'lose', reason: 'stalled' }]],
    [60_001, { type: 'time' }, []],
  ],
  'a key that somebody deleted is no place in the queue': [
    [10, behind, [look]],
    [20, { type: 'looked', isThere: false, before }, [{ type: 'lose', reason: 'expired' }]],
  ],
  'who gives up hears no late answers': [
    [10, behind, [look]],
    [20, { type: 'left' }, released],
    [30, { type: 'looked', isThere: true, before: undefined }, []],
    [40, { type: 'moved' }, []],
  ],
};

for (const [name, steps] of Object.entries(STORIES)) {
  test(name, () => {
    const one = session();
    for (const [atMs, event, actions] of steps) assert.deepEqual(one.next(event, atMs), actions);
  });
}

test('of a semaphore the first in the queue takes a place, or waits for one', () => {
  const one = session(true);
  const take: LockAction = { type: 'takePlace', createRevision: 7 };
  assert.deepEqual(one.next(alone, 10), [take]);
  assert.deepEqual(one.next({ type: 'full' }, 20), [{ type: 'awaitPlace' }]);
  assert.deepEqual(one.next({ type: 'moved' }, 30), [look]);
  assert.deepEqual(one.next({ type: 'looked', isThere: true, before: undefined }, 40), [take]);
  const held = one.next({ type: 'taken', fence: 9, place: 2 }, 50);
  assert.deepEqual(held, [{ type: 'hold', fence: 9, place: 2 }]);
});

test('10,000 hand-overs between processes that stand still, with clocks that run apart: never two at once', (t) => {
  const tally = runLockWorld({ seed: SEED, processes: 5, handOvers: 10_000 });
  t.diagnostic(JSON.stringify(tally));
  assert.deepEqual(tally.wrong, []);
  assert.ok(tally.lostInPauses > 100 && tally.refused > 10, 'there was something to get wrong');
});

test('a semaphore is never held by more than its places', (t) => {
  const tally = runLockWorld({ seed: SEED, processes: 7, handOvers: 3_000, places: 3 });
  t.diagnostic(JSON.stringify(tally));
  assert.deepEqual(tally.wrong, []);
});

test('the same world finds out who counts the lease from the answer', () => {
  const tally = runLockWorld({ seed: SEED, processes: 5, handOvers: 10_000, countsFromAnswer: true });
  assert.match(String(tally.wrong), /hold it/);
});
