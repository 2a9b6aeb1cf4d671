/** The events that 28890b87 does not know, in a cluster that still has its members. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import type { EventList } from '@muster/contract';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { post } from '../../../support/etcd-json.ts';
import { makeMember } from '../../../support/muster.ts';
import { freePorts } from '../../../support/ports.ts';
import { callRest } from '../../../support/reports.ts';
import { until } from '../../../support/until.ts';
import { startReceiver } from '../../../support/webhook-receiver.ts';
import { installRelease } from './releases.ts';

test('members of 28890b87 neither show nor lose the new events, and one upgraded member sends them all', async (t) => {
  using receiver = await startReceiver();
  const { musterd } = await installRelease('28890b87');
  const urls = (await freePorts(6)).map((port) => `http://127.0.0.1:${port}`);
  const folder = temporaryDirectory('mixed-events');
  const toPlan = (at: number) => ({
    name: `m${at}`,
    clientUrl: urls[at] as string,
    peerUrl: urls[at + 3] as string,
    dataDir: join(folder, `m${at}`),
    initialCluster: [0, 1, 2].map((other) => `m${other}=${urls[other + 3]}`).join(),
    flags: [],
    env: {},
  });
  const members = [0, 1, 2].map((at) => makeMember({ ...toPlan(at), server: musterd, command: ['server'] }));
  t.after(() => Promise.all(members.map((member) => member.stop('SIGKILL'))));
  await Promise.all(members.map((member) => member.start()));
  const upgrade = async (at: number) => {
    await members[at]?.stop();
    members[at] = makeMember({ ...toPlan(at), flags: [...receiver.flags, '--event-webhook-types=all'] });
    await members[at].start();
  };
  const [upgraded, , former] = urls as [string, string, string];
  const register = (id: string) =>
    callRest(`${former}/v1/services/orders/instances/${id}`, undefined, 'PUT', {
      url: 'http://10.0.0.1',
      ttl: '1h',
    });
  const list = async (url: string) =>
    (await callRest<EventList>(`${url}/v1/events`)).events
      .map(({ instance, subject, type }) => instance ?? subject ?? type)
      .reverse();

  await register('a');
  assert.deepEqual(await list(former), ['a']);
  await upgrade(0);
  await register('b');
  await post(upgraded, '/v3/auth/role/add', { name: 'auditor' });
  await register('c');
  assert.deepEqual(await list(former), ['a', 'b', 'c']);
  await until(() =>
    assert.deepEqual(
      receiver.list().map(({ data }) => data.instance ?? data.subject),
      ['b', 'auditor', 'c'],
    ),
  );

  for (const at of [1, 2]) await upgrade(at);
  for (const url of [upgraded, former]) assert.deepEqual(await list(url), ['a', 'b', 'auditor', 'c']);
  assert.doesNotMatch(members.map((member) => member.log()).join(''), /cannot record events/);
});
