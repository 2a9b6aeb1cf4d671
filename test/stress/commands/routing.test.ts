/** musterctl's commands for services, rules, rollouts and lanes. */
import assert from 'node:assert/strict';
import { createServer, request as requestHttp } from 'node:http';
import { after, before, type TestContext, test } from 'node:test';
import type { ObserverList } from '@muster/contract';
import { connect } from '@muster/sdk';
import { musterctlRoutingSuite, runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { awaitOutput, listen } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERCTL, SERVER } from '../../support/programs.ts';
import { callRest } from '../../support/reports.ts';
import { slowCaller } from '../../support/slow-caller.ts';
import { until } from '../../support/until.ts';

let cluster: MusterCluster;
before(async () => {
  cluster = await startMuster(1);
});
after(() => cluster?.close());

const getEndpoint = () => cluster.endpoints[0] as string;
const ctl = (line: string, input?: object) => runMusterctl(getEndpoint(), line, input);

function start(t: TestContext, line: string): Child {
  const child = new Child(MUSTERCTL, [
    `--endpoints=${getEndpoint()}`,
    '--command-timeout=30s',
    ...line.split(' '),
  ]);
  t.after(() => child.stop('SIGKILL'));
  return child;
}

musterctlRoutingSuite(getEndpoint);

test('service drain waits for a caller, names it, and fails if the caller is too late', async (t) => {
  await ctl('service register stock --id a --url http://10.0.0.1:80 --permanent');
  const caller = await slowCaller(getEndpoint(), 'stock', 'shop');
  t.after(() => caller.close());
  await until(
    async () => (await callRest<ObserverList>(`${getEndpoint()}/v1/services/stock/observers`)).seen === 1,
  );
  await assert.rejects(ctl('service drain stock a --timeout 100ms'), {
    code: 1,
    stderr: /the drain holds, but after 0.1 s these callers have not seen it: shop at 127.0.0.1/,
  });
  const drain = start(t, 'service drain stock a --timeout 1h');
  await awaitOutput(drain, /Waiting for shop at 127.0.0.1/);
  await caller.acknowledge();
  await awaitOutput(drain, /Callers that have seen the drain: 1/);
  assert.equal(await drain.exited, 'exit code 0');
});

test('service drain fails if the registry never says who has seen the drain', async (t) => {
  await ctl('service register stock --id b --url http://10.0.0.2:80 --permanent');
  let polls = 0;
  const relay = createServer((request, response) => {
    if (request.url?.includes('/observers')) {
      polls++;
      return void response.writeHead(502).end();
    }
    const { method, headers } = request;
    const onward = requestHttp(`${getEndpoint()}${request.url}`, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode as number, answer.headers)),
    );
    request.pipe(onward);
  });
  const { port, kill } = await listen(relay);
  t.after(kill);
  await assert.rejects(runMusterctl(`http://127.0.0.1:${port}`, 'service drain stock b --timeout 1s'), {
    code: 1,
    stderr: /the drain holds, but the registry has not said who has seen it/,
  });
  assert.ok(polls > 0);
});

test('service drain fails while the callers of a member may be moving, but not because it stays down', async (t) => {
  const three = await startMuster(3);
  t.after(() => three.close());
  const run = (line: string) => runMusterctl(three.endpoints[0] as string, line);
  await run('service register stock --id a --url http://10.0.0.1:80 --permanent');

  await three.members[2]?.stop();
  await assert.rejects(run('service drain stock a --timeout 1s'), {
    code: 1,
    stderr: /the drain holds, but .*member m3, which did not report.*--timeout/,
  });
  await run('service drain stock a');

  await three.members[2]?.start();
  await assert.rejects(run('service drain stock a --timeout 1s'), {
    code: 1,
    stderr: /the drain holds, but .*callers that may still be reconnecting/,
  });
});

test('del and txn delete the whole registry only with --all', async (t) => {
  const own = await startMuster(1);
  t.after(() => own.close());
  const run = (line: string, input?: string) => runMusterctl(own.endpoints[0] as string, line, input);
  const register = () => run('service register stock --id a --url http://10.0.0.1:80 --permanent');
  await run('put /plain 1');
  await run('del --prefix /');

  await register();
  const refusal = { code: 128, stderr: /this would delete the whole registry: .*--all/ };
  for (const range of ['--prefix /', '--prefix /muster/', '--from-key /', '/a /z'])
    await assert.rejects(run(`del ${range}`), refusal);
  await assert.rejects(run('txn', '\nput a 1\n\ndel --prefix ""\n\n'), refusal);
  await run('del --prefix /muster/other/');
  await run('service pick stock');

  await run('del --prefix / --all');
  await assert.rejects(run('service pick stock'));
  await register();
  await run('txn', '\ndel --prefix / --all\n\n\n');
  await assert.rejects(run('service pick stock'));
});

test('at a port that serves only gRPC, the commands for services name the flag of the other port', async (t) => {
  const [port] = await freePorts(1);
  const member = new Child(process.execPath, [
    SERVER,
    `--data-dir=${temporaryDirectory('grpc-only')}`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--advertise-client-urls=http://127.0.0.1:${port}`,
    ...(await freePorts(2)).map(
      (other, i) => `--listen-${i ? 'peer' : 'client-http'}-urls=http://127.0.0.1:${other}`,
    ),
  ]);
  t.after(() => member.stop('SIGKILL'));
  await member.ready(() => runMusterctl(`http://127.0.0.1:${port}`, 'get a'));
  await assert.rejects(runMusterctl(`http://127.0.0.1:${port}`, 'service list --command-timeout=1s'), {
    stderr: /--listen-client-http-urls/,
  });
});

test('the commands for services take the flags for TLS, and a Unix socket', async (t) => {
  const [directory, authority] = [temporaryDirectory('ctl'), new CertificateAuthority()];
  const { cert, key } = authority.issue({ name: '127.0.0.1' });
  const [clientPort, peerPort] = await freePorts(2);
  const [secure, socket] = [`https://127.0.0.1:${clientPort}`, `unix://${directory}/s`];
  const member = new Child(process.execPath, [
    SERVER,
    `--data-dir=${directory}/data`,
    `--listen-client-urls=${secure},${socket}`,
    `--advertise-client-urls=${secure}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--cert-file=${cert}`,
    `--key-file=${key}`,
  ]);
  t.after(() => member.stop('SIGKILL'));
  await awaitOutput(member, /ready to serve client requests/);
  await runMusterctl(socket, 'service register cron --url http://10.0.0.1:80 --permanent');
  assert.match(await runMusterctl(socket, 'service list'), /^cron, 1, 1/m);
  for (const flag of [`--cacert=${authority.cert}`, '--insecure-skip-tls-verify'])
    assert.match(await runMusterctl(`127.0.0.1:${clientPort}`, `service list ${flag}`), /^cron, 1, 1/m);
  await assert.rejects(runMusterctl(secure, 'service list --user=ann:pw --command-timeout=1s'), {
    stderr: /has a certificate that is not trusted/,
  });
});

test('lane list shows the instances of all lanes', async () => {
  await ctl('lane allow --namespace dev');
  await ctl('service register pay --namespace dev --lane bob --id b --url http://10.0.0.1:80 --permanent');
  assert.match(await ctl('lane list --namespace dev'), /\nbob, pay, b, http:\/\/10.0.0.1:80, up/);
  await ctl('lane forbid --namespace dev');
  assert.equal(JSON.parse(await ctl('lane list --namespace dev -w json')).allowed, false);
});

test('rollout start --wait exits with 6 for a version that fails', async (t) => {
  await using muster = connect({ endpoints: getEndpoint() });
  for (const [version, status] of [
    ['1', 200],
    ['2', 500],
  ] as const) {
    const { port } = await listen(createServer((_, response) => response.writeHead(status).end()));
    await muster.services.register({ name: 'orders', version, url: `http://127.0.0.1:${port}`, ttl: '10m' });
  }
  const child = start(t, 'rollout start orders 2 --steps 50 --every 1h --wait');
  while (child.process.exitCode === null) await (await muster.fetch('http://orders.muster/')).text();
  await awaitOutput(child, /2, running, 50 %, .*2, rolled-back, 0 %, 2 fails more often/s);
  assert.equal(await child.exited, 'exit code 6');
  assert.match(await ctl('rollout status orders'), /^2, rolled-back, 0 %/);
});

test('rollout start --deadline ends a rollout whose version never comes', async () => {
  await assert.rejects(ctl('rollout start absent 2 --every 1s --deadline 1s --wait'), { code: 6 });
  assert.match(await ctl('rollout status absent'), /the deadline of 1 s has passed, and no instance of 2/);
});

test('rollout status --wait outlasts an outage, and exits with 0 at a promotion', async (t) => {
  assert.match(await ctl('rollout start mail 2'), /^2, running, 5 %/);
  assert.match(await ctl('rollout start mail 2'), /^2, running, 5 %/);
  await assert.rejects(ctl('rollout start mail 3'), { code: 1, stderr: /a rollout of 2 is running/ });
  await assert.rejects(ctl('service apply - --service mail', { routes: [] }), {
    stderr: /a rollout of 2 is running/,
  });
  const child = start(t, 'rollout status mail --wait');
  await awaitOutput(child, /2, running/);
  await cluster.members[0]?.stop('SIGKILL');
  await awaitOutput(child, /Trying again/);
  await cluster.members[0]?.start();
  await ctl('rollout promote mail --reason fine');
  await awaitOutput(child, /2, promoted, 100 %, promoted by hand: fine/);
  assert.equal(await child.exited, 'exit code 0');
  assert.match(await ctl('rollout rollback mail'), /^2, rolled-back, 0 %/);
});
