/** A stand-alone gateway whose member is frozen. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster, statusOf } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

test("a caller learns of a deploy while its gateway's member is frozen, without waiting for a ping", async (t) => {
  const cluster = await startMuster(3);
  const leader = await cluster.leader();
  const followers = cluster.members.filter((_, i) => i !== leader);
  const [port = 0] = await freePorts(1);
  const endpoints = followers.map(({ clientUrl }) => clientUrl);
  const gateway = makeGateway(port, endpoints, ['--keepalive-time=1h']);
  await gateway.start();
  const caller = connect({ endpoints: gateway.url });
  const owner = connect({ endpoints: cluster.endpoints[leader] as string });
  t.after(async () => {
    for (const { process } of followers) process?.kill('SIGCONT');
    await Promise.all([caller.close(), owner.close()]);
    await gateway.stop('SIGKILL');
    await cluster.close();
  });
  const start = async (id: string) => {
    const server = createServer((_, response) => response.end(id)).listen(0, '127.0.0.1');
    t.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await owner.services.register({ name: 'shop', id, url, ttl: '5m', shutdown: false });
    return server;
  };
  const call = async () => (await caller.fetch('http://shop.muster/', { method: 'POST' })).text();
  const old = await start('old');
  assert.equal(await call(), 'old');
  const [used, first] = await Promise.all([gateway.url, endpoints[0] as string].map((url) => statusOf(url)));
  followers[used?.header.member_id === first?.header.member_id ? 0 : 1]?.process?.kill('SIGSTOP');
  // The gateway's reads leave the member, so the caller's check of it succeeds at once.
  await until(() => caller.kv.get('any'));
  await start('new');
  old.close().closeAllConnections();
  await until(async () => (await call()) === 'new');
});
