/**
 * A fleet of an earlier release is replaced by this build, one program at a time, and then goes back. Calls, writes, watches, registrations
 * and a rollout go on meanwhile. The order is that of docs/operating/upgrading.md.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Rollout, Rules, Traffic } from '@muster/contract';
import { Faults, note } from '../../../support/journal.ts';
import { RULES, VERSIONS } from './calls.ts';
import { startChurn } from './churn.ts';
import { Fleet, type Slot } from './fleet.ts';
import { installRelease, type Release, THIS_BUILD } from './releases.ts';

/** The earlier release, with which this build must work. After a release, name its commit here. */
const EARLIER_COMMIT = process.env.UPGRADE_FROM ?? '28890b87';
/** The first step outlasts the test, so any change of the rollout is a fault. */
const ROLLOUT = { version: VERSIONS.canary, steps: [25, 50], every: 86_400 };
const REPORTS = { everyMs: 500, withinMs: 30_000 };
const faults = new Faults();

async function request<T>(url: string, method = 'GET', body?: object): Promise<T> {
  const response = await fetch(url, {
    method,
    ...(body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    signal: AbortSignal.timeout(30_000),
  });
  if (!response.ok) throw new Error(`${method} ${url} got ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}

/** Returns the revision at which each key under a prefix was created, by the rest of the key. The prefix must end with a slash. */
async function listKeys(server: string, prefix: string): Promise<Map<string, string>> {
  const range = { key: btoa(prefix), range_end: btoa(`${prefix.slice(0, -1)}0`), keys_only: true };
  type Listing = { kvs?: { key: string; create_revision: string }[] };
  const { kvs = [] } = await request<Listing>(`${server}/v3/kv/range`, 'POST', range);
  return new Map(kvs.map((kv) => [atob(kv.key).slice(prefix.length), kv.create_revision]));
}

/** Resolves when the server's count of calls has risen for each caller, wherever that caller sends its reports. */
async function awaitReports(server: string, callerNames: Iterable<string>): Promise<void> {
  const silent = new Set(callerNames);
  let before: Traffic | undefined;
  const count = ({ rows }: Traffic, name: string) => rows.find(({ caller }) => caller === name)?.calls ?? 0;
  for (const endMs = Date.now() + REPORTS.withinMs; Date.now() < endMs; await sleep(REPORTS.everyMs)) {
    const traffic = await request<Traffic>(`${server}/v1/services/orders/traffic?by=caller`);
    // A count also rises when a server that was silent answers again.
    if (before?.unknown.length === 0)
      for (const name of silent) if (count(traffic, name) > count(before, name)) silent.delete(name);
    if (silent.size === 0) return;
    before = traffic;
  }
  assert.fail(`no report of ${[...silent].join(', ')} has arrived: ${JSON.stringify(before)}`);
}

/** Returns a function that checks at every server what must hold in each mixed state. */
async function createCheck(fleet: Fleet, started: Rollout) {
  const readRules = async (server: string) =>
    (await request<Rules>(`${server}/v1/services/orders/rules`)).routes;
  const routes = await readRules(fleet.gatewayUrl);
  assert.equal(routes.length, RULES.routes.length + 1);
  const createdAt = new Map<string, string | undefined>();
  const checks: Record<string, (server: string) => Promise<void>> = {
    async instances(server) {
      const keys = await listKeys(server, '/muster/default/services/orders/');
      for (const id of fleet.instanceIds) {
        if (!createdAt.has(id)) createdAt.set(id, keys.get(id));
        assert.ok(keys.has(id) && keys.get(id) === createdAt.get(id), `${id} was removed while it ran`);
      }
    },
    rules: async (server) => assert.deepEqual(await readRules(server), routes),
    async rollout(server) {
      const { state, share, changedAt, reason } = await request<Rollout>(
        `${server}/v1/services/orders/rollout`,
      );
      assert.deepEqual([state, share, changedAt], ['running', started.share, started.changedAt], reason);
    },
    traffic: (server) => awaitReports(server, fleet.callers),
  };
  const servers = [
    ...fleet.memberUrls.map((url, i) => [`m${i + 1}`, url]),
    ['the gateway', fleet.gatewayUrl],
  ];
  return () =>
    Promise.all(
      servers.flatMap(([name, url = '']) =>
        Object.entries(checks).map(([what, check]) => faults.attempt(`${what} at ${name}`, () => check(url))),
      ),
    );
}

test(`a fleet goes from ${EARLIER_COMMIT} to this build and back, under calls and writes`, async (t) => {
  const earlier = await installRelease(EARLIER_COMMIT);
  await using fleet = await Fleet.create(faults);
  const { members, gateway, proxy, instances, clients } = fleet;
  const startAll = (slots: readonly Slot[]) => Promise.all(slots.map((slot) => slot.run(earlier)));
  await startAll(members);
  await startAll([gateway]);
  await startAll(instances);
  const orders = `${fleet.gatewayUrl}/v1/services/orders`;
  await request(`${orders}/rules`, 'PUT', RULES);
  const check = await createCheck(fleet, await request<Rollout>(`${orders}/rollout`, 'POST', ROLLOUT));
  await startAll([proxy, ...clients]);
  await check();
  const endChurn = startChurn(fleet.memberUrls, faults, t.signal);

  const replace = async (slots: readonly Slot[], release: Release) => {
    for (const slot of slots) {
      note(`${slot.name} starts from ${release.name}`);
      await slot.run(release);
      await check();
    }
  };
  const order = [...members, gateway, proxy, ...instances, ...clients];
  await replace(order, THIS_BUILD);
  await replace(order.toReversed(), earlier);
  await endChurn();

  for (const slot of [proxy, ...clients]) await slot.stop();
  for (const [name, count] of fleet.acknowledged) {
    const keys = await listKeys(fleet.gatewayUrl, `log/${name}/`);
    const lost = Array.from({ length: count }, (_, i) => String(i + 1)).filter((key) => !keys.has(key));
    note(`${name} made ${count} writes`);
    if (count === 0 || lost.length > 0) faults.add(name, `of ${count} writes, these are lost: ${lost}`);
  }
  for (const slot of [...instances, gateway, ...members]) await slot.stop();
  assert.deepEqual(faults.list(), []);
});
