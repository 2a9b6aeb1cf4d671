import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findNextState } from './tcp-drain.ts';

for (const [name, state, drainMs, silentMs, isAnswered, expected] of [
  ['an idle connection ends at once', 'open', 0, 1_000, true, 'finishing'],
  ['a busy connection may first end by itself', 'open', 1_900, 500, true, 'open'],
  ['a poller gets a last answer', 'open', 2_000, 0, true, 'finishing'],
  ['a query runs on', 'open', 4_900, 60_000, false, 'open'],
  ['a blocking read ends', 'open', 5_000, 60_000, false, 'finishing'],
  ['an answer may pause', 'finishing', 3_000, 900, true, 'finishing'],
  ['a new request shows that the answer was whole', 'finishing', 3_000, 100, false, 'halfClosed'],
  ['an answer flows on', 'finishing', 6_900, 0, false, 'finishing'],
  ['a subscription ends between two messages', 'finishing', 5_000, 100, true, 'halfClosed'],
  ['a late answer may still come', 'halfClosed', 6_900, 60_000, false, 'halfClosed'],
  ['an endless answer ends at last', 'finishing', 7_000, 0, true, 'closed'],
] as const)
  test(name, () => assert.equal(findNextState(state, { drainMs, silentMs, isAnswered }), expected));

for (const [name, state, drainMs, silentMs, expected] of [
  ['waits for a pause between two queries', 'open', 2_000, 10, 'open'],
  ['ends in such a pause', 'open', 2_000, 100, 'finishing'],
  ['ends after an answer if it never pauses', 'open', 3_000, 0, 'finishing'],
  ['is closed as soon as its queries would be dropped', 'finishing', 2_000, 0, 'halfClosed'],
] as const)
  test(`a connection to PostgreSQL ${name}`, () =>
    assert.equal(findNextState(state, { drainMs, silentMs, isAnswered: true, marksEnds: true }), expected));
