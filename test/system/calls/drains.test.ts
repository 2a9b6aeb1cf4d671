/** Instances that leave wait for those who call them. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { names, startCaller, stopCallers } from '../../suites/sdk/callers.ts';
import { drainsSuite } from '../../suites/sdk/drains-suite.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

let cluster: MusterCluster;
let muster: Client;

before(async () => {
  cluster = await startMuster(3);
  muster = connect({ endpoints: cluster.endpoints[0] as string });
});
after(async () => {
  await stopCallers();
  await muster?.close();
  await cluster?.close();
});

const register = (name: string) => muster.services.register({ name, url: 'http://a/', shutdown: false });

/** Connected to another member than the instance that it calls. */
const caller = (service: string, name: string, member = 1) =>
  startCaller(service, name, cluster.endpoints[member] as string);

// The suite borrows this file's cluster.
describe('drains on members of Muster', () =>
  drainsSuite(async () => ({ ...cluster, close: async () => {} })));

test('a drain at a member knows the callers behind a gateway, and ignores its scrapes', async (t) => {
  const gateway = makeGateway((await freePorts(1))[0] as number, cluster.endpoints.slice(1));
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const registration = await register('tickets');
  const report = async () => (await fetch(`${cluster.endpoints[0]}/v1/services/tickets/observers`)).json();
  for (const path of ['/metrics', '/v1/sd/prometheus?service=tickets', '/v1/services'])
    await until(async () => (await (await fetch(gateway.url + path)).text()).includes('tickets'));
  await registration.update({ weight: 3 });
  // The gateway's watches have begun when it shows a change.
  await until(async () =>
    (await (await fetch(`${gateway.url}/v1/services/tickets/instances`)).text()).includes('"weight":3'),
  );
  await startCaller('tickets', 'behind', gateway.url);
  const drained = await registration.drain({ waitForObservers: true, timeout: '30s' });
  assert.deepEqual([drained.allSeen, drained.unknown, names(drained)], [true, [], ['behind has seen it']]);
  // The next tests share the cluster, which expects the callers of a gateway for a while after it has left.
  await gateway.stop();
  await until(async () => assert.partialDeepStrictEqual(await report(), { allSeen: true }));
});

test('a member that stands still hides nobody who is connected to the others', async () => {
  const leader = await cluster.leader();
  const still = leader === 1 ? 2 : 1;
  const registration = await register('returns');
  const slow = await caller('returns', 'slow', 3 - still);
  const { process: frozen } = cluster.members[still] as MusterMember;
  frozen?.kill('SIGSTOP');
  slow.process.kill('SIGSTOP');
  try {
    const drained = registration.drain({ waitForObservers: true, timeout: '8s' });
    await delay(2_500);
    assert.equal(registration.state, 'draining');
    slow.process.kill('SIGCONT');
    const report = await drained;
    assert.deepEqual(names(report), ['slow has seen it']);
    assert.deepEqual(
      [report.allSeen, report.unknown],
      [false, [`the clients of member m${still + 1}, which did not report`]],
    );
  } finally {
    frozen?.kill('SIGCONT');
  }
});

test('a drain does not claim that all have seen it where a member does not answer', async () => {
  const registration = await register('parcels');
  await cluster.members[2]?.stop('SIGKILL');
  const report = await registration.drain({ waitForObservers: true, timeout: '1s' });
  assert.deepEqual([report.allSeen, report.waiting, report.memberSilent], [false, 0, true]);
  assert.deepEqual(report.unknown, ['the clients of member m3, which did not report']);
});

test('a drain waits for the callers that a restarted or removed member may have had', async () => {
  const drainWaits = async (service: string) => {
    const registration = await register(service);
    const startedAt = performance.now();
    const report = await registration.drain({ waitForObservers: true, timeout: '600ms' });
    assert.deepEqual([report.allSeen, report.reconnecting], [false, true], service);
    assert.ok(performance.now() - startedAt >= 590, service);
  };
  await cluster.members[2]?.start();
  const [first, , third] = cluster.endpoints;
  const post = (url: string, body: object) => fetch(url, { method: 'POST', body: JSON.stringify(body) });
  const status = await post(`${third}/v3/kv/range`, { key: 'AA==' });
  const { header } = (await status.json()) as { header: { member_id: string } };
  // The first member may connect to the restarted one a moment later than the leader does.
  const report = async () => (await fetch(`${first}/v1/services/any/observers`)).text();
  await until(async () => !(await report()).includes('did not report'));
  await drainWaits('after-restart');
  await cluster.members[2]?.stop('SIGKILL');
  assert.ok((await post(`${first}/v3/cluster/member/remove`, { ID: header.member_id })).ok);
  await drainWaits('after-removal');
});

test('a drain that the registry records late still waits for its callers', async () => {
  const registration = await register('late');
  await caller('late', 'patient', 0);
  const others = cluster.members.slice(1);
  for (const { process } of others) process?.kill('SIGSTOP');
  const drained = registration.drain({ waitForObservers: true, timeout: '60s' });
  // The status is awaited for a second in any case.
  await delay(1_500);
  for (const { process } of others) process?.kill('SIGCONT');
  assert.deepEqual(names(await drained), ['patient has seen it']);
});
