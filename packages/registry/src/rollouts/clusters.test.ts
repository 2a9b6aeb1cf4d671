import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TrafficMeter } from '@muster/calls';
import type { Rollout } from '@muster/contract';
import { describeRoutes, parseRules } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { Observation } from '../evidence/observation.ts';
import { planShare, planStart, planUnpin } from './plan.ts';

test('a rollout divides the local calls, and another cluster keeps its share', () => {
  const to = [{ cluster: 'local', weight: 4 }, { cluster: 'eu' }];
  const started = planStart([{ to }], { version: '2' }, [], '');
  const move = (share: number) => planShare(started.routes, { ...(started.rollout as Rollout), share });
  assert.deepEqual(
    [started, move(0), move(100), planUnpin(move(100))].map(({ routes }) =>
      describeRoutes(parseRules({ routes }).routes),
    ),
    [
      'the rest 76 %, version=2 4 %, cluster=eu 20 %',
      'the rest 80 %, version=2 0 %, cluster=eu 20 %',
      'version=2 80 %, cluster=eu 20 %',
      'the rest 80 %, cluster=eu 20 %',
    ],
  );
});

test('calls to remote instances are not compared, however many rows they fill', () => {
  const meter = new TrafficMeter('orders', () => {});
  const remote = Array.from({ length: 600 }, (_, i) => ({ url: `${i}`, version: '2', cluster: 'eu' }));
  for (const instance of createFixedSource('orders', [...remote, { url: 'a', version: '2' }]).all)
    meter.record({ instance, isRemote: 'cluster' in instance } as never, 'GET /', '500', 1);
  const question = { ns: 'default', service: 'orders', id: '', step: '', candidate: { version: '2' } };
  const observation = new Observation(question, { nowMs: () => 0, wallMs: () => 0 });
  observation.addCalls({ caller: 'shop' }, meter.take());
  assert.equal(observation.report().calls.totals.candidate.calls, 1);
});
