import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { countPeers, rankInstances, toQuestion } from './choice.ts';
import type { ServiceTrial } from './trial.ts';
import { decide } from './verdict.ts';
import { findHealthFailures, measureCheckMs, noteVitals } from './vitals.ts';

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
    kinds = findHealthFailures(vitals, trial, toInstances(fleet)).map(({ kind }) => kind);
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

test('an illness is excused only by peers that fall ill too, and not by those that leave or were ill', () => {
  assert.deepEqual(follow([{ a: {}, b: {} }, { a: CRITICAL }]), ['critical']);
  assert.deepEqual(follow([well, { a: { status: 'down' }, c: {} }]), ['down']);
  const deployed = { a: CRITICAL, b: { createRevision: 9 }, d: { ...CRITICAL, createRevision: 9 } };
  assert.deepEqual(follow([well, deployed]), ['critical']);
  assert.deepEqual(
    follow([
      { a: {}, b: CRITICAL },
      { a: CRITICAL, b: CRITICAL },
    ]),
    ['critical'],
  );
  assert.deepEqual(follow([well, { a: CRITICAL, b: CRITICAL }]), []);
});

test('an instance that vanishes or registers anew is excused if half of its peers have done so', () => {
  assert.deepEqual(follow([well, { c: {} }]), []);
  assert.deepEqual(follow([well, well, { a: { createRevision: 9 }, b: { createRevision: 9 }, c: {} }]), []);
});

test('without calls, a step lasts its time, or as long as a health check needs to fail', () => {
  const check = { http: '/', interval: '10s', timeout: '2s', failures: 3 };
  const verdict = { health: 'passing', reason: '', hasPassed: true } as const;
  const checkMs = measureCheckMs(toInstances({ a: { check, verdict } }));
  const none = { calls: 0, errors: 0, noInstance: 0, latency: [] };
  const source = {
    evidence: { samples: [], intervals: [] },
    past: [],
    totals: { candidate: none, control: none },
  };
  const nothing = {
    calls: source,
    overlapping: source,
    outgoing: source,
    called: { candidate: [], control: [] },
  };
  const judge = (elapsedMs: number, facts = {}) => {
    const findings = { ...nothing, elapsedMs, quietMs: elapsedMs };
    return decide({ ...TRIAL, overtimeMs: elapsedMs - 10_000 }, { findings, peers: 0, ...facts }).verdict;
  };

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

test('a trial prefers an instance that does the work to a quick standby', () => {
  const traffic = [
    { instance: 'standby', calls: 15, errors: 0, p50Ms: 1 },
    { instance: 'active', calls: 135, errors: 0, p50Ms: 9 },
  ];
  const state = {
    instances: toInstances({ standby: {}, active: {} }),
    traffic,
    canary: undefined,
    wallMs: 0,
  };
  assert.deepEqual(rankInstances(['standby', 'active'], state), ['active', 'standby']);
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
  const candidate = { instances: ['a'], versions: ['1'], isAlone: false, isTaking: false };
  assert.deepEqual(toQuestion(TRIAL, instances).candidate, candidate);
  assert.equal(countPeers(TRIAL, instances), 2);
  assert.equal(countPeers(TRIAL, toInstances({ a: {}, b: { status: 'draining' } })), 0);
});
