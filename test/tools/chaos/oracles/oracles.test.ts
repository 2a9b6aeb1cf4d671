/** The oracles of the chaos run find what is wrong in small histories, and nothing in one that is right. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Answer, Operation } from '../../../suites/model/history.ts';
import { WatchRecord } from '../workloads/watch-record.ts';
import { KnownRevisions } from './known-revisions.ts';
import { checkRegisters } from './registers.ts';
import { checkWatches } from './watch.ts';

const KEY = 'r1/0-1/1';
const OTHER = 'r1/0-1/2';

function put(at: number, value: string, revision?: number): Operation {
  const answer: Answer | undefined =
    revision === undefined ? undefined : { revision, results: [{ type: 'put' }] };
  const success = [{ type: 'put' as const, key: KEY, value }];
  return { client: 1, call: at, return: at + 1, success, label: 'json', ...(answer && { answer }) };
}

function get(at: number, revision: number, value: string | undefined, modRevision = revision): Operation {
  const seen =
    value === undefined ? undefined : { value, modRevision, createRevision: 2, version: modRevision - 1 };
  const answer: Answer = { revision, results: [{ type: 'get', seen }] };
  return { client: 2, call: at, return: at + 1, success: [{ type: 'get', key: KEY }], label: 'json', answer };
}

/** A watcher that was told of these puts, from revision 2 on. */
function watcher(
  name: string,
  ...told: readonly (readonly [revision: number, value: string])[]
): WatchRecord {
  const record = new WatchRecord(name);
  record.begin(2);
  for (const [revision, value] of told) record.events(revision, [{ type: 'put', key: KEY, value }]);
  return record;
}

function check(history: readonly Operation[], ...records: readonly WatchRecord[]): string {
  const known = new KnownRevisions(records, history);
  return [...checkRegisters(history, known), ...checkWatches(records, known)].join('\n');
}

const ABC = [
  [2, 'a'],
  [3, 'b'],
  [4, 'c'],
] as const;

test('a history that is right, with a write whose fate only watchers know', () => {
  const history = [
    put(0, 'a', 2),
    get(2, 2, 'a'),
    put(4, 'b'),
    get(6, 3, 'b'),
    put(8, 'c', 4),
    get(10, 4, 'c'),
  ];
  assert.equal(check(history, watcher('w', ...ABC), watcher('v', ...ABC)), '');
});

const BAD: readonly {
  readonly name: string;
  readonly found: RegExp;
  readonly history: readonly Operation[];
}[] = [
  {
    name: 'a stale read',
    found: /stale/,
    history: [put(0, 'a', 2), put(2, 'b', 3), put(4, 'c', 4), get(6, 3, 'b')],
  },
  {
    name: 'a write ordered before one that had returned',
    found: /stale/,
    history: [put(0, 'a', 2), put(2, 'c', 4), put(4, 'b', 3)],
  },
  {
    name: 'a read of what was overwritten',
    found: /saw .*"a".* where there was .*"b"/,
    history: [put(0, 'a', 2), put(2, 'b', 3), put(4, 'c'), get(4, 3, 'a', 2)],
  },
  {
    name: 'a read that misses an acknowledged key',
    found: /saw undefined where there was/,
    history: [put(0, 'a', 2), put(2, 'b', 3), put(4, 'c', 4), get(6, 4, undefined)],
  },
  {
    name: 'a refused write that took effect',
    found: /c was written to .* and was refused/,
    history: [put(0, 'a', 2), put(2, 'b', 3)],
  },
];

for (const { name, found, history } of BAD) {
  test(`found: ${name}`, () => assert.match(check(history, watcher('w', ...ABC)), found));
}

test('found: a write that took effect twice', () => {
  const twice = watcher('w', [2, 'a'], [3, 'b'], [4, 'a']);
  assert.match(check([put(0, 'a', 2), put(2, 'b', 3)], twice), /a was written to .* at 2 and at 4/);
});

test('found: a comparison that did not hold and was taken for true', () => {
  const cas: Operation = {
    ...put(4, 'c', 4),
    compare: [{ key: KEY, target: 'value', result: 'equal', operand: 'a' }],
    answer: { revision: 4, succeeded: true, results: [{ type: 'put' }] },
  };
  assert.match(
    check([put(0, 'a', 2), put(2, 'b', 3), cas], watcher('w', ...ABC)),
    /the comparison is false at 3/,
  );
});

test('found: watchers that skip, repeat, go back, tear, and contradict', () => {
  const history = [put(0, 'a', 2), put(2, 'b', 3), put(4, 'c', 4)];
  assert.match(check(history, watcher('w', [2, 'a'], [4, 'c'])), /w, from 2 to 4, skipped 3/);
  assert.match(
    check(history, watcher('w', [2, 'a'], [2, 'a'], [3, 'b'], [4, 'c'])),
    /got revision 2 after 2/,
  );
  assert.match(check(history, watcher('w', [2, 'a'], [4, 'c'], [3, 'b'])), /got revision 3 after 4/);
  assert.match(check(history, watcher('w', [2, 'a'], [3, 'x'], [4, 'c'])), /revision 3: .*"x".*"b"/);
  const bookmark = watcher('w', [2, 'a']);
  bookmark.progress(4);
  assert.match(check(history, bookmark), /skipped 3/);
  const torn = watcher('w', [2, 'a'], [3, 'b'], [4, 'c']);
  torn.events(5, [{ type: 'put', key: KEY, value: 'd' }]);
  const whole = watcher('v', ...ABC);
  whole.events(5, [
    { type: 'put', key: KEY, value: 'd' },
    { type: 'put', key: OTHER, value: 'e' },
  ]);
  const both: Operation = {
    ...put(6, 'd', 5),
    success: [
      { type: 'put', key: KEY, value: 'd' },
      { type: 'put', key: OTHER, value: 'e' },
    ],
  };
  assert.match(check([...history, both], torn, whole), /revision 5/);
});

test('a watcher whose history was compacted is checked from where it goes on', () => {
  const gap = watcher('w', [2, 'a']);
  gap.gap(4);
  gap.events(4, [{ type: 'put', key: KEY, value: 'c' }]);
  const history = [put(0, 'a', 2), put(2, 'b', 3), put(4, 'c', 4)];
  assert.equal(check(history, gap, watcher('v', ...ABC)), '');
});
