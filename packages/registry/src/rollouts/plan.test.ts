import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Rollout } from '@muster/contract';
import { clearShares, describeRoutes, parseRules, setVersionShare } from '@muster/services';
import { createFixedSource } from '@muster/services/testing';
import type { RulesDocument } from '../routing/rules-document.ts';
import { planShare, planStart, planUnpin } from './plan.ts';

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

/** Rolls `version` out beside the `running` versions, and ends with the given share. */
function rollOut(before: RulesDocument, version: string, share: 0 | 100, running = ['1']): RulesDocument {
  const { routes, rollout } = planStart(before.routes, { version }, listInstances(...running, version), '');
  const state = share === 0 ? 'rolled-back' : 'promoted';
  return planShare(parseRules({ routes }).routes, { ...(rollout as Rollout), state, share });
}

const listWithoutCalls = ({ routes }: RulesDocument) =>
  routes.flatMap(({ to }) => to.filter(({ weight }) => weight === 0).map(({ version }) => version));

test('a rollback outlasts a rollout that begins while its version has no instance', () => {
  const { routes } = rollOut({ routes: [] }, '2', 0);
  const next = planStart(routes, { version: '3' }, listInstances('1', '3'), '');
  assert.equal(describeRoutes(next.routes), 'version=2 0 %, the rest 95 %, version=3 5 %');
});

test('a rollback outlasts the rule of a promotion, until the shares are cleared', () => {
  const rolledBack = rollOut({ routes: [] }, '2', 0);
  const { routes } = planUnpin(rollOut(rolledBack, '3', 100, ['1', '2']));
  assert.equal(describeRoutes(routes), 'version=2 0 %, the rest 100 %');
  assert.deepEqual(clearShares(routes).routes, []);
});

test('a version that was rolled back can be rolled out again, and then leaves no rule', () => {
  const rolledBack = rollOut({ routes: [] }, '2', 0);
  const again = planStart(rolledBack.routes, { version: '2' }, listInstances('1'), '');
  assert.equal(describeRoutes(again.routes), 'the rest 95 %, version=2 5 %');
  assert.deepEqual(planUnpin(rollOut(rolledBack, '2', 100)).routes, []);
});

test('a full route forgets the oldest rollback whose version has no instance', () => {
  let rules: RulesDocument = { routes: [] };
  for (const version of '23456789') rules = rollOut(rules, version, 0, ['1', '2']);
  assert.deepEqual(listWithoutCalls(rules), [...'2456789']);
});

test('a range without calls does not keep them from a version in it that is promoted', () => {
  const routes = [{ to: [{ version: '^2', weight: 0 }, {}] }];
  assert.deepEqual(planUnpin(rollOut({ routes }, '2.1.0', 100)).routes, []);
});
