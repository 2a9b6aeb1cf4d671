/** `npm start` as a process: what it says, what is there, how it ends, and what is there the next time. */
import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { delimiter } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { temporaryDirectory } from '../support/at-exit.ts';
import { Child } from '../support/child.ts';
import { portsInARow } from '../support/ports.ts';
import { until } from '../support/until.ts';

const MAIN = fileURLToPath(new URL('../../apps/demo/src/main.ts', import.meta.url));
const children: Child[] = [];
after(() => Promise.all(children.map((child) => child.stop('SIGKILL'))));

async function started(base: number, dataDir: string): Promise<Child> {
  const child = new Child(process.execPath, [MAIN, '--base-port', String(base), '--data-dir', dataDir]);
  children.push(child);
  await child.ready(async () => assert.match(child.output, /Ctrl-C stops everything in order/), 60_000);
  return child;
}

async function said(child: Child, text: RegExp): Promise<void> {
  await child.ready(async () => assert.match(child.output, text), 15_000);
}

test('it starts, tells of deaths, stops in order, and finds its data again', async () => {
  const base = await portsInARow(9);
  const dataDir = temporaryDirectory('demo');
  const url = `http://127.0.0.1:${base}`;
  await using _consul = await listening(base + 7);
  const first = await started(base, dataDir);
  assert.match(first.output, /Consul API stays off, because port \d+ is in use/);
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
  const said1 = (await (await fetch(instance.url)).json()) as { service: string; peers: { id: string }[] };
  assert.equal(said1.service, 'orders');
  assert.deepEqual(
    said1.peers.map(({ id }) => id),
    ['payments-1'],
  );

  await fetch(`${url}/v1/kv/kept`, { method: 'PUT', body: 'from the first time' });
  process.kill(Number(instance.metadata.pid), 'SIGKILL');
  await said(first, /orders-1 is gone \(SIGKILL\).*\n.*sample-service\.ts --name orders --id orders-1/);

  assert.equal(await first.stop('SIGINT'), 'exit code 0');
  const order = [...first.output.matchAll(/stopping (.*)/g)].map((match) => match[1]);
  assert.equal(order[0], 'orders-2, payments-1');
  assert.match(String(order[3]), /^m\d \(leader\)$/);

  const second = await started(base, dataDir);
  assert.match(second.output, /with their existing data/);
  assert.equal(await (await fetch(`${url}/v1/kv/kept`)).text(), 'from the first time');
  assert.equal(await second.stop('SIGTERM'), 'exit code 0');
});

test('it stops in order when a signal ends npm alone, which passes none on', async () => {
  const base = await portsInARow(9);
  const dataDir = temporaryDirectory('demo');
  const flags = [
    '--bare',
    '--base-port',
    String(base),
    '--data-dir',
    dataDir,
    '--cors',
    'http://page.example',
  ];
  // Under `npm test` the first `node` on the path is a script that would take the signal in npm's place.
  const path = process.env.PATH?.split(delimiter).filter((one) => !one.endsWith('node_modules/.bin'));
  const npm = new Child('npm', ['start', '--', ...flags], { env: { PATH: path?.join(delimiter) } });
  children.push(npm);
  await npm.ready(async () => assert.match(npm.output, /Ctrl-C stops everything in order/), 60_000);
  const headers = { origin: 'http://page.example' };
  const { status } = await fetch(`http://127.0.0.1:${base}/v1/services`, { headers });
  assert.equal(status, 200, 'a flag for the members');
  npm.process.kill('SIGTERM');
  await until(() => assert.match(npm.output, /everything has stopped/));
  await assert.rejects(fetch(`http://127.0.0.1:${base}/health`));
});

test('a port in use is told by its number, with what to do', async () => {
  const base = await portsInARow(9);
  const dataDir = temporaryDirectory('demo');
  await using other = await listening(base + 2);
  const child = new Child(process.execPath, [MAIN, '--base-port', String(base), '--data-dir', dataDir]);
  children.push(child);
  assert.equal(await child.exited, 'exit code 1');
  assert.match(child.output, new RegExp(`port ${base + 2} is in use by another program`));
  assert.match(child.output, /--base-port/);
  assert.equal(other.listening, true);
});

async function listening(port: number) {
  const { createServer } = await import('node:net');
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve));
  return server;
}
