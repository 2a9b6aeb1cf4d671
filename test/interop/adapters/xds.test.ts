/** grpc-go, grpcio, grpc-java and grpc-js find services as docs/guide/xds.md says. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { connect } from '@muster/sdk';
import { ASSIGNMENT } from '../../../packages/adapters/src/xds/resources.ts';
import { ADS, REQUEST, RESPONSE, summaryOf } from '../../../packages/adapters/test/xds-messages.ts';
import { RawCall } from '../../../packages/etcd/test/grpc-harness.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { startEtcd } from '../../support/etcd.ts';
import { post } from '../../support/etcd-json.ts';
import { makeGateway } from '../../support/gateway.ts';
import { goProgram } from '../../support/go.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { callRest } from '../../support/reports.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUser, enableAuth } from '../../support/users.ts';
import { addVersions, followRules } from './rules.ts';
import { World } from './world.ts';
import { type Caller, ORDERS, serveGrpc, skip, startCallers } from './xds-callers.ts';

const GUIDE = readFileSync(new URL('../../../docs/guide/xds.md', import.meta.url), 'utf8');
const STREAM = `${ADS}/StreamAggregatedResources`;
const QUIET = { info() {}, warn() {} };
const etcd = goProgram('etcd-3.7.5');

const urlOf = (port: number | undefined) => `http://127.0.0.1:${port}`;
const flags = (port: number | undefined) => [`--listen-xds-urls=${urlOf(port)}`];
const startWorld = () => World.start({ flags, serve: serveGrpc });
const metricOf = async (url: string, name: string) =>
  Number(new RegExp(`^${name} (.*)`, 'm').exec(await (await fetch(`${url}/metrics`)).text())?.[1]);

const untilAllSee = (callers: readonly Caller[], ids: readonly string[], target = ORDERS) =>
  Promise.all(
    callers.map(({ name, sees }) => until(async () => assert.deepEqual(await sees(target), ids, name))),
  );

/** Starts a server, and registers it with plain HTTP. */
async function register(url: string, path: string, token = '') {
  const served = await serveGrpc(path.split(/[/?]/)[2] as string, '127.0.0.1');
  const response = await fetch(`${url}/v1/services/${path}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json', ...(token && { authorization: `Bearer ${token}` }) },
    body: JSON.stringify({ url: urlOf(served.port), ttl: '10m' }),
  });
  assert.ok(response.ok, await response.text());
  return { [Symbol.dispose]: served.kill };
}

/** Turns authentication on, with the user ann, who may read `orders`. Resolves with a token for each user. */
async function enableUsers(url: string) {
  await addUser(url, 'ann', 'ann', { '/muster/default/services/orders/': 'READ' });
  await addUser(url, 'powerless', 'powerless');
  await enableAuth(url, 'root');
  return async (name: string): Promise<string> =>
    ((await post(url, '/v3/auth/authenticate', { name, password: name })) as { token: string }).token;
}

// The tests wait for clients most of the time.
describe('xDS', { concurrency: 3 }, () => {
  stressTest('callers fail over to another cluster, and return', { skip }, async (t) => {
    await using world = await World.start({ flags, serve: serveGrpc, register: { ttl: '10m' } });
    const named = 'xds:///orders.eu.cluster.muster';
    await using callers = await startCallers(urlOf(world.port), { targets: [ORDERS, named] });
    await world.failOver(callers).catch((error) => {
      for (const { name, failures } of callers) t.diagnostic(`${name} last failed with ${failures.at(-1)}`);
      throw error;
    });
    await untilAllSee(callers, ['edge'], named);
    assert.equal(await metricOf(world.member.clientUrl, 'muster_xds_nacks_total'), 0);
  });

  stressTest('callers keep the calls of one key together, and share the others', { skip }, async (t) => {
    await using world = await World.start({ flags, serve: serveGrpc, register: { ttl: '10m' } });
    for (const version of ['1', '2']) await world.add(version, { version });
    const keyed = `${ORDERS}#x-user`;
    await using callers = await startCallers(urlOf(world.port), { targets: [ORDERS, keyed] });
    const putRules = (rules: object) =>
      callRest(`${world.member.clientUrl}/v1/services/orders/rules`, undefined, 'PUT', rules);
    await untilAllSee(callers, ['1', '2'], keyed);
    await putRules({ routes: [{ to: [{ weight: 3 }, { version: '2' }] }], affinity: { header: 'X-User' } });
    const observers = `${world.member.clientUrl}/v1/services/orders/observers?wait=5s`;
    await until(async () => (await callRest<{ allSeen: boolean }>(observers)).allSeen);
    const check = async (caller: Caller) => {
      const reached = caller.name === 'grpc-js' ? 2 : 1;
      await until(async () => assert.equal(new Set(await caller.next(60, keyed)).size, reached, caller.name));
      // 250 are expected. The product of a locality's and an endpoint's weight would give 100.
      const count = (await caller.burst(1000)).filter((id) => id === '2').length;
      t.diagnostic(`${caller.name}: ${count} of 1,000`);
      assert.ok(count > 150 && count < 360);
    };
    await Promise.all(callers.map(check));
    await putRules({ routes: [] });
    await untilAllSee(callers, ['1', '2'], keyed);
    for (const { name, failures } of callers) assert.deepEqual(failures, [], name);
    assert.equal(await metricOf(world.member.clientUrl, 'muster_xds_nacks_total'), 0);
  });

  stressTest('callers use local instances if a rule leads to a dead cluster', { skip }, async () => {
    await using world = await World.start({ flags, serve: serveGrpc, register: { ttl: '10m' } });
    await using callers = await startCallers(urlOf(world.port));
    await world.outlastCluster(callers);
    assert.equal(await metricOf(world.member.clientUrl, 'muster_xds_nacks_total'), 0);
  });

  test('callers follow a service, share their calls by weight, and lose none in a rolling restart', {
    skip,
  }, async () => {
    await using world = await startWorld();
    await using callers = await startCallers(urlOf(world.port));
    await world.untilSeen(callers, []);
    await world.follow(callers);

    const [light, heavy] = [
      await world.add('light', { weight: 0.5 }),
      await world.add('heavy', { weight: 3.5 }),
    ];
    await world.add('named', { url: 'http://orders.example:80' });
    await world.add('twin', { url: `http://${light.host}:${light.port}`, weight: 0.5 });
    await world.add('idle', { weight: 0 });
    await world.untilSeen(callers, [light, heavy]);
    for (const answers of await Promise.all(callers.map((caller) => caller.next(200)))) {
      // 25 are expected, and 100 without weights. Chance leaves these bounds less than once in a million runs.
      const count = answers.filter((id) => id === 'light').length;
      assert.ok(count >= 5 && count <= 55, `${count} of 200`);
      assert.deepEqual([...new Set(answers)].sort(), ['heavy', 'light']);
    }
    assert.match(world.member.log(), /leaves out instances.*named|named.*leaves out instances/);
    for (const id of ['light', 'heavy', 'twin'])
      await fetch(`${world.member.clientUrl}/v1/services/orders/instances/${id}`, {
        method: 'PATCH',
        headers: { 'content-type': 'application/json' },
        body: '{"status":"maintenance"}',
      });
    await world.untilSeen(callers, []);

    // grpc-java acknowledges a moment before it applies, and these servers stop without the GOAWAY that covers that moment.
    const prompt = callers.filter(({ name }) => name !== 'grpc-java');
    const calls = prompt.map((caller) => async () => {
      const [answer = ''] = await caller.next(1);
      if (answer.startsWith('!')) throw new Error(`${caller.name}: ${answer}`);
      return answer;
    });
    await world.rollingRestart(calls);
    const metrics = ['muster_xds_nacks_total', 'muster_xds_streams'].map((name) =>
      metricOf(world.member.clientUrl, name),
    );
    assert.deepEqual(await Promise.all(metrics), [0, 4]);
  });

  stressTest('callers follow traffic rules, and lose no call while they change', { skip }, async (t) => {
    await using world = await startWorld();
    const instances = await addVersions(world);
    const beta = `${ORDERS}#x-beta`;
    // On a busy machine, calls that wait for each other would take many minutes.
    const targets = [...Array(8).fill(ORDERS), beta];
    await using callers = await startCallers(urlOf(world.ports[1]), { targets });
    await Promise.all(callers.flatMap((caller) => [caller.next(1), caller.next(1, beta)]));
    const routed = callers.map((caller) => ({
      name: caller.name,
      call: (count: number) => caller.burst(count),
      callBeta: (count: number) => caller.next(count, beta),
    }));
    await followRules(t, world, instances, routed);
    assert.deepEqual(
      callers.flatMap(({ name, failures }) => failures.map((one) => `${name}: ${one}`)),
      [],
    );
    assert.equal(await metricOf(world.cluster.members[1]?.clientUrl as string, 'muster_xds_nacks_total'), 0);
  });

  stressTest('a drain waits for the ACK of a client on any member', { skip }, async () => {
    await using world = await startWorld();
    const [a, b, c] = [await world.add('a'), await world.add('b'), await world.add('c')];
    await using callers = await startCallers(urlOf(world.ports[1]), { libraries: ['grpc-go', 'grpcio'] });
    await world.untilSeen(callers, [a, b, c]);
    const drain = { waitForObservers: true, timeout: '10m' } as const;
    // A drain waits only briefly for its own write, which is slow while the callers of other tests start.
    await a.registration.update({ status: 'draining' });
    const report = await a.registration.drain(drain);
    assert.deepEqual([report.allSeen, report.seen], [true, 2], JSON.stringify(report));
    assert.match(report.observers[0]?.client ?? '', /shop/);

    for (const [{ registration }, port] of [
      [b, world.ports[0]],
      [c, world.ports[2]],
    ] as const) {
      const session = connectHttp2(urlOf(port)).on('error', () => {});
      const call = new RawCall(session, STREAM);
      const request = { typeUrl: ASSIGNMENT, resourceNames: ['orders'] };
      call.send(REQUEST, { ...request, node: { id: 'slow' } });
      call.send(REQUEST, { ...request, responseNonce: (await call.next(RESPONSE)).nonce });
      await registration.update({ status: 'draining' });
      let isDrained = false;
      const drained = registration.drain(drain).finally(() => (isDrained = true));
      const { nonce } = await call.next(RESPONSE);
      const response = await fetch(`${world.member.clientUrl}/v1/services/orders/observers?wait=1s`);
      const { observers } = (await response.json()) as typeof report;
      assert.deepEqual([observers[0]?.client, observers[0]?.seen, isDrained], ['slow', false, false]);
      call.send(REQUEST, { ...request, responseNonce: nonce });
      assert.deepEqual([(await drained).allSeen, (await drained).seen], [true, 3]);
      call.send(REQUEST, { typeUrl: ASSIGNMENT });
      call.stream.end();
      await call.answer;
      session.destroy();
    }
  });

  stressTest(
    'when its member dies a caller keeps its instances, and moves if it has a load balancer',
    {
      skip: skip || skipWithout('haproxy'),
    },
    async (t) => {
      await using world = await startWorld();
      const { members } = world.cluster;
      const [port] = await freePorts(1);
      const config = (/^```haproxy\n([^`]*)/m.exec(GUIDE)?.[1] ?? '')
        .replace('bind :8502', `bind 127.0.0.1:${port}`)
        // The first choice is the last member, since the instances need the first.
        .replace('mode tcp', 'mode tcp\n  balance first')
        .replaceAll(/10\.0\.0\.1(\d):8502 port 2379/g, (_, n) => {
          const check = new URL(members[3 - n]?.clientUrl as string).port;
          return `127.0.0.1:${world.ports[3 - n]} port ${check}`;
        });
      const file = join(temporaryDirectory('haproxy'), 'haproxy.cfg');
      writeFileSync(file, config);
      const haproxy = new Child(debianProgram('haproxy') as string, ['-db', '-f', file]);
      t.after(() => haproxy.stop('SIGKILL'));
      const a = await world.add('a');
      await using direct = await startCallers(urlOf(world.ports[2]));
      await using balanced = await startCallers(urlOf(port));
      const all = [...direct, ...balanced];
      await world.untilSeen(all, [a]);
      const doomed = members[2] as MusterMember;
      assert.equal(await metricOf(doomed.clientUrl, 'muster_xds_streams'), 8);
      for (const { failures } of all) failures.length = 0;
      await doomed.stop('SIGKILL');
      const b = await world.add('b');
      await world.untilSeen(balanced, [a, b]);
      await world.untilSeen(direct, [a]);
      await doomed.start();
      await world.untilSeen(all, [a, b]);
      assert.deepEqual(
        all.flatMap(({ failures }) => failures),
        [],
      );
    },
  );

  stressTest(
    'each form of a target works beside names that are invalid or forbidden',
    { skip },
    async (t) => {
      const [port] = await freePorts(1);
      const cluster = await startMuster(1, { flags: [...flags(port), '--xds-user=ann', '--bcrypt-cost=4'] });
      t.after(() => cluster.close());
      const member = cluster.members[0] as MusterMember;
      const url = member.clientUrl;
      using _a = await register(url, 'orders/instances/a');
      using _s = await register(url, 'orders/instances/s?ns=staging');
      const own = [ORDERS, 'xds:///orders.muster:50051'];
      const staging = 'xds:///orders.staging._ns.muster';
      await using callers = await startCallers(urlOf(port), { targets: ['xds:///a/b/c', staging, ...own] });
      await Promise.all([
        ...own.map((target) => untilAllSee(callers, ['a'], target)),
        untilAllSee(callers, ['s'], staging),
        untilAllSee(callers, [], 'xds:///a/b/c'),
      ]);
      const tokenOf = await enableUsers(url);
      await until(() => /cannot read orders\.staging.*--xds-user/.test(member.log()));
      using _b = await register(url, 'orders/instances/b', await tokenOf('root'));
      await untilAllSee(callers, ['a', 'b']);
      await untilAllSee(callers, ['s'], staging);
      await using late = await startCallers(urlOf(port), { targets: [staging, ORDERS] });
      await untilAllSee(late, ['a', 'b']);
      assert.deepEqual(
        late.flatMap(({ failures }) => failures),
        [],
      );
      await untilAllSee(late, [], staging);
      // Those that come back must keep the endpoints of the name that has been forbidden meanwhile.
      await late[Symbol.asyncDispose]();
      await member.stop();
      await member.start();
      using _c = await register(url, 'orders/instances/c', await tokenOf('root'));
      await untilAllSee(callers, ['a', 'b', 'c']);
      await untilAllSee(callers, ['s'], staging);
    },
  );

  test('who may read over xDS', async (t) => {
    const [port] = await freePorts(1);
    const cluster = await startMuster(1, { flags: [...flags(port), '--bcrypt-cost=4'] });
    const session = connectHttp2(urlOf(port)).on('error', () => {});
    t.after(() => cluster.close().then(() => session.destroy()));
    const tokenOf = await enableUsers(cluster.endpoints[0] as string);
    const ask = async (headers: Record<string, string>) => {
      const call = new RawCall(session, STREAM, headers);
      call.send(REQUEST, { typeUrl: ASSIGNMENT, resourceNames: ['orders'] });
      return call.next(RESPONSE).then(summaryOf, async () => `status ${(await call.answer).status}`);
    };
    const token = await tokenOf('ann');
    const table = [
      [{}, 'status 16'],
      [{ token: 'forged' }, 'status 16'],
      [{ token: await tokenOf('powerless') }, 'orders!7'],
      [{ token, origin: 'https://foreign.example' }, 'status 7'],
      [{ token }, 'orders='],
      [{ authorization: `Bearer ${token}` }, 'orders='],
    ] as const;
    assert.deepEqual(
      await Promise.all(table.map(([headers]) => ask(headers))),
      table.map(([, said]) => said),
    );
  });

  test('a gateway in front of etcd serves xDS with TLS, and waits for its own clients', {
    skip: skip || etcd === undefined,
  }, async (t) => {
    const store = await startEtcd(etcd as string, ['--bcrypt-cost=4']);
    t.after(() => store.stop());
    await enableUsers(store.url);
    const [http, port] = await freePorts(2);
    const authority = new CertificateAuthority();
    const [server, client] = [authority.issue({ name: 'gateway' }), authority.issue({ name: 'shop' })];
    const gateway = makeGateway(
      http as number,
      [store.url],
      [
        `--listen-xds-urls=https://127.0.0.1:${port}`,
        '--xds-user=ann:ann',
        '--token-user=root:root',
        ...[`--cert-file=${server.cert}`, `--key-file=${server.key}`, `--trusted-ca-file=${authority.cert}`],
      ],
    );
    t.after(() => gateway.stop('SIGKILL'));
    await gateway.start();
    const muster = connect({
      endpoints: gateway.url,
      auth: { name: 'root', password: 'root' },
      logger: QUIET,
    });
    t.after(() => muster.close());
    const add = async (id: string) => {
      const { port, kill, stop } = await serveGrpc(id, '127.0.0.1');
      t.after(kill);
      return {
        stop,
        registration: await muster.services.register({
          name: 'orders',
          id,
          url: urlOf(port),
          shutdown: false,
        }),
      };
    };
    const [{ registration, stop }] = [await add('a'), await add('b')];
    // @grpc/grpc-js-xds 1.14.1 knows no credentials of the type `tls` (src/xds-bootstrap.ts).
    await using callers = await startCallers(`https://127.0.0.1:${port}`, {
      libraries: ['grpc-go', 'grpcio'],
      env: { MUSTER_CACERT: authority.cert, MUSTER_CERT: client.cert, MUSTER_KEY: client.key },
    });
    await untilAllSee(callers, ['a', 'b']);
    const { seen, waiting, allSeen } = await registration.drain({
      waitForObservers: true,
      timeout: '10m',
      stop,
    });
    assert.deepEqual({ seen, waiting, allSeen }, { seen: 2, waiting: 0, allSeen: true });
    await untilAllSee(callers, ['b']);
    await store.stop();
    await until(async () => (await metricOf(gateway.url, 'muster_gateway_cluster_reachable')) === 0);
    await untilAllSee(callers, ['b']);
    assert.deepEqual(
      callers.flatMap(({ failures }) => failures),
      [],
    );
  });
});
