/** Members and the stand-alone gateways before them ask each other about their callers. */
import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { test } from 'node:test';
import type { ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { ASSIGNMENT } from '../../../packages/adapters/src/xds/resources.ts';
import { ADS, REQUEST, RESPONSE } from '../../../packages/adapters/test/xds-messages.ts';
import { RawCall } from '../../../packages/etcd/test/grpc-harness.ts';
import { makeGateway } from '../../support/gateway.ts';
import { startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest, countTraffic } from '../../support/reports.ts';
import { slowCaller } from '../../support/slow-caller.ts';
import { until } from '../../support/until.ts';

/** Like `slowCaller`, but over xDS. */
async function openXdsCaller(url: string, service: string, id: string) {
  const session = connectHttp2(url).on('error', () => {});
  const call = new RawCall(session, `${ADS}/StreamAggregatedResources`);
  const request = { typeUrl: ASSIGNMENT, resourceNames: [service] };
  const acknowledge = async () =>
    call.send(REQUEST, { ...request, responseNonce: (await call.next(RESPONSE)).nonce });
  call.send(REQUEST, { ...request, node: { id } });
  await acknowledge();
  return { acknowledge, close: () => session.destroy() };
}

test('a drain at a member or a gateway waits for the callers at all of them', async (t) => {
  const cluster = await startMuster(3);
  t.after(() => cluster.close());
  const [xdsPort, ...ports] = await freePorts(3);
  const xds = `http://127.0.0.1:${xdsPort}`;
  const gateways = ports.map((port, at) =>
    makeGateway(port, cluster.endpoints, at === 0 ? [] : [`--listen-xds-urls=${xds}`]),
  );
  t.after(() => Promise.all(gateways.map((gateway) => gateway.stop('SIGKILL'))));
  await Promise.all(gateways.map((gateway) => gateway.start()));
  const [member, otherMember, gateway, otherGateway] = [
    ...cluster.endpoints.slice(1),
    ...gateways.map(({ url }) => url),
  ] as [string, string, string, string];

  for (const [service, server] of Object.entries({ orders: member, stock: gateway })) {
    await using owner = connect({ endpoints: server });
    const registration = await owner.services.register({
      name: service,
      url: 'http://10.0.0.1:80',
      ttl: '10m',
      shutdown: false,
    });
    const callers = {
      'at-gateway': await slowCaller(otherGateway, service, 'at-gateway'),
      'at-member': await slowCaller(otherMember, service, 'at-member'),
      xds: await openXdsCaller(xds, service, 'xds'),
    };
    t.after(() => Object.values(callers).map((caller) => caller.close()));
    const awaitObservers = (waiting: readonly string[]) =>
      until(async () => {
        const { observers, allSeen } = await callRest<ObserverList>(
          `${server}/v1/services/${service}/observers`,
        );
        const behind = observers.filter(({ seen }) => !seen).map(({ client }) => client);
        assert.deepEqual([observers.length, behind.sort(), allSeen], [3, waiting, waiting.length === 0]);
      });
    await awaitObservers([]);
    await registration.update({ status: 'draining' });
    const drained = registration.drain({ waitForObservers: true, timeout: '10m' });
    const waiting = Object.keys(callers);
    for (const caller of Object.values(callers)) {
      await awaitObservers(waiting);
      assert.equal(registration.state, 'draining');
      await caller.acknowledge();
      waiting.shift();
    }
    assert.partialDeepStrictEqual(await drained, { allSeen: true, seen: 3 });
  }

  for (const endpoints of [otherMember, otherGateway]) {
    await using caller = connect({ endpoints, clientName: 'shop' });
    await assert.rejects(caller.fetch('http://payments.muster/'));
  }
  for (const server of [member, gateway])
    await until(async () =>
      assert.deepEqual(await countTraffic(server, 'payments', 'caller'), { shop: [2, 2] }),
    );
});
