/** Scenes that random seeds meet too rarely. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Version } from '../scenario.ts';
import { World } from '../world.ts';
import { playChanges } from './run.ts';
import type { Event } from './scenario.ts';

const WEB: Version = {
  role: 'web',
  isExclusive: false,
  isRefused: false,
  behaviour: {
    loadMs: 1_000,
    opensPortEarly: false,
    flaw: 'none',
    flawMs: 1,
    answersError: false,
    exitMs: 1,
    isWrapped: false,
    connection: 'none',
  },
  key: 'web',
  name: 'web',
  kind: 'server',
  command: 'web',
  directory: undefined,
  env: {},
  variables: {},
  environment: {},
  id: undefined,
  port: undefined,
  scheme: 'http',
  fields: { version: '0' },
  health: {
    readiness: 'answer',
    intervalMs: 5_000,
    startIntervalMs: 1_000,
    retries: 1,
    startLimitMs: 20_000,
  },
  upstreams: [],
  setsProxy: false,
  cacheFile: undefined,
  configs: [{ source: ['c0'], check: 'check', target: 'file', reload: undefined }],
  trial: 'calls',
  replicas: 1,
  restart: 'always',
  dependsOn: [],
  updateOrder: undefined,
  stopSignal: undefined,
  lingerMs: undefined,
  finishMs: undefined,
  graceMs: undefined,
};

/** Plays the events on one host of `musterd up`, and returns the timeline if all promises were kept. */
async function play(events: readonly Event[], service = WEB): Promise<readonly string[]> {
  const scenario = { service, hosts: ['up'], events, lengthMs: 120_000 } as const;
  const { violation, timeline } = await playChanges(new World(1), scenario);
  assert.equal(violation, undefined, `${timeline.join('\n')}\n${violation?.text}`);
  return timeline;
}

const countStarts = (timeline: readonly string[], versions: string) =>
  timeline.filter((line) => line.endsWith(` has ${versions}`)).length;

test('a trial that has failed is not repeated when the old value fails too', async () => {
  const timeline = await play([
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
    { atMs: 20_000, type: 'write', way: 'rollout', flaws: { c0: 'failsToLoad' } },
    // The trial has begun, and the registry cannot roll it back.
    { atMs: 20_900, type: 'registry', state: 'hanging' },
  ]);
  assert.equal(countStarts(timeline, 'c0 v1'), 1);

  const lastAnswer = timeline.findLast((line) => line.endsWith(' of c0 v1'));
  assert.match(lastAnswer ?? '', /says failed/);
});

test('a promoted value gets another chance when the old value fails too', async () => {
  const timeline = await play([
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
    { atMs: 20_000, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
  ]);
  assert.ok(countStarts(timeline, 'c0 v1') > 1);
});

/** Its replicas are still loading when the first of them is replaced. */
const SLOW_WEB: Version = {
  ...WEB,
  behaviour: { ...WEB.behaviour, loadMs: 11_000 },
  replicas: 3,
  restart: 'no',
};

test('replicas that do not come up while a repair waits for them are started with it', async () => {
  const events: Event[] = [
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
    { atMs: 5_000, type: 'write', way: 'direct', flaws: { c0: 'none' } },
  ];
  const timeline = await play(events, SLOW_WEB);
  assert.equal(countStarts(timeline, 'c0 v0'), SLOW_WEB.replicas);
});

test('with `restart: no`, replicas end if neither value works', async () => {
  const events: Event[] = [
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
    { atMs: 5_000, type: 'write', way: 'direct', flaws: { c0: 'failsToLoad' } },
  ];
  const timeline = await play(events, SLOW_WEB);
  const endings = timeline.filter((line) => /web-\d: the program ended with exit status \d+$/.test(line));
  assert.ok(endings.length >= SLOW_WEB.replicas, timeline.join('\n'));
});

test('a value that is rolled back while its predecessor drains is replaced without waiting for that', async () => {
  const events: Event[] = [
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'none' } },
    { atMs: 20_000, type: 'write', way: 'rollout', flaws: { c0: 'none' } },
    { atMs: 26_000, type: 'rollback' },
  ];
  const timeline = await play(events, { ...WEB, behaviour: { ...WEB.behaviour, connection: 'idle' } });

  const returnsAt = timeline.findLastIndex((line) => line.endsWith(' has c0 v0'));
  const firstSignalAt = timeline.findIndex((line) => line.includes('SIGTERM'));
  assert.equal(countStarts(timeline, 'c0 v0'), 2, timeline.join('\n'));
  assert.ok(returnsAt < firstSignalAt, timeline.join('\n'));
});

test('a registry that is slow at the start is waited for, so that the program gets no outdated value', async () => {
  const timeline = await play([
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'none' } },
    { atMs: 20_000, type: 'power cut', host: 0 },
    { atMs: 20_100, type: 'write', way: 'direct', flaws: { c0: 'none' } },
    { atMs: 20_200, type: 'registry', state: 'hanging' },
    { atMs: 36_000, type: 'registry', state: 'up' },
  ]);
  assert.equal(countStarts(timeline, 'c0 v0'), 1, timeline.join('\n'));
});

test('a program that does not start with the value of its last reload gets that of its last start', async () => {
  const configs = [{ source: ['c0'], check: 'check', target: 'file', reload: { signal: 'SIGHUP' } }] as const;
  const events: Event[] = [
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'none' } },
    { atMs: 20_000, type: 'write', way: 'direct', flaws: { c0: 'failsToStart' } },
    { atMs: 40_000, type: 'Ctrl-C', host: 0 },
  ];
  const timeline = await play(events, { ...WEB, restart: 'no', configs });
  assert.match(
    timeline.join('\n'),
    /has failed with c0 v1[^>]*starts with c0 v0, with which it has last started/,
  );
});

test('a start period overrules the time of the last start', async () => {
  const events: Event[] = [
    { atMs: 0, type: 'write', way: 'direct', flaws: { c0: 'none' } },
    { atMs: 20_000, type: 'write', way: 'rollout', flaws: { c0: 'hangsLoading' } },
  ];
  const timeline = await play(events, { ...WEB, startPeriodMs: 7_000 });
  assert.match(timeline.join('\n'), /^ +2\d\.\d+ .*has failed with c0 v1: .* within 7 s/m);
});
