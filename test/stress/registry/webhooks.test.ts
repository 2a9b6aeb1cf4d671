/** `--event-webhook` through kills of members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EventList } from '@muster/contract';
import { post } from '../../support/etcd-json.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { callRest } from '../../support/reports.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { startReceiver } from '../../support/webhook-receiver.ts';

const KILLS = IS_STRESS ? 10 : 1;

/** Only the elected sender counts requests. */
async function countSent({ clientUrl }: MusterMember): Promise<number> {
  const page = await (await fetch(`${clientUrl}/metrics?ns=`)).text();
  return Number(/^muster_event_webhook_requests_total\{result="accepted"\} (\d+)/m.exec(page)?.[1]);
}

test('a receiver that checks signatures gets every event in order, while senders and leaders are killed', async (t) => {
  using receiver = await startReceiver();
  using dead = await startReceiver();
  dead.isDown = true;
  const flags = [...dead.flags, ...receiver.flags, '--event-webhook-types=all'];
  const cluster = await startMuster(3, { flags });
  t.after(() => cluster.close());

  const acknowledged: string[] = [];
  let count = 0;
  /** Makes an event that is derived from a key, and one that is a note. A write that fails is not repeated. */
  const write = async ({ clientUrl }: MusterMember) => {
    const id = `i${count++}`;
    await callRest(`${clientUrl}/v1/services/orders/instances/${id}`, undefined, 'PUT', {
      url: 'http://10.0.0.1',
      ttl: '1h',
    });
    acknowledged.push(`registered ${id}`);
    await post(clientUrl, '/v3/auth/role/add', { name: id });
    acknowledged.push(`access ${id}`);
  };
  const listReceived = () =>
    receiver.list().map(({ data }) => `${data.type} ${data.instance ?? data.subject}`);
  const awaitAll = () =>
    until(() =>
      assert.deepEqual(
        acknowledged.filter((name) => !listReceived().includes(name)),
        [],
      ),
    );

  for (let kill = 0; kill < KILLS; kill++) {
    const before = await Promise.all(cluster.members.map(countSent));
    await until(() => write(cluster.members[0] as MusterMember));
    await awaitAll();
    const sender = await until(async () => {
      const after = await Promise.all(cluster.members.map(countSent));
      return cluster.members.find((_, at) => after[at] !== before[at]) ?? false;
    });

    // The victim has a backlog, and has just acknowledged a write.
    const victim = kill % 2 === 0 ? sender : (cluster.members[await cluster.leader()] as MusterMember);
    receiver.isDown = kill % 3 === 0;
    for (const member of [...cluster.members, victim]) await until(() => write(member));
    await victim.stop('SIGKILL');
    receiver.isDown = false;
    await until(() => write(cluster.members.find((member) => member !== victim) as MusterMember));
    await victim.start();
  }

  await awaitAll();
  const { events } = await callRest<EventList>(`${cluster.endpoints[0]}/v1/events?limit=1000`);
  const received = () => receiver.list().map(({ data: { ns: _, ...event } }) => event);
  await until(() => assert.deepEqual(received(), events.toReversed()));
  t.diagnostic(`${events.length} events in ${receiver.requests} requests, through ${KILLS} kills`);

  const logs = cluster.members.map((member) => member.log()).join('');
  assert.match(logs, /the webhook at http:\/\/127.0.0.1:\d+ takes no events/);
  assert.doesNotMatch(logs, /private-path/);
});
