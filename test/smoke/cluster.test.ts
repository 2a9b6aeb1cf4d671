/** The three promises on one real cluster of three members, through REST, a WebSocket and the SDK. */
import assert from 'node:assert/strict';
import { on, once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, describe, test } from 'node:test';
import { WATCH_PROTOCOL } from '@muster/contract';
import { connect } from '@muster/sdk';
import { WebSocket } from 'ws';
import { type MusterCluster, type MusterMember, startMuster } from '../support/muster.ts';
import { until } from '../support/until.ts';

describe('a cluster of three members', () => {
  let cluster: MusterCluster;
  before(async () => {
    cluster = await startMuster(3);
  });
  after(() => cluster?.close());

  async function roles() {
    const at = await cluster.leader();
    return {
      leader: cluster.members[at] as MusterMember,
      follower: cluster.members[(at + 1) % 3] as MusterMember,
    };
  }

  async function create({ clientUrl }: MusterMember, key: string): Promise<void> {
    const response = await fetch(`${clientUrl}/v1/kv/${key}`, { method: 'PUT', body: `value of ${key}` });
    assert.equal(response.status, 201, await response.text());
  }

  test('a call by name reaches a live instance while instances and the leader fail', async (t) => {
    await using muster = connect({ endpoints: cluster.endpoints });
    const start = async (id: string) => {
      const server = createServer((_, response) => response.end(id)).listen(0, '127.0.0.1');
      t.after(() => server.close());
      await muster.services.register({ name: 'orders', id, server, shutdown: false });
      return server;
    };
    const call = async () => (await muster.fetch('http://orders.muster/')).text();
    const first = await start('first');
    assert.equal(await call(), 'first');

    const { leader } = await roles();
    await leader.stop('SIGKILL');
    assert.equal(await call(), 'first');
    await start('second');
    await until(async () => (await call()) === 'second');
    first.close().closeAllConnections();
    for (let i = 0; i < 10; i++) assert.equal(await call(), 'second');
    await leader.start();
  });

  test('a watch on a WebSocket skips nothing when the leader is killed', async (t) => {
    const { leader, follower } = await roles();
    const socket = new WebSocket(`${follower.clientUrl}/v1/watch`, WATCH_PROTOCOL);
    t.after(() => socket.terminate());
    const messages = on(socket, 'message', { close: ['close'] });
    const next = async (type: string): Promise<{ events: { entry: { key: string } }[] }> => {
      for (;;) {
        const { done, value } = await messages.next();
        assert.ok(!done, 'the socket was closed');
        const frame = JSON.parse(String(value[0]));
        if (frame.t === type) return frame;
      }
    };
    await once(socket, 'open');
    socket.send(JSON.stringify({ t: 'hello', v: 1 }));
    socket.send(JSON.stringify({ t: 'sub', id: 'one', sel: { kv: { prefix: 'watched/' } } }));
    await next('subd');

    await create(leader, 'watched/before');
    await leader.stop('SIGKILL');
    await create(follower, 'watched/during');
    await leader.start();
    await create(leader, 'watched/after');
    const keys: string[] = [];
    while (!keys.includes('watched/after'))
      keys.push(...(await next('ev')).events.map(({ entry }) => entry.key));
    assert.deepEqual(keys, ['watched/before', 'watched/during', 'watched/after']);
  });

  test('a write that REST has acknowledged survives the death of all members', async () => {
    await create((await roles()).follower, 'kept');
    await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')));
    await Promise.all(cluster.members.map((member) => member.start()));
    for (const url of cluster.endpoints)
      assert.equal(await (await fetch(`${url}/v1/kv/kept`)).text(), 'value of kept');
  });
});
