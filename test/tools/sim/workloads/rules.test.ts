/** The checkers of leases, queues and watches against small histories, right and wrong. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_BYTES, utf8 } from '@muster/base';
import type { Event, KeyValue, WatchRequest, WatchResponse } from '@muster/kv';
import type { Member } from '@muster/member';
import { LeaseTerm } from '../../../suites/model/lease-term.ts';
import { checkLock } from '../../../suites/model/lock-rules.ts';
import { History } from '../history.ts';
import { type KnownLease, LeaseRules } from './lease-rules.ts';
import { QueueRecord } from './queue-record.ts';
import { WatchRules } from './watch-rules.ts';

/** A history that a member makes, one revision after the other, each a second after the one before. */
function historyOf(...revisions: (readonly Event[])[]): History {
  let nowMs = 0;
  const history = new History(() => nowMs);
  const member = { id: 1n, hub: { publish: () => {}, preview: () => 1 } } as unknown as Member;
  history.follow(member);
  for (const [i, events] of revisions.entries()) {
    nowMs += 1000;
    member.hub.publish(i + 2, events);
  }
  return history;
}

const stateOf = (key: string, modRevision: number, more: Partial<KeyValue> = {}): KeyValue => {
  const rest = { value: EMPTY_BYTES, createRevision: modRevision, version: 1, lease: 0n };
  return { key: utf8(key), modRevision, ...rest, ...more };
};
const put = (key: string, revision: number, more?: Partial<KeyValue>): Event => ({
  type: 'put',
  kv: stateOf(key, revision, more),
});
const gone = (key: string, revision: number): Event => ({
  type: 'delete',
  kv: stateOf(key, revision, { createRevision: 0, version: 0 }),
});

function checkLeases(history: History, leases: [bigint, KnownLease][] = []): void {
  new LeaseRules('', new Map(leases)).check(history.between(2, history.newest), () => false);
}

test('a lease that ends takes all its keys, in one revision, and no other', () => {
  const attached = [put('a', 2, { lease: 7n }), put('b', 2, { lease: 7n }), put('c', 2, { lease: 8n })];
  checkLeases(historyOf(attached, [gone('a', 3), gone('b', 3)], [gone('c', 4)]));
  const left = historyOf(attached, [gone('a', 3)], [gone('b', 4)], [gone('c', 5)]);
  assert.throws(() => checkLeases(left), /lease 7 left b when it ended/);
  const another = historyOf(attached, [gone('a', 3), gone('b', 3), gone('c', 3)]);
  assert.throws(() => checkLeases(another), /lease 7 took c with it in revision 3, which is of lease 8/);
  assert.throws(() => checkLeases(historyOf(attached)), /lease 7 is gone and has a, b/);
});

test('a key that went over to another lease stays when its first one ends', () => {
  const over = put('a', 3, { lease: 8n, createRevision: 2, version: 2 });
  const attached = [put('a', 2, { lease: 7n }), put('b', 2, { lease: 7n })];
  checkLeases(historyOf(attached, [over], [gone('b', 4)], [gone('a', 5)]));
  assert.throws(
    () => checkLeases(historyOf(attached, [over], [gone('a', 4), gone('b', 4)])),
    /lease 8 took b/,
  );
});

test('a lease lasts as long as its client may count on, unless it was revoked', () => {
  const history = historyOf([put('a', 2, { lease: 7n })], [gone('a', 3)]);
  const term = new LeaseTerm(1500, 0);
  checkLeases(history, [[7n, { term }]]);
  term.renewed(900);
  assert.throws(() => checkLeases(history, [[7n, { term }]]), /ended 400 ms early, in revision 3/);
  term.release(1900);
  checkLeases(history, [[7n, { term, revokedBy: 3 }]]);
  assert.throws(
    () => checkLeases(history, [[7n, { term, revokedBy: 2 }]]),
    /revoked by revision 2 and ended in 3/,
  );
});

test('a queue is ordered by arrival', () => {
  const history = historyOf([put('q/b', 2)], [put('q/a', 3)], [put('other', 4)], [gone('q/b', 5)]);
  const record = new QueueRecord(history, 'q/');
  const [a, b] = [record.placeOf('q/a'), record.placeOf('q/b')];
  assert.ok(a && b && record.size === 2);
  assert.deepEqual(
    [2, 3, 4, 5].map((revision) => record.firstAt(revision)),
    [b, b, b, a],
  );
  assert.deepEqual([record.wasFirst(a), record.endedMs(a), record.endedMs(b)], [true, Infinity, 4000]);
  const early = new QueueRecord(historyOf([put('q/b', 2)], [put('q/a', 3)]), 'q/');
  assert.equal(early.wasFirst(early.placeOf('q/a') as typeof a), false);
});

test('two holders at one time, tokens and writes out of order are seen', () => {
  const hold = (client: number, from: number, to: number, token: number) => ({ client, from, to, token });
  assert.deepEqual(checkLock([hold(1, 5, 9, 4), hold(0, 0, 5, 3)], [{ revision: 5, token: 3 }]), []);
  assert.match(checkLock([hold(0, 0, 6, 3), hold(1, 5, 9, 4)], []).join(), /two held it at one time/);
  assert.match(checkLock([hold(0, 0, 5, 4), hold(1, 5, 9, 4)], []).join(), /tokens do not grow/);
  const writes = [
    { revision: 9, token: 3 },
    { revision: 8, token: 4 },
  ];
  assert.match(checkLock([], writes).join(), /an older token wrote after a newer one/);
});

const seen = historyOf(
  [put('a', 2)],
  [put('a', 3, { createRevision: 2, version: 2 }), put('b', 3)],
  [gone('a', 4)],
  [put('c', 5)],
);
const all: WatchRequest = { key: utf8('\0'), rangeEnd: utf8('\0'), startRevision: 2 };
const headerOf = (revision: number) => ({ clusterId: 1n, memberId: 1n, raftTerm: 1, revision });
const created: WatchResponse = { type: 'created', header: headerOf(5) };
const bookmark = (revision: number): WatchResponse => ({ type: 'progress', header: headerOf(revision) });
function eventsOf(first: number, last: number, change = (event: Event): Event => event): WatchResponse {
  const events = seen
    .between(first, last)
    .flatMap(({ changes }) => changes.map(({ event }) => change(event)));
  return { type: 'events', header: headerOf(5), batch: { headerRevision: 5, lastRevision: last, events } };
}

/** What is wrong first with what a watch was told. */
function checked(
  request: WatchRequest,
  responses: readonly WatchResponse[],
  compactRevision = -1,
): string | undefined {
  const rules = new WatchRules(seen, request, () => compactRevision);
  for (const response of [created, ...responses]) {
    const wrong = rules.take(response);
    if (wrong !== undefined) return wrong;
  }
  return undefined;
}

test('a watch that is told all, in any batches, is right', () => {
  assert.equal(checked(all, [eventsOf(2, 5), bookmark(5)]), undefined);
  assert.equal(checked(all, [eventsOf(2, 2), eventsOf(3, 4), eventsOf(5, 5)]), undefined);
  assert.equal(checked({ ...all, startRevision: 0 }, [bookmark(5)]), undefined);
  assert.equal(checked({ key: utf8('b') }, [bookmark(5)]), undefined);
});

test('a watch that skips, repeats, tears or runs ahead is seen', () => {
  assert.match(checked(all, [eventsOf(2, 2), eventsOf(4, 5)]) ?? '', /delete at 4 where there was put at 3/);
  assert.match(
    checked(all, [eventsOf(2, 4), eventsOf(4, 5)]) ?? '',
    /nothing where there was|delete at 4 where/,
  );
  assert.match(checked(all, [eventsOf(2, 4), eventsOf(3, 4)]) ?? '', /events of 4 behind 4/);
  assert.match(checked(all, [eventsOf(2, 3), bookmark(5)]) ?? '', /a bookmark at 5 and not delete at 4/);
  assert.match(checked(all, [eventsOf(2, 5), bookmark(3)]) ?? '', /a bookmark at 3 behind 5/);
  const torn = eventsOf(3, 3) as Extract<WatchResponse, { type: 'events' }>;
  const half = { ...torn, batch: { ...torn.batch, events: torn.batch.events.slice(0, 1) } };
  assert.match(checked(all, [eventsOf(2, 2), half]) ?? '', /nothing where there was put at 3/);
});

test('previous values are those of the revision before, and may be missing once that is compacted', () => {
  const request = { ...all, prevKv: true };
  const changes = seen.between(2, 5).flatMap((revision) => revision.changes);
  const right = (event: Event): Event => {
    const before = changes.find((change) => change.event === event)?.before;
    return before ? { ...event, prevKv: before } : event;
  };
  assert.equal(checked(request, [eventsOf(2, 5, right)]), undefined);
  assert.match(
    checked(request, [eventsOf(2, 5)]) ?? '',
    /none as the value before put at 3, where there was one of revision 2/,
  );
  assert.equal(checked(request, [eventsOf(2, 5)], 4), undefined);
  const wrong = (event: Event): Event => ({ ...event, prevKv: stateOf('a', 2) });
  assert.match(
    checked(request, [eventsOf(2, 5, wrong)]) ?? '',
    /one of revision 2 as the value before put at 2/,
  );
  assert.match(checked(all, [eventsOf(2, 5, right)]) ?? '', /not asked for/);
});

test('only a compaction that has overtaken a watch may end it', () => {
  const end = (compactRevision: number, reason = ''): WatchResponse => ({
    type: 'canceled',
    header: headerOf(5),
    compactRevision,
    reason,
  });
  assert.equal(checked(all, [end(3)], 3), undefined);
  assert.match(checked(all, [end(2)], 2) ?? '', /canceled by the compaction at 2, when 2 was to come/);
  assert.match(checked(all, [end(4)], 3) ?? '', /a compaction at 4 that was not/);
  assert.match(checked(all, [end(0)]) ?? '', /without a reason/);
});
