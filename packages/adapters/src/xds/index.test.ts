import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { MemoryBudget, Refusals } from '@muster/admission';
import { Prng } from '@muster/base';
import { GrpcCode } from '@muster/contract';
import { encodeFramed, METHODS } from '@muster/etcd';
import { ConnectionLimiter } from '@muster/http-server';
import { Registry } from '@muster/registry';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { exchange, RawCall, unary } from '../../../etcd/test/grpc-harness.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';
import { ADS, REQUEST, RESPONSE, summaryOf } from '../../test/xds-messages.ts';
import { serveXds } from './index.ts';
import { ASSIGNMENT } from './resources.ts';

test('the port serves only state-of-the-world xDS and health, and says what else is wrong', async (t) => {
  const clock = new StoppedClock();
  const logged: string[] = [];
  const log = { debug() {}, info() {}, error() {}, warn: (_: unknown, text: string) => logged.push(text) };
  const context = { api: new StoreApi(clock), clock, prng: new Prng(1), log };
  const registry = new Registry(context);
  const xds = await serveXds(
    { urls: ['http://127.0.0.1:0'], user: undefined, grpc: {} },
    {
      ...context,
      registry,
      budget: new MemoryBudget(),
      refusals: new Refusals(clock, log),
      connectionLimiter: new ConnectionLimiter(10),
      limits: { headerBytes: 16_384, headersTimeoutMs: 60_000 },
      tls: undefined,
    },
  );
  const session = connect(`http://${xds.addresses[0]}`).on('error', () => {});
  t.after(async () => {
    session.destroy();
    await xds.close(0);
    registry.close();
  });
  const path = `${ADS}/StreamAggregatedResources`;
  const said = async (to: string, body: Uint8Array) => {
    const { status, text } = await exchange(session, to, body);
    return `${status} ${text}`;
  };
  const empty = encodeFramed(REQUEST, {});
  assert.match(
    await said(`${ADS}/DeltaAggregatedResources`, empty),
    /^12 .* use the state-of-the-world protocol/,
  );
  assert.equal(await said(METHODS.range.path, empty), '12 unknown service etcdserverpb.KV');
  assert.match(await said(path, Buffer.from([0, 0, 0, 0, 2, 0x1a, 9])), /^3 expected a DiscoveryRequest/);
  assert.match(
    await said(path, encodeFramed(REQUEST, { resourceNames: ['a'.repeat(300_000)] })),
    /^8 .*larger than max/,
  );
  assert.deepEqual((await unary(session, METHODS.healthCheck, { service: '' })).message?.status, 'serving');

  const call = new RawCall(session, path);
  for (let i = 0; i < 50; i++) call.send(REQUEST, { typeUrl: ASSIGNMENT, errorDetail: { message: 'no' } });
  call.send(REQUEST, { typeUrl: 'type.googleapis.com/envoy.config.route.v3.RouteConfiguration' });
  call.send(REQUEST, { typeUrl: ASSIGNMENT, resourceNames: ['orders'] });
  assert.equal(summaryOf(await call.next(RESPONSE)), 'orders=');
  assert.deepEqual(xds.stats, { streams: 1, nacks: 50 });
  assert.deepEqual(
    logged.map((text) => /rejected|not served/.exec(text)?.[0]),
    [...Array(5).fill('rejected'), 'not served'],
  );
  void xds.close(1000);
  assert.deepEqual([(await call.answer).status, xds.stats.streams], [GrpcCode.UNAVAILABLE, 0]);
});
