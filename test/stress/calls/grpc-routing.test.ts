/** Calls of grpc-js follow traffic rules and lanes, through the resolver and through the proxy. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import { registerResolver } from '@muster/grpc-resolver';
import { connect } from '@muster/sdk';
import { getTraffic, putLanes, putRules, send } from '@muster/sdk/admin';
import { awaitCallers, changeRulesUnderLoad, countAnswers, setRoutes } from '../../support/routing.ts';
import { until } from '../../support/until.ts';
import { setUpStage } from '../../system/proxy/stage.ts';

const stage = setUpStage();
const closers: (() => void)[] = [];
after(() => closers.map((close) => close()));

const [encode, decode] = [(text: string) => Buffer.from(text), (bytes: Buffer) => String(bytes)];
const IN_LANE = { baggage: 'muster-lane=alice' };

/** The instance answers with its lane or its version, and with the baggage that it got. `/Shop/hang` never answers. */
async function addInstance(name: string, fields: { version?: string; lane?: string }) {
  const server = new grpc.Server();
  const answer: grpc.handleUnaryCall<string, string> = ({ metadata }, done) =>
    done(null, [fields.lane ?? fields.version, ...metadata.get('baggage')].join(' '));
  for (const path of ['/Shop/find', '/Admin/find']) server.register(path, answer, encode, decode, 'unary');
  const logIn: grpc.handleUnaryCall<string, string> = (call, done) => {
    call.sendMetadata(grpc.Metadata.fromHttp2Headers({ session: 'secret' }));
    done(null, `${fields.version} ${call.metadata.get('session')}`);
  };
  server.register('/Shop/session', logIn, encode, decode, 'unary');
  server.register('/Shop/hang', () => {}, encode, decode, 'unary');
  const port = await promisify(server.bindAsync).call(
    server,
    '127.0.0.1:0',
    grpc.ServerCredentials.createInsecure(),
  );
  closers.push(() => server.forceShutdown());
  await stage.muster.services.register({
    name,
    url: `http://127.0.0.1:${port}`,
    ttl: '10m',
    shutdown: false,
    ...fields,
  });
  return server;
}

function openChannel(target: string, options: grpc.ChannelOptions = {}) {
  const client = new grpc.Client(target, grpc.credentials.createInsecure(), options);
  closers.push(() => client.close());
  return (headers = {}, path = '/Shop/find', onMetadata = (_: grpc.Metadata) => {}) =>
    new Promise<string>((resolve, reject) =>
      client
        .makeUnaryRequest(
          path,
          encode,
          decode,
          'x',
          grpc.Metadata.fromHttp2Headers(headers),
          (error, answer) => (error ? reject(error) : resolve(answer as string)),
        )
        .on('metadata', onMetadata),
    );
}

const WAYS = {
  resolver: (name: string) => openChannel(`muster:///${name}`),
  proxy: (name: string) =>
    openChannel(`127.0.0.1:${stage.proxy.port}`, {
      'grpc.enable_http_proxy': 0,
      'grpc.default_authority': `${name}.muster`,
    }),
};

describe('gRPC', () => {
  before(async () => {
    registerResolver(stage.muster);
    await send(stage.muster, putLanes({ allowed: true }));
  });

  for (const [way, open] of Object.entries(WAYS)) {
    test(`follows methods, metadata and lanes from the first call through the ${way}`, async () => {
      for (const version of ['1', '2', '3']) await addInstance(way, { version });
      await addInstance(way, { lane: 'alice' });
      await setRoutes(stage.muster, way, [
        { headers: { 'x-beta': '1' }, to: [{ version: '2' }] },
        { pathPrefix: '/Admin/', to: [{ version: '3' }] },
        { to: [{ version: '1' }] },
      ]);
      const ask = open(way);
      const calls = [
        () => ask(),
        () => ask({ 'x-beta': '1' }),
        () => ask({}, '/Admin/find'),
        () => ask(IN_LANE),
      ];
      const answers = await Promise.all(calls.map((call) => countAnswers(30, call)));
      assert.deepEqual(answers, [{ 1: 30 }, { 2: 30 }, { 3: 30 }, { 'alice muster-lane=alice': 30 }]);
      assert.equal(await ask({ tracestate: IN_LANE.baggage }), 'alice muster-lane=alice');
      assert.equal(await ask({ baggage: 'muster-lane=', tracestate: IN_LANE.baggage }), '1');
    });

    test(`keeps the calls with one key of the rules' affinity together through the ${way}`, async () => {
      const service = `keyed-${way}`;
      for (const version of ['1', '2']) await addInstance(service, { version });
      await send(stage.muster, putRules({ service }, { routes: [], affinity: { header: 'x-user' } }));
      const ask = open(service);
      await until(async () => Object.keys(await countAnswers(20, () => ask())).length === 2);
      assert.deepEqual(Object.values(await countAnswers(20, () => ask({ 'x-user': 'ann' }))), [20]);
    });

    test(`fails no call while the rules change through the ${way}`, async () => {
      for (const version of ['1', '2']) await addInstance(`changed-${way}`, { version });
      await changeRulesUnderLoad(stage.muster, `changed-${way}`, open(`changed-${way}`));
    });
  }

  test('keeps a session with its issuer through a promotion, until the issuer dies', async () => {
    const [service, affinity, path] = ['issued', { header: 'session' }, '/Shop/session'];
    const issuer = await addInstance(service, { version: '1' });
    for (const version of ['2', '3']) await addInstance(service, { version });
    const promote = async (version: string) => {
      await send(stage.muster, putRules({ service }, { routes: [{ to: [{ version }] }], affinity }));
      await awaitCallers(stage.muster, service);
    };
    await promote('1');
    const ask = WAYS.resolver(service);
    let session = '';
    await ask({}, path, (metadata) => (session = String(metadata.get('session'))));
    await promote('2');
    for (const call of [ask, WAYS.proxy(service)])
      assert.deepEqual(await countAnswers(20, () => call({ session }, path)), { '1 secret': 20 });
    issuer.forceShutdown();
    await until(() => ask({ session }, path));
    assert.deepEqual(await countAnswers(20, () => ask({ session }, path)), { '2 secret': 20 });
  });

  test('meets a share that the numbers of instances do not suggest', async (t) => {
    for (const version of ['1', '2', '2', '2']) await addInstance('shared', { version });
    await setRoutes(stage.muster, 'shared', [{ to: [{ weight: 95 }, { version: '2', weight: 5 }] }]);
    const ask = WAYS.resolver('shared');
    await until(async () => Object.keys(await countAnswers(20, () => ask())).length === 2);
    const { 2: count = 0 } = await countAnswers(2000, () => ask());
    t.diagnostic(`${count / 20} %`);
    assert.ok(Math.abs(count - 100) <= 50, `${count} of 2,000 calls`);
  });

  test('takes other instances if those of a lane or a route are down', async () => {
    await addInstance('down', { version: '1' });
    for (const fields of [{ version: '2' }, { lane: 'alice' }])
      (await addInstance('down', fields)).forceShutdown();
    await setRoutes(stage.muster, 'down', [{ to: [{ version: '2' }] }]);
    const ask = WAYS.resolver('down');
    assert.deepEqual(await Promise.all([ask(), ask(IN_LANE)]), ['1', '1 muster-lane=alice']);
  });

  test("stays in the program's lane, and out of lanes even if no other instance exists", async () => {
    await using muster = connect({ endpoints: stage.endpoint, lane: 'alice' });
    registerResolver(muster, { scheme: 'alice' });
    await addInstance('lonely', { lane: 'alice' });
    assert.equal(await openChannel('alice:///lonely')({ baggage: 'a=1' }), 'alice muster-lane=alice,a=1');
    await assert.rejects(WAYS.resolver('lonely')(), {
      code: grpc.status.UNAVAILABLE,
      details: /no instance of lonely/,
    });
  });

  test('counts a stream as traffic without waiting for its end', async () => {
    const server = await addInstance('feed', { version: '1' });
    const follow: grpc.handleServerStreamingCall<string, string> = (call) => {
      for (const message of ['a', 'b']) call.write(message);
    };
    server.register('/Shop/follow', follow, encode, decode, 'serverStream');
    await setRoutes(stage.muster, 'feed', [{ to: [{ version: '1' }] }]);

    const client = new grpc.Client('muster:///feed', grpc.credentials.createInsecure());
    const stream = client.makeServerStreamRequest('/Shop/follow', encode, decode, 'x');
    stream.on('error', () => {}).resume();
    closers.push(() => client.close());
    await WAYS.resolver('feed')();

    await until(async () => {
      const { body } = await send(stage.muster, getTraffic({ service: 'feed', by: 'version' }));
      assert.deepEqual(
        body.rows.map(({ calls, errors }) => ({ calls, errors })),
        [{ calls: 2, errors: 0 }],
      );
    });
  });

  test("keeps a channel's own timeout and outlier detection", async () => {
    for (const version of ['1', '2']) await addInstance('own', { version });
    await setRoutes(stage.muster, 'own', [{ pathPrefix: '/Admin/', to: [{ version: '2' }] }]);
    const config = {
      loadBalancingConfig: [{ outlier_detection: { child_policy: [{ round_robin: {} }] } }],
      methodConfig: [{ name: [{ service: 'Shop', method: 'hang' }], timeout: '0.1s' }],
    };
    const ask = openChannel('muster:///own', { 'grpc.service_config': JSON.stringify(config) });
    assert.deepEqual(await countAnswers(30, () => ask({}, '/Admin/find')), { 2: 30 });
    await assert.rejects(ask({}, '/Shop/hang'), { code: grpc.status.DEADLINE_EXCEEDED });
  });
});
