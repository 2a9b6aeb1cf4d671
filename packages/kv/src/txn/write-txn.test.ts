import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '@muster/base';
import { expectMarks } from '@muster/base/testing';
import { stressTimeLimit } from '../../../../test/support/stress.ts';
import {
  compare,
  errorCode,
  eventText,
  FROM_KEY,
  Harness,
  kvText,
  op,
  type PutText,
  txnRequest,
} from '../../test/store-harness.ts';
import type { Compare, RequestOp, ResponseOp, TxnRequest } from '../api/types.ts';
import { needsDryRun } from './dry-run.ts';
import { isReadOnlyTxn, isSerializableTxn } from './preconditions.ts';
import { validateTxnSteps } from './request-validation.ts';

const MAX_OPS = 128;
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));
const check = (request: Partial<TxnRequest>, maxOps = MAX_OPS) =>
  errorCode(() => runSteps(validateTxnSteps(txnRequest(request), maxOps)));
const responseText = (response: ResponseOp): string => {
  switch (response.type) {
    case 'put':
      return `put@${response.put.revision}${response.put.prevKv ? ` was ${kvText(response.put.prevKv)}` : ''}`;
    case 'deleteRange':
      return `deleted ${response.deleteRange.deleted}@${response.deleteRange.revision}`;
    case 'range':
      return `[${response.range.kvs.map(kvText).join(', ')}]@${response.range.revision}`;
    case 'txn':
      return `txn@${response.txn.revision} ${response.txn.succeeded}: ${response.txn.responses.map(responseText).join('; ')}`;
  }
};
const run = (h: Harness, ...success: RequestOp[]): string[] => h.txn({ success }).responses.map(responseText);

// --- validation ---

test('128 operations of a kind pass, 129 do not; a nested transaction gets what its parents left', () => {
  const puts = (count: number) => times(count, (i) => op.put(`k${i}`));
  assert.equal(check({ success: puts(128), failure: puts(128) }), 'no error');
  assert.equal(check({ success: puts(129) }), 'TOO_MANY_OPS');
  assert.equal(check({ failure: puts(129) }), 'TOO_MANY_OPS');
  assert.equal(check({ compare: times(129, () => compare('a', 'mod', 'equal', 0)) }), 'TOO_MANY_OPS');
  const nested = (inside: number) => [
    ...times(99, (i) => op.put(`o${i}`)),
    op.txn({ success: times(inside, (i) => op.put(`i${i}`)) }),
  ];
  assert.equal(check({ success: nested(28) }), 'no error');
  assert.equal(check({ success: nested(29) }), 'TOO_MANY_OPS');
  assert.throws(() => runSteps(validateTxnSteps(txnRequest({ success: puts(129) }), MAX_OPS)), {
    message: 'etcdserver: too many operations in txn request',
  });
});

test('nested transactions together have at most 256 times as many operations', () => {
  const nest = (count: number, inner: RequestOp) => op.txn({ success: times(count, () => inner) });
  const of = (middle: number) => check({ success: times(32, () => nest(middle, nest(32, op.txn({})))) });
  assert.deepEqual([of(31), of(32)], ['no error', 'TOO_MANY_OPS']);
});

test('operations and compares have the checks of the single requests', () => {
  assert.equal(check({ compare: [compare('', 'mod', 'equal', 0)] }), 'EMPTY_KEY');
  assert.equal(check({ success: [{ type: 'none' }] }), 'KEY_NOT_FOUND');
  assert.equal(check({ failure: [op.put('')] }), 'EMPTY_KEY');
  assert.equal(check({ success: [op.put('k', 'v', { ignoreValue: true })] }), 'VALUE_PROVIDED');
  assert.equal(check({ success: [op.put('k', '', { ignoreLease: true, lease: 4n })] }), 'LEASE_PROVIDED');
  assert.equal(check({ success: [op.txn({ failure: [op.range('')] })] }), 'EMPTY_KEY');
  assert.equal(check({ success: [op.delete('')] }), 'EMPTY_KEY');
  const sortOrder = 'sideways' as unknown as 'ascend';
  assert.equal(check({ success: [op.range('a', { sortOrder })] }), 'INVALID_SORT_OPTION');
});

const nestedPut = (branch: 'success' | 'failure', key = 'k') => op.txn({ [branch]: [op.put(key)] });
const nestedDelete = op.txn({ success: [op.delete('k')] });
const duplicates: [string, Partial<TxnRequest>, boolean][] = [
  ['put twice', { success: [op.put('k'), op.put('k')] }, true],
  ['put, then delete of it', { success: [op.put('k'), op.delete('k')] }, true],
  ['delete of a range, then put in it', { success: [op.delete('a', 'z'), op.put('k')] }, true],
  ['put at the open end of a deleted range', { success: [op.delete('a', 'k'), op.put('k')] }, false],
  ['put at the start of a deleted range', { success: [op.delete('k', 'z'), op.put('k')] }, true],
  ['overlapping deletes', { success: [op.delete('a', 'm'), op.delete('k', 'z'), op.delete('k')] }, false],
  ['range with anything', { success: [op.range('a', { end: 'z' }), op.put('k'), op.range('k')] }, false],
  ['put in both branches', { success: [op.put('k')], failure: [op.put('k')] }, false],
  [
    'put in both branches inside',
    { success: [op.txn({ success: [op.put('k')], failure: [op.put('k')] })] },
    false,
  ],
  ['put outside and inside', { success: [op.put('k'), nestedPut('failure')] }, true],
  ['put inside and outside', { failure: [nestedPut('success'), op.put('k')] }, true],
  ['put in two siblings', { success: [nestedPut('success'), nestedPut('failure')] }, true],
  ['sibling deletes, then sibling puts', { success: [nestedDelete, nestedPut('success')] }, true],
  ['sibling puts, then sibling deletes (quirk)', { success: [nestedPut('success'), nestedDelete] }, false],
  ['put outside, delete inside', { success: [op.put('k'), nestedDelete] }, true],
  ['delete outside, put inside', { success: [op.delete('k'), nestedPut('failure')] }, true],
  ['put and delete from a key on (quirk)', { success: [op.put('k'), op.delete('a', FROM_KEY)] }, false],
  ['put in one branch, delete in the other', { success: [op.put('k')], failure: [op.delete('k')] }, false],
  [
    'inside: put in one branch, delete in the other',
    { success: [op.txn({ success: [op.put('k')], failure: [op.delete('k')] })] },
    false,
  ],
  [
    'two levels down and outside',
    { success: [op.txn({ success: [nestedPut('success')] }), op.put('k')] },
    true,
  ],
];
for (const [what, request, refused] of duplicates) {
  test(`duplicate keys, ${what}: ${refused ? 'refused' : 'allowed'}`, () => {
    assert.equal(check(request), refused ? 'DUPLICATE_KEY' : 'no error');
  });
}

test('a transaction of very many nested operations is checked in reasonable time', () => {
  const level = (depth: number, name: string): RequestOp =>
    op.txn({
      success: times(31, (i) =>
        depth === 0
          ? i % 2
            ? op.put(`${name}-${i}`)
            : op.delete(`d${name}-${i}`, `d${name}-${i}a`)
          : level(depth - 1, `${name}-${i}`),
      ),
    });
  const before = performance.now();
  assert.equal(check({ success: [level(2, 'x')] }, 1024), 'no error');
  stressTimeLimit(performance.now() - before, 5000);
});

// --- compares ---

const holds = (h: Harness, ...compares: Compare[]): boolean => h.txn({ compare: compares }).succeeded;

test('compares: every target with every result', () => {
  const h = new Harness();
  h.grant(5n);
  h.put('k', 'a');
  h.put('k', 'm', { lease: 5n });
  const cases: [
    Compare['target'],
    number | bigint | string,
    number | bigint | string,
    number | bigint | string,
  ][] = [
    ['version', 1, 2, 3],
    ['create', 1, 2, 3],
    ['mod', 2, 3, 4],
    ['value', 'a', 'm', 'z'],
    ['lease', 4n, 5n, 6n],
  ];
  const results = ['less', 'equal', 'greater', 'notEqual'] as const;
  for (const [target, below, same, above] of cases) {
    const row = (operand: number | bigint | string) =>
      results.map((r) => holds(h, compare('k', target, r, operand)));
    assert.deepEqual(row(below), [false, false, true, true], String(target));
    assert.deepEqual(row(same), [false, true, false, false], String(target));
    assert.deepEqual(row(above), [true, false, false, true], String(target));
  }
});

test('a missing key compares as 0, but its value compares with nothing', () => {
  const h = new Harness();
  for (const target of ['version', 'create', 'mod'] as const) {
    assert.ok(holds(h, compare('no', target, 'equal', 0)));
    assert.ok(holds(h, compare('no', target, 'less', 1)));
  }
  assert.ok(holds(h, compare('no', 'lease', 'equal', 0n)));
  for (const result of ['equal', 'notEqual', 'less', 'greater', 9] as const) {
    assert.ok(!holds(h, compare('no', 'value', result, '')), String(result));
  }
  h.put('no', '');
  h.delete('no');
  assert.ok(!holds(h, compare('no', 'value', 'equal', '')));
  assert.ok(holds(h, compare('no', 'mod', 'equal', 0)));
});

test('a compare over a range holds when every key satisfies it; an empty range is a missing key', () => {
  const h = new Harness();
  h.put('a', 'x');
  h.put('b', 'x');
  assert.ok(holds(h, compare('a', 'value', 'equal', 'x', 'c')));
  assert.ok(!holds(h, compare('a', 'mod', 'equal', 2, 'c')));
  assert.ok(holds(h, compare('a', 'mod', 'less', 4, FROM_KEY)));
  assert.ok(holds(h, compare('x', 'mod', 'equal', 0, 'z')));
  assert.ok(!holds(h, compare('x', 'value', 'notEqual', 'q', 'z')));
  h.delete('b');
  assert.ok(holds(h, compare('a', 'mod', 'equal', 2, 'c')));
});

test('an absent operand, or one of another kind, is 0 or no bytes', () => {
  const h = new Harness();
  h.put('k', '');
  assert.ok(holds(h, compare('k', 'value', 'equal', undefined)));
  assert.ok(holds(h, compare('k', 'lease', 'equal', undefined)));
  assert.ok(holds(h, compare('k', 'mod', 'greater', undefined)));
  assert.ok(!holds(h, { ...compare('k', 'mod', 'equal', 2), operand: { kind: 'create', number: 2 } }));
  assert.ok(holds(h, { ...compare('k', 'mod', 'equal', 2), operand: { kind: 'mod', number: 2 } }));
});

test('unknown numbers: any result is true, an unknown target is equal (as etcd 3.4.23 answers)', () => {
  const h = new Harness();
  h.put('k', 'v');
  assert.ok(holds(h, compare('k', 'create', 9, 77)));
  const unknown = (result: Compare['result']) => holds(h, compare('k', 9, result, 77));
  assert.deepEqual(
    ['equal', 'greater', 'less', 'notEqual'].map((r) => unknown(r as 'equal')),
    [true, false, false, false],
  );
  assert.ok(unknown(-4));
});

// --- execution ---

test('an empty transaction succeeds and makes no revision; neither does a branch that only reads', () => {
  const h = new Harness();
  assert.deepEqual(h.txn({}), { revision: 1, succeeded: true, responses: [] });
  h.put('k', 'v');
  assert.deepEqual(run(h, op.range('k'), op.delete('no')), ['[k=v@2]@2', 'deleted 0@2']);
  const failed = h.txn({ compare: [compare('k', 'version', 'greater', 5)], success: [op.put('k')] });
  assert.deepEqual(failed, { revision: 2, succeeded: false, responses: [] });
  assert.equal(h.machine.currentRevision, 2);
});

test('all changes share one revision, in order of sub-revision, and later operations see earlier ones', () => {
  const h = new Harness();
  h.put('x', 'old');
  h.put('y', 'old');
  const outcome = h.apply({
    type: 'txn',
    txn: txnRequest({
      success: [
        op.range('a', { end: 'z' }),
        op.delete('no'),
        op.put('b', '1'),
        op.delete('x', 'z'),
        op.put('a', '2'),
        op.delete('no'),
        op.range('a', { end: 'z' }),
        op.put('c', '3', { prevKv: true }),
      ],
    }),
  });
  assert.ok('result' in outcome && outcome.result.type === 'txn');
  assert.deepEqual(outcome.result.txn.responses.map(responseText), [
    '[x=old@2, y=old@3]@3',
    'deleted 0@3',
    'put@4',
    'deleted 2@4',
    'put@4',
    'deleted 0@4',
    '[a=2@4, b=1@4]@4',
    'put@4',
  ]);
  assert.equal(outcome.result.txn.revision, 4);
  const expected = ['b=1@4', 'x deleted@4 (was x=old@2)', 'y deleted@4 (was y=old@3)', 'a=2@4', 'c=3@4'];
  assert.deepEqual(outcome.events.map(eventText), expected);
  assert.deepEqual(h.events(4), expected);
});

test('the second of two overlapping deletes counts what is left', () => {
  const h = new Harness();
  for (const key of ['a', 'b', 'c']) h.put(key);
  assert.deepEqual(run(h, op.delete('a', 'c'), op.delete('b', 'd')), ['deleted 2@5', 'deleted 1@5']);
});

test('nested: compares see the state before the whole, inner headers are empty, writes share the revision', () => {
  const h = new Harness();
  const inner = op.txn({
    compare: [compare('a', 'version', 'equal', 0)],
    success: [op.put('b', 'a was not there'), op.txn({ success: [op.range('a', { end: 'z' })] })],
    failure: [op.put('b', 'a was there')],
  });
  assert.deepEqual(run(h, op.put('a', '1'), inner), [
    'put@2',
    'txn@0 true: put@2; txn@0 true: [a=1@2, b=a was not there@2]@2',
  ]);
});

test('a put that must fail fails the whole, and nothing of it happened', () => {
  const h = new Harness();
  h.put('k', 'v');
  const fails = (...success: RequestOp[]): string => {
    const outcome = h.apply({ type: 'txn', txn: txnRequest({ success: [op.put('first'), ...success] }) });
    assert.deepEqual([outcome.revision, outcome.events.length, h.get('first')], [2, 0, 'nothing']);
    return 'error' in outcome ? outcome.error.message : 'done';
  };
  assert.equal(fails(op.put('k', 'x', { lease: 8n })), 'etcdserver: requested lease not found');
  assert.equal(fails(op.put('no', undefined, { ignoreValue: true })), 'etcdserver: key not found');
  assert.equal(
    fails(op.txn({ success: [op.put('no', 'x', { ignoreLease: true })] })),
    'etcdserver: key not found',
  );
  assert.equal(fails({ type: 'none' }), 'etcdserver: key not found');
  const future = 'etcdserver: mvcc: required revision is a future revision';
  assert.equal(fails(op.range('k', { revision: 3 })), future);
  h.compact(2);
  assert.equal(
    fails(op.range('k', { revision: 1 })),
    'etcdserver: mvcc: required revision has been compacted',
  );
  // A key that an earlier operation deletes is not there to lend its value: etcd stops for good here.
  assert.equal(
    fails(op.delete('a', FROM_KEY), op.put('k', undefined, { ignoreValue: true })),
    'etcdserver: key not found',
  );
});

test('what the branch not taken would do wrong does not matter', () => {
  const h = new Harness();
  const failure = [op.put('k', 'x', { lease: 8n }), op.range('k', { revision: 99 })];
  assert.equal(h.txn({ success: [op.put('k', 'fine')], failure }).succeeded, true);
  assert.equal(h.get('k'), 'k=fine@2');
});

test('a range in a transaction reads old revisions, and negative ones down to the compact revision', () => {
  const h = new Harness();
  h.put('k', '1');
  h.put('k', '2');
  assert.deepEqual(run(h, op.put('k', '3'), op.range('k', { revision: 2 }), op.range('k', { revision: 3 })), [
    'put@4',
    '[k=1@2]@4',
    '[k=2@3 c2 v2]@4',
  ]);
  assert.deepEqual(run(h, op.range('k', { revision: -1 })), ['[k=3@4 c2 v3]@4']);
  const negative = (revision: number) => errorCode(() => run(h, op.range('k', { revision })));
  assert.equal(negative(-5), 'COMPACTED');
  h.compact(3);
  assert.equal(negative(-1), 'COMPACTED');
  assert.equal(negative(0), 'no error');
});

test('a key put and deleted in one revision: prev_kv is of the operation, an event of the revision before', (t) => {
  expectMarks(t, 'kv: transaction-changed-a-key-twice');
  const h = new Harness();
  h.put('k', 'old');
  const put = op.txn({ success: [op.put('k', 'new', { prevKv: true })] });
  const outcome = h.apply({
    type: 'txn',
    txn: txnRequest({ success: [put, op.txn({ success: [op.delete('k', undefined, true)] })] }),
  });
  assert.ok('result' in outcome && outcome.result.type === 'txn');
  const [, second] = outcome.result.txn.responses;
  assert.ok(second?.type === 'txn' && second.txn.responses[0]?.type === 'deleteRange');
  assert.deepEqual(second.txn.responses[0].deleteRange.prevKvs.map(kvText), ['k=new@3 c2 v2']);
  const expected = ['k=new@3 c2 v2 (was k=old@2)', 'k deleted@3 (was k=old@2)'];
  assert.deepEqual(outcome.events.map(eventText), expected);
  assert.deepEqual(h.events(3), expected);
  assert.equal(h.get('k', 2), 'k=old@2');
  assert.equal(h.get('k', 3), 'nothing');
});

test('the event of a key that one revision deletes and creates anew has no previous value', () => {
  const h = new Harness();
  h.put('k', 'old');
  const outcome = h.apply({
    type: 'txn',
    txn: txnRequest({ success: [op.delete('k', '\0'), op.put('k', 'new')] }),
  });
  const expected = ['k deleted@3 (was k=old@2)', 'k=new@3'];
  assert.deepEqual(outcome.events.map(eventText), expected);
  assert.deepEqual(h.events(3), expected);
});

test('read-only and serializable are told by what a transaction holds, in both branches and inside', () => {
  const reads = txnRequest({ success: [op.range('a')], failure: [op.txn({ success: [op.range('b')] })] });
  assert.ok(isReadOnlyTxn(reads) && !isSerializableTxn(reads));
  assert.ok(isReadOnlyTxn(txnRequest({})) && isSerializableTxn(txnRequest({})));
  assert.ok(!isReadOnlyTxn(txnRequest({ failure: [op.txn({ success: [op.delete('a')] })] })));
  const local = op.range('a', { serializable: true });
  assert.ok(isSerializableTxn(txnRequest({ success: [local, op.txn({ failure: [local] })] })));
  assert.ok(!isSerializableTxn(txnRequest({ success: [local, op.txn({ failure: [op.range('a')] })] })));
  const question = txnRequest({ compare: [compare('a', 'version', 'equal', 1)] });
  assert.ok(!isSerializableTxn(question) && !isSerializableTxn(txnRequest({ success: [op.txn(question)] })));
  assert.ok(isSerializableTxn({ ...question, success: [local] }));
});

test('readTxn answers as apply would and changes nothing', () => {
  const h = new Harness();
  h.put('k', 'v');
  const request = txnRequest({
    compare: [compare('k', 'version', 'equal', 1)],
    success: [op.range('k'), op.txn({ success: [op.range('k', { countOnly: true })] })],
  });
  assert.deepEqual(runSteps(h.machine.readTxnSteps(request)), h.txn(request));
  assert.equal(h.machine.currentRevision, 2);
  assert.throws(
    () => runSteps(h.machine.readTxnSteps(txnRequest({ success: [op.put('k')] }))),
    /has to be applied/,
  );
});

// --- what one transaction can make everybody wait for ---

test('compares that look at too many keys are refused, nested ones too, before anybody waits for them', () => {
  const h = new Harness();
  for (let i = 0; i < 1000; i++) h.put(`k/${i}`);
  const whole = compare('k/', 'mod', 'greater', 0, 'k0');
  const compares = (count: number, inner: RequestOp[] = [op.put('a')]) =>
    txnRequest({ compare: times(count, () => whole), success: inner });
  const tried = (request: TxnRequest) => runSteps(h.machine.dryRunTxn(request));
  const applied = (request: TxnRequest) => h.apply({ type: 'txn', txn: request });
  const fine = compares(100, [op.txn(compares(100))]);
  tried(fine);
  assert.ok('result' in applied(fine));
  const before = h.machine.currentRevision;
  const long = compares(100, [op.txn(compares(100)), op.txn(compares(1))]);
  assert.throws(() => tried(long), { code: 'TOO_MANY_OPS' });
  const outcome = applied(long);
  assert.equal('error' in outcome && outcome.error.code, 'TOO_MANY_OPS');
  assert.equal(h.machine.currentRevision, before);
  const single = op.txn({ compare: [compare('k/1', 'mod', 'greater', 0)] });
  assert.throws(
    () => tried({ ...fine, failure: [single] }),
    { code: 'TOO_MANY_OPS' },
    'single keys count, too',
  );
  h.delete('k/', 'k0');
  assert.throws(() => tried(long), { code: 'TOO_MANY_OPS' }, 'deleted keys take time, too');
});

test('the trial counts the values that puts return or copy', () => {
  const h = new Harness();
  h.put('k', 'x'.repeat(1024 * 1024));
  const puts = (options: PutText) => txnRequest({ success: times(257, () => op.put('k', '', options)) });
  for (const request of [puts({ prevKv: true }), puts({ ignoreValue: true })]) {
    assert.ok(needsDryRun(request));
    assert.throws(() => runSteps(h.machine.dryRunTxn(request)), { code: 'TOO_MANY_OPS' });
  }
  assert.ok(!needsDryRun(puts({})));
});

/** Applies a transaction, and counts the iterators that it opens and the records that they return. */
function scansOf(h: Harness, request: Partial<TxnRequest>): { opened: number; visited: number } {
  const iterate = h.engine.iterate.bind(h.engine);
  const scans = { opened: 0, visited: 0 };
  h.engine.iterate = function* (table, bounds) {
    scans.opened++;
    for (const entry of iterate(table, bounds)) {
      scans.visited++;
      yield entry;
    }
  };
  h.txn(request);
  h.engine.iterate = iterate;
  return scans;
}

const numbered = (i: number) => `k/${String(i).padStart(4, '0')}`;

test('the compares of a transaction pass the same deleted keys once, however their ranges overlap', () => {
  const h = new Harness();
  for (let i = 0; i < 2000; i++) h.put(numbered(i));
  h.delete('k/', 'k0');
  h.put(numbered(1000));
  const within = (from: string, to: string) => compare(from, 'version', 'less', 2, to);
  const shapes: Record<string, (i: number) => Compare> = {
    equal: () => within('k/', 'k0'),
    growing: (i) => within(numbered(999 - 10 * i), numbered(1001 + 10 * i)),
    shrinking: (i) => within(numbered(i), '\0'),
    failing: (i) => compare(numbered(i), 'version', 'equal', 0, 'k0'),
  };
  for (const [shape, make] of Object.entries(shapes)) {
    const success = [op.put('a'), ...times(100, (i) => op.txn({ compare: [make(i)] }))];
    const { visited } = scansOf(h, { success });
    assert.ok(visited <= 2000 + 100, `${shape}: ${visited} records`);
  }
  const narrow = times(50, (i) => within(numbered(20 * i), numbered(20 * i + 19)));
  const wide = times(50, () => within('k/', numbered(1000)));
  const { opened } = scansOf(h, { compare: [...narrow, ...wide], success: [op.put('a')] });
  assert.ok(opened < 200, `the gaps between narrow ranges took ${opened} iterators`);
});

test('a compare sees every live key between the deleted ones that earlier compares have passed', () => {
  const h = new Harness();
  const live = [0, 1, 40, 41, 43, 100, 199];
  for (let i = 0; i < 200; i++) h.put(numbered(i));
  for (let i = 0; i < 200; i++) if (!live.includes(i)) h.delete(numbered(i));
  const edges = [70, 2, 41, 99, 100, 101, 44, 0, 42, 199, 40, 200, 1, 43];
  const ranges = edges.flatMap((from) => edges.map((to) => [from, to] as const));
  const isEmpty = ([from, to]: readonly [number, number]) =>
    op.txn({ compare: [compare(numbered(from), 'version', 'equal', 0, numbered(to))] });
  const { responses } = h.txn({ success: [...ranges.map(isEmpty), op.put('a')] });
  assert.deepEqual(
    responses.flatMap((response) => (response.type === 'txn' ? [response.txn.succeeded] : [])),
    ranges.map(([from, to]) => !live.some((i) => from <= i && i < to)),
  );
});

test('a range that a transaction deletes over and over is looked through once', () => {
  const scanned = (count: number) => {
    const h = new Harness();
    for (let i = 0; i < 1000; i++) h.put(`k/${i}`);
    const { visited } = scansOf(h, { success: times(count, () => op.delete('k/', 'k0')) });
    return { visited, deleted: 1000 - h.list('k/', { end: 'k0' }).length };
  };
  const once = scanned(1);
  assert.deepEqual(once, { visited: 1000, deleted: 1000 });
  assert.deepEqual(scanned(100), once);
});

test('what comes back within a transaction is deleted again', () => {
  const h = new Harness();
  h.put('a');
  h.put('c');
  const all = op.delete('a', '\0');
  const answers = run(h, all, op.txn({ success: [op.put('b')] }), op.txn({ success: [all, all] }));
  assert.deepEqual(answers, ['deleted 2@4', 'txn@0 true: put@4', 'txn@0 true: deleted 1@4; deleted 0@4']);
  assert.deepEqual(h.list('a', { end: 'z' }), []);
});

test('a writing transaction may hold more ranges than a function takes arguments', () => {
  const nest = (depth: number): RequestOp =>
    depth === 0 ? op.range('a') : op.txn({ success: times(20, () => nest(depth - 1)) });
  const success = [op.put('b'), nest(4)];
  runSteps(validateTxnSteps(txnRequest({ success }), 1000));
  assert.equal(new Harness().txn({ success }).succeeded, true);
});

test('a transaction of thousands of operations is validated in steps, and an ordinary one at once', () => {
  const puts = (prefix: string, count: number) => times(count, (i) => op.put(`${prefix}/${i}`, 'v'));
  const stepsOf = (request: Partial<TxnRequest>) =>
    [...validateTxnSteps(txnRequest(request), MAX_OPS)].length;
  assert.equal(stepsOf({ success: puts('a', MAX_OPS), failure: puts('a', MAX_OPS) }), 0);
  const nested = times(
    60,
    (i): RequestOp => ({ type: 'txn', txn: txnRequest({ success: puts(`${i}`, 60) }) }),
  );
  assert.ok(stepsOf({ success: nested }) >= 8);
  assert.equal(check({ success: [...nested, op.put('59/59', 'v')] }), 'DUPLICATE_KEY');
});
