/**
 * 100 readers, in ten services of ten instances, are deployed without a pause while the members of their cluster restart. Each service
 * gets harmful and harmless changes in turn, with the default trial. `TRIAL_CHANGES` is the number of changes of each kind.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfigRollout } from '@muster/contract';
import { note } from '../../../support/journal.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../../support/muster.ts';
import { until } from '../../../support/until.ts';
import { Fleet } from './fleet.ts';
import { HARMS, listCallers, SERVICES, type Settings } from './settings.ts';

const CHANGES = Number(process.env.TRIAL_CHANGES ?? 100);
const HOSTS = 10;
const DEPLOY_EVERY_MS = 4000;
/** A change waits 8 s for the readers of a member that has started, and a step of 10 s begins again with each leader. */
const RESTART_PAUSE_MS = 15_000;
const POLL_MS = 500;
const CHANGE_MS_MAX = 300_000;

type Result = { readonly service: string; readonly settings: Settings; readonly rollout: ConfigRollout };

/** Asks one member after another, until one answers with a change. */
function ask({ endpoints }: MusterCluster, path: string, init: RequestInit = {}): Promise<ConfigRollout> {
  let attempt = Math.floor(Math.random() * endpoints.length);
  return until(async () => {
    await sleep(POLL_MS);
    const url = `${endpoints[attempt++ % endpoints.length]}/v1/configs/${path}`;
    const response = await fetch(url, { ...init, signal: AbortSignal.timeout(40_000) });
    const body = (await response.json()) as ConfigRollout & { rollout?: ConfigRollout };
    assert.ok(response.ok || body.rollout, JSON.stringify(body));
    return body.rollout ?? body;
  });
}

/** Resolves when the change is done. */
async function change(cluster: MusterCluster, service: string, settings: Settings, query = '') {
  const put = {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(settings),
  };
  let rollout = await ask(cluster, service + query, put);
  for (const endMs = Date.now() + CHANGE_MS_MAX; !rollout.done;) {
    assert.ok(Date.now() < endMs, `a change of ${service} does not end: ${JSON.stringify(rollout)}`);
    rollout = await ask(cluster, `${service}/rollout?id=${rollout.id}`);
  }
  return rollout;
}

function describe({ service, settings, rollout }: Result): string {
  const { state, reason, evidence, services, startedAt, changedAt } = rollout;
  const what = `${settings.harm ?? 'harmless'} change ${settings.change} of ${service} (${listCallers(service)})`;
  const seconds = Math.round((Date.parse(changedAt) - Date.parse(startedAt)) / 1000);
  return `the ${what} is ${state} after ${seconds} s on ${services?.[0]?.trial}: ${reason ?? evidence}`;
}

/** Makes one service's share of the changes. */
async function changeService(cluster: MusterCluster, service: string, index: number): Promise<Result[]> {
  const results: Result[] = [];
  for (let number = index; number < CHANGES; number += SERVICES.length) {
    const harm = HARMS[(index + Math.floor(number / SERVICES.length)) % HARMS.length];
    const pair: Settings[] = [{ change: 2 * number + 1, harm }, { change: 2 * number + 2 }];

    for (const settings of index % 2 === 0 ? pair : pair.toReversed()) {
      const result = { service, settings, rollout: await change(cluster, service, settings) };
      note(describe(result));
      results.push(result);
      if (settings.harm && result.rollout.state === 'promoted')
        await change(cluster, service, { change: 0 }, '?now=true');
    }
  }
  return results;
}

/** Restarts the leader and a follower in turn, in order or by a kill. */
async function restartMember(cluster: MusterCluster, number: number): Promise<void> {
  const isLeader = number % 2 === 0;
  const signal = number & 2 ? 'SIGTERM' : 'SIGKILL';
  const member = cluster.members[((await cluster.leader()) + (isLeader ? 0 : 1)) % 3] as MusterMember;
  note(`${member.name} restarts by ${signal} as ${isLeader ? 'the leader' : 'a follower'}`);
  await member.stop(signal);
  await member.start();
  await sleep(RESTART_PAUSE_MS);
}

/** Takes a step in each period, or at once if the last one was late. Resolves with the number of steps. */
async function repeat(periodMs: number, signal: AbortSignal, step: (number: number) => Promise<void>) {
  let number = 0;
  await sleep(periodMs / 2);
  while (!signal.aborted) await Promise.all([step(number++), sleep(periodMs)]);
  return number;
}

test(`${CHANGES} harmful changes are rolled back and as many harmless ones promoted, under deploys and restarts of members`, {
  timeout: 600_000 + CHANGES * 12_000,
}, async (t) => {
  // Linux may divide the processor by sessions. Every host has its own, and they would starve members that share one.
  const cluster = await startMuster(3, { under: ['setsid'] });
  t.after(cluster.close);
  for (const service of SERVICES) await change(cluster, service, { change: 0 }, '?now=true');
  await using fleet = new Fleet(cluster.endpoints);
  await Promise.all(Array.from({ length: HOSTS }, () => fleet.addHost()));
  await fleet.startCalls();

  const over = new AbortController();
  t.after(() => over.abort());
  const changes = Promise.all(SERVICES.map((service, index) => changeService(cluster, service, index)));
  const [results, deploys, restarts] = await Promise.all([
    changes.finally(() => over.abort()),
    repeat(DEPLOY_EVERY_MS, over.signal, () => fleet.replaceHost()),
    repeat(RESTART_PAUSE_MS, over.signal, (number) => restartMember(cluster, number)),
  ]);

  const all = results.flat();
  const wrong = all.filter(
    ({ settings, rollout }) => rollout.state !== (settings.harm ? 'rolled-back' : 'promoted'),
  );
  const held = all.filter(({ rollout }) => rollout.held).length;
  t.diagnostic(
    JSON.stringify({
      changes: all.length,
      wrong: wrong.length,
      held,
      deploys,
      restarts,
      answers: fleet.answers,
    }),
  );
  assert.deepEqual(wrong.map(describe), []);
  assert.equal(all.length, 2 * CHANGES);
  assert.ok(deploys > 0 && restarts > 0);
});
