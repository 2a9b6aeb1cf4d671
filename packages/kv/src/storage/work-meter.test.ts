/** Checks how many bytes a request makes the engine read before it yields. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Steps, utf8 } from '@muster/base';
import { compare, deleteRequest, Harness, op, rangeRequest, txnRequest } from '../../test/store-harness.ts';
import type { Event, KeyValue, RequestOp, TxnRequest } from '../api/types.ts';
import type { Command } from '../commands/commands.ts';

const KEYS = 24;
/** A step covers 32 operations or 128 KiB, so that all keys would fit into one if their size were ignored. */
const OPTIONS = { readStepWeight: 32, compactionBatch: 32 };
const LARGE = 'x'.repeat(64 * 1024);
const STEP_BYTES_MAX = 6 * LARGE.length;

const each = <T>(make: (key: string) => T, count = KEYS): T[] =>
  Array.from({ length: count }, (_, i) => make(`k/${i}`));
const txn = (request: Partial<TxnRequest>): Command => ({ type: 'txn', txn: txnRequest(request) });
const nested = (ops: RequestOp[]): Command => txn({ success: ops.map((one) => op.txn({ success: [one] })) });

function filled(keySuffix: string, value: string, count = KEYS): Harness {
  const h = new Harness(OPTIONS);
  h.machine.wantPrevValues = false;
  h.grant(1n);
  each((key) => h.put(key + keySuffix, value, { lease: 1n }), count);
  return h;
}

/** Counts the engine's work from now on. */
function observe({ engine }: Harness) {
  const work = { bytes: 0, reads: 0, writes: 0 };
  const [get, iterate, put] = [engine.get.bind(engine), engine.iterate.bind(engine), engine.put.bind(engine)];
  engine.get = (table, key) => {
    const record = get(table, key);
    work.reads++;
    work.bytes += key.length + (record?.length ?? 0);
    return record;
  };
  engine.iterate = function* (table, bounds) {
    for (const entry of iterate(table, bounds)) {
      work.reads++;
      work.bytes += entry[0].length + entry[1].length;
      yield entry;
    }
  };
  engine.put = (...args) => {
    work.writes++;
    put(...args);
  };
  return work;
}

/** Runs the steps and checks that each is short, and that the first writes nothing. */
function assertSliced<T>(h: Harness, steps: Steps<T>): T {
  const work = observe(h);
  for (let taken = 0; ; taken++) {
    const step = steps.next();
    assert.ok(work.bytes <= STEP_BYTES_MAX, `one step read ${work.bytes} bytes`);
    assert.ok(work.reads <= 4 * OPTIONS.readStepWeight, `one step read ${work.reads} records`);
    if (taken === 0) assert.deepEqual([step.done, work.writes], [false, 0]);
    if (step.done) return step.value;
    work.bytes = work.reads = 0;
  }
}

const ALL_VALUES = { compare: [compare('k/', 'value', 'notEqual', 'y', 'k0')] };
const ONE_VALUE = { compare: [compare('k/0', 'value', 'notEqual', 'y')] };
const ONE_VERSION = { compare: [compare('k/0', 'version', 'equal', 1)] };
const DELETE: Command = { type: 'deleteRange', deleteRange: deleteRequest('k/', 'k0') };
const REVOKE: Command = { type: 'leaseRevoke', id: 1n };

const COMMANDS: Record<string, readonly [Command, ('watched' | 'long keys')?]> = {
  'nested compares of one large value': [nested(each(() => op.txn(ONE_VALUE)))],
  'many nested compares': [nested(each(() => op.txn({ success: each(() => op.txn(ONE_VERSION)) })))],
  'many nested puts': [nested(each((a) => op.txn({ success: each((b) => op.put(a + b)) })))],
  'a range compare of large values': [txn(ALL_VALUES)],
  'puts with prev_kv': [nested(each((key) => op.put(key, '', { prevKv: true })))],
  'puts with ignore_value': [nested(each((key) => op.put(key, '', { ignoreValue: true })))],
  'deletes with prev_kv': [nested(each((key) => op.delete(key, undefined, true)))],
  'watched puts': [nested(each((key) => op.put(key))), 'watched'],
  'a watched range delete': [DELETE, 'watched'],
  'a watched revoke': [REVOKE, 'watched'],
  'a range compare of long keys': [txn({ compare: [compare('k/', 'mod', 'greater', 0, 'k0')] }), 'long keys'],
  'a range delete of long keys': [DELETE, 'long keys'],
  'a revoke of long keys': [REVOKE, 'long keys'],
};

for (const [name, [command, kind]] of Object.entries(COMMANDS)) {
  test(`steps stay short for ${name}`, () => {
    const h = kind === 'long keys' ? filled(LARGE, '') : filled('', LARGE);
    h.machine.wantPrevValues = kind === 'watched';
    const outcome = assertSliced(h, h.machine.applySteps(command));
    assert.ok('result' in outcome);
    if (command.type !== 'txn') assert.equal(outcome.events.length, KEYS);
  });
}

test('steps stay short for a read-only range compare of large values', () => {
  const h = filled('', LARGE);
  assert.ok(assertSliced(h, h.machine.readTxnSteps(txnRequest(ALL_VALUES))).succeeded);
});

test('steps stay short for reads of long keys', () => {
  const h = filled(LARGE, '');
  assert.equal(assertSliced(h, h.machine.rangeSteps(rangeRequest('k/', { end: 'k0' }))).kvs.length, KEYS);
  assert.equal(h.machine.leases.keysInSteps(1n).next().done, false);
  // After this many keys, a count goes on with cached stretches.
  each((key) => h.put(`a/${key}`), 200);
  const counted = h.machine.rangeSteps(rangeRequest('a', { end: 'z', countOnly: true }));
  assert.equal(assertSliced(h, counted).count, 200 + KEYS);
});

test('steps stay short for a compaction of large values', () => {
  const h = filled('', LARGE);
  each((key) => h.put(key));
  h.compact(h.machine.currentRevision, false);
  function* compaction(): Steps<void> {
    while (!h.machine.compactStep()) yield;
  }
  assertSliced(h, compaction());
  assert.equal(h.records('revisions'), KEYS);
});

test('small commands take one step, whatever ran before them', () => {
  const h = filled('', 'v', 8);
  h.machine.wantPrevValues = true;
  const small = txn({ ...ONE_VALUE, success: each((key) => op.put(key, 'v', { prevKv: true }), 4) });
  for (const command of [...each(() => small), REVOKE, DELETE]) {
    h.put('large', LARGE + LARGE);
    assert.ok(h.machine.applySteps(command).next().done);
  }
});

test('the permission check of a lease does not read all its keys, and still finds a forbidden one', () => {
  const h = filled('', '', 300);
  for (const name of ['root', 'user']) {
    h.run({ type: 'userAdd', name, hashedPassword: '', noPassword: true });
    h.run({ type: 'roleAdd', name });
    h.run({ type: 'userGrantRole', user: name, role: name });
  }
  for (const [key, end] of [
    ['k/', 'k0'],
    ['m', '\0'],
  ] as const) {
    const permission = { type: 'write', key: utf8(key), rangeEnd: utf8(end) } as const;
    h.run({ type: 'roleGrantPermission', name: 'user', permission });
  }
  each((key) => h.put(`m/${key}`, '', { lease: 1n }));
  h.run({ type: 'authEnable' });
  const puts = nested(each((key) => op.put(key, '', { lease: 1n })));
  const refusal = (username: string) =>
    h.machine.refusalFor(puts, { username, authRevision: h.machine.auth.revision })?.code;
  const work = observe(h);
  assert.deepEqual([refusal('root'), work.reads], [undefined, 0]);
  assert.deepEqual([refusal('user'), work.reads], [undefined, 16]);
  for (const key of ['a', 'k0', 'lz'].map(utf8)) {
    h.machine.apply({ type: 'put', put: { key, lease: 1n } }, 'internal');
    assert.equal(refusal('user'), 'PERMISSION_DENIED');
    h.machine.apply({ type: 'put', put: { key } }, 'internal');
  }
});

for (const command of [DELETE, REVOKE]) {
  test(`a watch that begins during a ${command.type} gets all events, read in short steps`, () => {
    const [h, watched] = [filled('', LARGE, 70), filled('', LARGE, 70)];
    watched.machine.wantPrevValues = true;
    const events: Event[] = [];
    h.machine.changeListener = {
      preview(event, readPrevious) {
        events.push({ ...event, prevKv: readPrevious() as KeyValue });
        return 1;
      },
    };
    const put = h.engine.put.bind(h.engine);
    h.engine.put = (...args) => {
      put(...args);
      if (h.machine.counters.deletes === 40) h.machine.wantPrevValues = true;
    };
    assert.deepEqual(assertSliced(h, h.machine.applySteps(command)).events, []);
    assert.equal(events.filter((event) => event.prevKv).length, 70);
    assert.deepEqual(events, watched.apply(command).events);
  });
}
