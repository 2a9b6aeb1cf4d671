import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegistryEvent } from '@muster/contract';
import { findOutageStart } from '@muster/services';
import { assessServices, needsAttention } from './trouble.ts';

const summarize = (name: string) => ({ name, instances: 1, serving: 1, status: { up: 1 }, health: {} });
const report = (service: string, errors: number) => ({
  service,
  calls: 100,
  errors,
  p50Ms: 1,
  p99Ms: 1,
  perSecond: 1,
});

test('dead services lead, then failing ones, and one that was stopped counts only while calls to it fail', () => {
  const leave = (to: string) => [{ type: 'status', to, time: '', revision: 1 }] as const;
  const assessed = assessServices(['canary', 'few', 'idle'].map(summarize), {
    isComplete: true,
    rows: [
      { ...report('canary', 1), problems: [{ by: 'version', label: '2', failingShare: 1 }] },
      report('few', 4),
      report('retired', 0),
      report('missed', 2),
    ],
    calls: ['awaited', 'crashed', 'ended', '*'].map((to) => ({ from: 'few', to, clients: 1 })),
    histories: new Map(
      Object.entries({ crashed: leave('down'), ended: leave('draining'), missed: leave('draining') }),
    ),
  });
  assert.deepEqual(
    assessed.map(({ name, state }) => `${name} ${state}`),
    [
      'awaited unavailable',
      'crashed unavailable',
      'missed unavailable',
      'canary failing',
      'ended stopped',
      'few healthy',
      'idle no reports',
    ],
  );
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
  assert.equal(findOutageStart(events.map((event) => ({ ...event, revision: 1 })))?.time, '3');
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
  const assessed = assessServices(services, { rows: [], isComplete: true, calls });
  assert.deepEqual(
    assessed.map((one) => [one.name, needsAttention(one)]),
    [
      ['used', true],
      ['idle', false],
    ],
  );
});
