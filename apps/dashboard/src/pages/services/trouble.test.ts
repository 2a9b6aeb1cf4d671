import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegistryEvent } from '@muster/contract';
import { assessServices, findOutageStart, getErrorShare, needsAttention } from './trouble.ts';

const summarize = (name: string) => ({ name, instances: 1, serving: 1, status: { up: 1 }, health: {} });
const report = (service: string, calls: number, errors: number, version?: string) => ({
  service,
  calls,
  errors,
  p50Ms: 1,
  p99Ms: 1,
  perSecond: 1,
  failingSince: '2026-12-31T20:00:00Z',
  ...(version && { version }),
});

test('dead services lead, then failing ones, and neither a few errors nor a past burst count', () => {
  const assessed = assessServices(['burst', 'canary', 'few', 'plain'].map(summarize), {
    byService: [
      report('burst', 10_000, 100),
      report('canary', 10_000, 30),
      report('few', 6, 4),
      report('plain', 100, 50),
      report('retired', 100, 0),
      report('vanished', 2, 2),
    ],
    byVersion: [report('canary', 9_900, 0, '1'), report('canary', 100, 30, '2')],
    calls: [
      { from: 'plain', to: 'awaited', clients: 1 },
      { program: 'proxy', to: '*', clients: 1 },
    ],
  });
  assert.deepEqual(
    assessed.map((one) => [one.name, needsAttention(one), one.failing[0]?.version]),
    [
      ['awaited', true, undefined],
      ['vanished', true, undefined],
      ['canary', true, '2'],
      ['plain', true, undefined],
      ['burst', false, undefined],
      ['few', false, undefined],
    ],
  );
});

test('errors count from when they began, although callers then avoid the version', () => {
  const findShare = (...slots: [calls: number, errors: number][]) => {
    const points = slots.map(([calls, errors]) => ({ ...report('a', calls, errors), time: '' }));
    return getErrorShare({ ...report('a', 2_020, 6), points });
  };
  assert.equal(findShare([1_000, 0], [1_000, 0], [20, 6]), 0.3);
  assert.equal(findShare([20, 6], [1_000, 0], [1_000, 0]), 0);
  assert.equal(findShare([1_000, 3], [1_000, 2], [20, 1]), 0);
});

test('an outage begins when the last instance stops serving, and not when it expires', () => {
  const events: Omit<RegistryEvent, 'revision'>[] = [
    { time: '6', type: 'config' },
    { time: '5', type: 'expired', instance: 'a' },
    { time: '4', type: 'expired', instance: 'b' },
    { time: '3', type: 'health', instance: 'b', to: 'critical' },
    { time: '2', type: 'override', instance: 'a', to: 'status=draining' },
    { time: '1', type: 'override', instance: 'b', to: 'weight=0.5' },
  ];
  assert.equal(findOutageStart(events.map((event) => ({ ...event, revision: 1 }))), '3');
  assert.equal(findOutageStart([]), undefined);
});

test('a service that runs only in another cluster needs attention only while it is called here', () => {
  const remote = { instances: 1, serving: 1 };
  const services = ['idle', 'used'].map((name) => ({
    name,
    instances: 0,
    serving: 0,
    status: {},
    health: {},
    remote,
  }));
  const calls = [{ from: 'shop', to: 'used', clients: 1 }];
  const assessed = assessServices(services, { byService: [], byVersion: [], calls });
  assert.deepEqual(
    assessed.map((one) => [one.name, needsAttention(one)]),
    [
      ['used', true],
      ['idle', false],
    ],
  );
});
