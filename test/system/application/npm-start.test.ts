/** `npm start` as a process: what it says, what is there, how it ends, and what is there the next time. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { delimiter } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { getLocalhost } from '../../support/localhost.ts';
import { planStart, type StartPlan, spawnStart, waitUntilUp } from '../../support/npm-start.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const CLONE = new URL('../../..', import.meta.url);

const children: Child[] = [];
after(() => Promise.all(children.map((child) => child.stop('SIGKILL'))));

function start(plan: StartPlan): Child {
  const child = spawnStart(plan);
  children.push(child);
  return child;
}

async function said(child: Child, text: RegExp): Promise<void> {
  await child.ready(async () => assert.match(child.output, text), 15_000);
}

/** Lists the members' processes from the banner, and the samples' from their registrations. */
async function listPids(child: Child, url: string): Promise<number[]> {
  const pids = [...child.output.matchAll(/kill -9 (\d+)/g)].map(([, pid]) => pid);
  for (const name of ['orders', 'payments']) {
    const answer = await fetch(`${url}/v1/services/${name}/instances`);
    const { instances } = (await answer.json()) as { instances: { metadata: { pid: string } }[] };
    pids.push(...instances.map(({ metadata }) => metadata.pid));
  }
  return pids.map(Number);
}

stressTest('it starts, tells of deaths, stops in order, and finds its data again', async () => {
  const plan = await planStart();
  const { port: base } = plan;
  const url = `http://127.0.0.1:${base}`;
  await using _consul = await listening(8500);
  const flags = plan.flags.filter((flag) => !flag.startsWith('--listen-consul-urls'));
  const first = await waitUntilUp(start({ ...plan, flags }));
  assert.match(first.output, /Consul API: +off, because port 8500 is in use/);
  assert.ok(first.output.includes(`dig @127.0.0.1 -p ${base + 6} +short orders.muster SRV`));
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${base + 6}`]);
  assert.equal((await resolver.resolveSrv('orders.muster')).length, 2);
  assert.match(first.output, new RegExp(`${url}/ui/`));
  const { services } = (await (await fetch(`${url}/v1/services`)).json()) as {
    services: { name: string; instances: number }[];
  };
  assert.deepEqual(
    services.map(({ name, instances }) => [name, instances]),
    [
      ['orders', 2],
      ['payments', 1],
    ],
  );
  const answer = await fetch(`${url}/v1/services/orders/instances/orders-1`);
  const instance = (await answer.json()) as { url: string; metadata: { pid: string } };
  // Its view of its peers may lag behind their registrations.
  await until(async () => {
    const { service, peers } = (await (await fetch(instance.url)).json()) as {
      service: string;
      peers: { id: string }[];
    };
    assert.deepEqual([service, peers.map(({ id }) => id)], ['orders', ['payments-1']]);
  });

  const [, viaProxy = ''] = /^ {2}curl (http:\/\/orders\.localhost:\d+\/)$/m.exec(first.output) ?? [];
  assert.equal(JSON.parse((await getLocalhost(viaProxy)).text).service, 'orders');

  const twice = start(plan);
  assert.equal(await twice.exited, 'exit code 1');
  await until(() => assert.match(twice.output, /runs under another `musterd up` already/));

  await fetch(`${url}/v1/kv/kept`, { method: 'PUT', body: 'from the first time' });
  const pids = await listPids(first, url);
  process.kill(pids[0] as number, 'SIGKILL');
  await said(first, /m1 died \(SIGKILL\) and starts again/);
  await until(async () => assert.equal((await resolver.resolveSrv('orders.muster')).length, 2));
  process.kill(Number(instance.metadata.pid), 'SIGKILL');
  await said(first, /orders-1: the program ended with SIGKILL, and starts again/);

  assert.equal(await first.stop('SIGINT'), 'exit code 0');
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });

  const second = await waitUntilUp(start({ ...plan, flags: ['--bare', ...plan.flags] }));
  assert.equal(await (await fetch(`${url}/v1/kv/kept`)).text(), 'from the first time');
  const { status } = await fetch(`${url}/v1/services/payments/instances/payments-1`);
  assert.equal(status, 404, 'the samples stopped while the members could still deregister them');
  assert.equal(await second.stop('SIGTERM'), 'exit code 0');
});

stressTest(
  'its lines for a canary and for a lane work as printed',
  { skip: skipWithout('curl') },
  async () => {
    const child = await waitUntilUp(start(await planStart()));
    const run = (pattern: RegExp) =>
      promisify(execFile)('sh', ['-c', pattern.exec(child.output)?.[0] as string], { cwd: CLONE });
    await until(async () =>
      assert.match((await run(/curl \S+alice\S+/)).stdout, /"instance":"orders-alice"/),
    );
    await assert.rejects(run(/npm run .* rollout .*/), {
      code: 6,
      stdout: /1\.1\.0, rolled-back, 0 %, 1\.1\.0 fails more often/,
    });
    assert.equal(await child.stop('SIGINT'), 'exit code 0');
  },
);

stressTest('nothing goes on serving when it is killed', async () => {
  const plan = await planStart();
  const child = await waitUntilUp(start(plan));
  const answer = await fetch(`${plan.endpoints[0]}/v1/services/orders/instances/orders-1`);
  const { url: sample } = (await answer.json()) as { url: string };
  await child.stop('SIGKILL');
  for (const url of [sample, ...plan.endpoints]) await until(() => assert.rejects(fetch(`${url}/health`)));
});

stressTest('it stops in order when a signal ends npm alone, which passes none on', async () => {
  const { port: base, env, ...plan } = await planStart();
  const flags = [...plan.flags, '--cors', 'http://page.example'];
  // Under `npm test` the first `node` on the path is a script that would take the signal in npm's place.
  const path = process.env.PATH?.split(delimiter).filter((one) => !one.endsWith('node_modules/.bin'));
  const npm = new Child('npm', ['start', '--', ...flags], { env: { ...env, PATH: path?.join(delimiter) } });
  children.push(npm);
  await waitUntilUp(npm);
  const headers = { origin: 'http://page.example' };
  const { status } = await fetch(`http://127.0.0.1:${base}/v1/services`, { headers });
  assert.equal(status, 200, 'a flag for the members');
  npm.process.kill('SIGTERM');
  await until(() => assert.match(npm.output, /Everything has stopped/));
  await assert.rejects(fetch(`http://127.0.0.1:${base}/health`));
});

test('a port in use is told by its number, with what to do', async () => {
  const plan = await planStart();
  await using other = await listening(plan.port);
  const child = start(plan);
  assert.equal(await child.exited, 'exit code 1');
  await until(() => assert.match(child.output, /npm start -- --help/));
  assert.match(child.output, new RegExp(`port ${plan.port} or \\d+ is in use by another program`));
  assert.equal(other?.listening, true);
});

/** Makes sure that a port is taken, unless another program has it already. */
async function listening(port: number) {
  const server = createServer().listen(port, '127.0.0.1');
  const isOwn = await once(server, 'listening').then(
    () => true,
    () => false,
  );
  return isOwn ? server : undefined;
}
