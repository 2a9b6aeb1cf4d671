import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rollout } from '@muster/contract';
import { describeRoutes, setVersionShare } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import { planShare, planStart } from './plan.ts';

const listInstances = (...versions: string[]) =>
  createFixedSource(
    'orders',
    versions.map((version) => ({ url: `http://v${version}`, version })),
  ).all;

test('a rollout gives no weight to the rest if no version is left for it', () => {
  const { routes } = setVersionShare([], '2', 20);
  const start = (...versions: string[]) =>
    planStart(routes, { version: '3', steps: [20] }, listInstances(...versions), '');
  assert.equal(describeRoutes(start('2', '3').routes), 'version=2 80 %, version=3 20 %');
  assert.equal(describeRoutes(start('1', '2', '3').routes), 'version=2 16 %, the rest 64 %, version=3 20 %');
});

test("a rollout's version is the canary until the rollout ends", () => {
  const { routes, canary, rollout } = planStart([], { version: '2' }, listInstances('1'), '');
  const canaries = [50, 0, 100].map((share) => planShare(routes, { ...(rollout as Rollout), share }).canary);
  assert.deepEqual([canary, ...canaries], ['2', '2', undefined, undefined]);
});

test('another spelling of a registered version is refused, and a version that is yet to come is not', () => {
  const instances = ['1.9.0', '2.0.0', 'Blue'].map((version) => ({ version, tags: [], metadata: {} }));
  const start = (version: string) =>
    planStart([], { version }, instances as never, new Date(0).toISOString());
  for (const version of ['v2.0.0', '2.0', '2,0,0', '2.0.0.'])
    assert.throws(() => start(version), /2\.0\.0, as its instances spell it/);
  assert.throws(() => start('blue'), /Blue/);
  for (const version of ['2.0.0', '2.0.1', '20', '1.90'])
    assert.equal(start(version).rollout?.version, version);
});
