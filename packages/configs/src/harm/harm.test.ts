import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { findPeers, rankInstances } from './choice.ts';
import { type CallsByService, findFailingCalls, OutgoingLog } from './outgoing-calls.ts';
import type { ServiceTrial } from './trial.ts';
import { decide } from './verdict.ts';
import { findAilments, measureCheckMs, noteVitals } from './vitals.ts';

const WELL = {
  service: 'orders',
  url: 'http://host',
  status: 'up',
  health: 'passing',
  weight: 1,
  createRevision: 1,
  modRevision: 1,
} as const;
const TRIAL: ServiceTrial = {
  rollout: 'r',
  step: 0,
  ns: 'default',
  service: 'orders',
  instances: ['a'],
  taking: [],
  overtimeMs: 0,
};

type Fleet = Record<string, Partial<Instance>>;

const toInstances = (fleet: Fleet): Instance[] =>
  Object.entries(fleet).map(([id, fields]) => ({ ...WELL, tags: [], metadata: {}, id, ...fields }));

/** Returns the ailments after some rounds. `a` is taking the value in the first `taking` of them. */
function follow(rounds: readonly Fleet[], taking = 1): string[] {
  let vitals: ReturnType<typeof noteVitals> | undefined;
  let kinds: string[] = [];
  for (const [round, fleet] of rounds.entries()) {
    const trial = { ...TRIAL, taking: round < taking ? ['a'] : [] };
    vitals = noteVitals(vitals, trial, toInstances(fleet));
    kinds = findAilments(vitals, trial, toInstances(fleet)).map(({ kind }) => kind);
  }
  return kinds;
}

const CRITICAL = { health: 'critical' } as const;
const well = { a: {}, b: {}, c: {} };

test('an instance on trial ails if it becomes critical, goes down, vanishes or registers anew', () => {
  assert.deepEqual(follow([well, well]), []);
  assert.deepEqual(follow([well, { ...well, a: CRITICAL }]), ['critical']);
  assert.deepEqual(follow([{ a: {} }, { a: { status: 'down' } }]), ['down']);
  assert.deepEqual(follow([well, { b: {}, c: {} }]), ['gone']);
  assert.deepEqual(follow([well, well, { ...well, a: { createRevision: 9 } }]), ['restarted']);
});

test('an illness from before, a common one, a drain and the restart that brings the value are no ailments', () => {
  assert.deepEqual(follow([{ ...well, a: CRITICAL }, well, { ...well, a: CRITICAL }]), []);
  assert.deepEqual(follow([well, { a: CRITICAL, b: CRITICAL, c: {} }]), []);
  assert.deepEqual(follow([well, { ...well, a: { ...CRITICAL, status: 'draining' } }]), []);
  assert.deepEqual(follow([well, { b: {}, c: {} }], 2), []);
  assert.deepEqual(follow([well, { ...well, a: { createRevision: 9 } }]), []);
});

test('without calls, a step lasts its time, or as long as a health check needs to fail', () => {
  const check = { http: '/', interval: '10s', timeout: '2s', failures: 3 };
  const verdict = { health: 'passing', reason: '', hasPassed: true } as const;
  const checkMs = measureCheckMs(toInstances({ a: { check, verdict } }));
  const nothing = { peers: [], own: [], pastPeerCalls: 0, isAlone: true, wasAvoided: false, outgoing: [] };
  const judge = (elapsedMs: number, facts = {}) =>
    decide({ ...TRIAL, overtimeMs: elapsedMs - 10_000 }, { findings: [{ ...nothing, elapsedMs }], ...facts })
      .verdict;

  assert.deepEqual([judge(9999), judge(10_000)], ['wait', 'fine']);
  assert.deepEqual([judge(31_999, { checkMs }), judge(32_000, { checkMs })], ['wait', 'fine']);
  assert.equal(judge(60_000, { checkMs: 3_600_000 }), 'fine');
});

test('a trial prefers ordinary instances that get calls, and avoids a canary', () => {
  const instances = toInstances({
    ill: CRITICAL,
    canary: { version: '2' },
    avoided: {},
    idle: {},
    rare: { version: '0' },
    best: {},
  });
  const called = { calls: 100, errors: 0, p50Ms: 1 };
  const traffic = [
    ...['ill', 'canary', 'rare', 'best'].map((instance) => ({ ...called, instance })),
    { ...called, instance: 'avoided', avoided: 'ejected' },
  ];
  const ids = ['unknown', ...instances.map(({ id }) => id)];
  assert.deepEqual(rankInstances(ids, { instances, traffic, canary: '2', wallMs: 0 }), [
    'best',
    'rare',
    'idle',
    'avoided',
    'canary',
    'ill',
    'unknown',
  ]);
});

test('a trial whose instances have stopped goes on with the newest, although their version is still rare', () => {
  const old = { version: '1', createRevision: 5 };
  const instances = toInstances({ a: old, b: old, fresh: { version: '2', createRevision: 9 } });
  const state = { instances, traffic: [], canary: undefined, wallMs: 0 };
  const ids = ['a', 'b', 'fresh'];
  assert.deepEqual(rankInstances(ids, state), ['a', 'b', 'fresh']);
  assert.deepEqual(rankInstances(ids, { ...state, isDeploying: true }), ['fresh', 'a', 'b']);
});

test('an instance is compared with the serving ones of its version', () => {
  const instances = toInstances({
    a: { version: '1' },
    b: { version: '1' },
    c: { version: '1', ...CRITICAL },
    d: { version: '2' },
  });
  assert.deepEqual(findPeers(['a'], instances), { versions: [{ version: '1', share: 50 }], isAlone: false });
  assert.equal(findPeers(['a'], toInstances({ a: {}, b: { status: 'draining' } })).isAlone, true);
});

test("an instance's own calls are harm only if they keep failing, and did not before or elsewhere", () => {
  const calls = (bad: number, to = 'db'): CallsByService => new Map([[to, { bad, all: 20 }]]);
  const judge = (before: CallsByService, peer: CallsByService, reports: readonly CallsByService[]) => {
    const log = new OutgoingLog();
    log.addPeer(peer);
    for (const report of reports) log.addTrial('a', report, before);
    return findFailingCalls(log.list())?.isProven;
  };
  const failing = [calls(20), calls(20)];

  assert.equal(judge(calls(0), calls(0), failing), true);
  assert.equal(judge(calls(0), new Map(), [calls(20, 'bd'), calls(20, 'bd')]), true);
  assert.equal(judge(calls(0), calls(0), [calls(20)]), false);
  assert.equal(judge(calls(20), calls(0), failing), undefined);
  assert.equal(judge(calls(0), calls(20), failing), undefined);
});
