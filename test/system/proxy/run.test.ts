/** The proxy beside a program: inside `musterd run`, or as a sidecar. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { servicesPrefix } from '@muster/services';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { makeGateway } from '../../support/gateway.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import {
  addInstance,
  awaitOutput,
  listen,
  NO_PROXY_VARIABLES,
  startProxy,
} from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';
import { call, openSocket, setUpStage } from './stage.ts';

const stage = setUpStage();
const children: Child[] = [];
after(() => Promise.all(children.map((child) => child.stop('SIGTERM').then(() => child.stop('SIGKILL')))));

/** It calls `orders` for each of its own requests, and once more when it is told to end. */
const SHOP = `
const ask = () => fetch(process.env.ORDERS_URL).then((response) => response.text());
require('node:http').createServer(async (_, response) => response.end(await ask())).listen(process.env.PORT, () => console.log('port', process.env.PORT));
process.on('SIGTERM', async () => { console.log('last call:', await ask()); process.exit(); });
`;

function run(flags: readonly string[], command: readonly string[], env: NodeJS.ProcessEnv = {}): Child {
  const args = [MUSTERD, 'run', 'shop', '--linger', '0', '--finish', '0', ...flags, '--', ...command];
  const child = new Child(process.execPath, args, {
    env: { ...NO_PROXY_VARIABLES, MUSTER_ENDPOINTS: stage.endpoint, ...env },
  });
  children.push(child);
  return child;
}

async function runShop(flags: readonly string[] = [], env: NodeJS.ProcessEnv = {}) {
  const child = run(['--upstream', 'orders', ...flags], [process.execPath, '-e', SHOP], env);
  const port = Number((await awaitOutput(child, /port (\d+)\n/))[1]);
  return { child, ask: async () => (await call('HTTP/1.1', port, 'shop')).body };
}

async function readVariables(flags: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const [output] = await awaitOutput(
    run(flags, ['sh', '-c', 'env | grep -iE "^(orders|_9|java_tool|\\w*_proxy=)"; echo done'], env),
    /.*^done$/ms,
  );
  return Object.fromEntries([...output.matchAll(/^(\w+)=(.*)/gm)].map(([, name, value]) => [name, value]));
}

const createOrders = (text = 'an order') => createServer((_, response) => response.end(text));

describe('musterd run', () => {
  before(() => addInstance(stage.muster, 'orders', createOrders()));

  test('--upstream sets two variables for each service, and no others', async () => {
    const [port] = await freePorts(1);
    const { _9_LIVES_URL, _9_LIVES_ADDR, ...rest } = await readVariables([
      '--upstream',
      `orders=${port}`,
      '--upstream',
      '9-lives',
    ]);
    assert.deepEqual(rest, { ORDERS_URL: `http://127.0.0.1:${port}`, ORDERS_ADDR: `127.0.0.1:${port}` });
    assert.match(`${_9_LIVES_URL} ${_9_LIVES_ADDR}`, /^http:\/\/(127.0.0.1:\d+) \1$/);
  });

  test('--proxy sets the proxy variables in both cases, keeps earlier exemptions, and never sets https_proxy', async () => {
    const { JAVA_TOOL_OPTIONS: java, ...set } = await readVariables(['--proxy'], {
      NO_PROXY: '.corp,.muster',
    });
    const [url, exempt] = [set.http_proxy, 'localhost,127.0.0.1,::1,169.254.169.254,.corp'];
    assert.deepEqual(set, {
      http_proxy: url,
      HTTP_PROXY: url,
      ws_proxy: url,
      grpc_proxy: url,
      no_proxy: exempt,
      NO_PROXY: exempt,
      NODE_USE_ENV_PROXY: '1',
    });
    assert.ok(java.includes(`-Dhttp.proxyPort=${new URL(url).port}`) && !java.includes('https'), java);
  });

  test('with --proxy, curl calls a service by its name despite an earlier proxy, which keeps HTTPS', async () => {
    const earlier = 'http://127.0.0.1:1';
    const child = run(['--proxy'], ['sh', '-c', 'curl -qsS http://orders.muster/; echo " $https_proxy."'], {
      http_proxy: earlier,
      https_proxy: earlier,
    });
    await awaitOutput(child, /^an order http:\/\/127.0.0.1:1\.$/m);
  });

  test('a program that only calls is told that it need not listen', async () => {
    // The system could give a port of its own choice to another test's server, which would then answer there.
    const [port] = await freePorts(1);
    const child = run(['--upstream', 'orders', '--port', `${port}`], ['sleep', '60']);
    const [notice] = await awaitOutput(child, /is not registered yet.*nothing answers.*\n/);
    assert.match(notice, /If it opens no port, give it --worker, or --job/);
  });

  test('a bad flag or a taken port stops it before the program starts', async () => {
    const { port } = await listen(createServer());
    for (const [flags, code, message] of [
      [['--upstream', 'orders=http'], 2, /upstream.*NAME=PORT/],
      [['--upstream', 'a-b', '--upstream', 'a.b'], 2, /different services/],
      [['--upstream', 'a', '--upstream', `orders=${port}`], 1, /for orders: another program has that port/],
    ] as const) {
      const child = run(flags, ['echo', 'the program runs']);
      assert.equal(await child.exited, `exit code ${code}`);
      await awaitOutput(child, message);
      assert.doesNotMatch(child.output, /the program runs/);
    }
  });

  test('the map shows the calls of the program, a drain waits for its proxy, and that outlives its shutdown', async () => {
    const leaving = await addInstance(stage.muster, 'orders', createOrders('from the one that leaves'));
    const { child, ask } = await runShop();
    await until(async () => (await ask()).includes('leaves'));
    await until(async () =>
      assert.partialDeepStrictEqual(await (await fetch(`${stage.endpoint}/v1/calls`)).json(), {
        calls: [{ from: 'shop', to: 'orders' }],
      }),
    );
    child.process.kill('SIGSTOP');
    const drained = leaving.registration.drain({ waitForObservers: true, linger: 0, timeout: '2m' });
    try {
      await until(async () => {
        const { observers } = (await (
          await fetch(`${stage.endpoint}/v1/services/orders/observers`)
        ).json()) as { observers: { client: string; seen: boolean }[] };
        return observers.some(({ client, seen }) => client.startsWith('shop on ') && !seen);
      });
    } finally {
      child.process.kill('SIGCONT');
    }
    assert.ok((await drained).observers.some(({ client, seen }) => client?.startsWith('shop on ') && seen));
    for (let i = 0; i < 20; i++) assert.equal(await ask(), 'an order');
    assert.equal(await child.stop(), 'exit code 0');
    await awaitOutput(child, /last call: an order/);
  });
});

test('alone, the proxy serves after SIGTERM, and ends at a second signal', async () => {
  const host = await stage.serve(createOrders());
  const { child, port } = await startProxy(stage.endpoint);
  children.push(child);
  const { socket, receive } = openSocket(port);
  socket.write(`GET / HTTP/1.1\r\nhost: ${host}\r\n\r\n`);
  await receive(/an order/);
  child.process.kill('SIGTERM');
  await awaitOutput(child, /ends when it is no longer used/);
  assert.equal((await call('HTTP/1.1', port, host)).body, 'an order');
  assert.equal(await child.stop('SIGINT'), 'exit code 0');
});

test('the proxy follows services through a stand-alone gateway', async (t) => {
  const gateway = makeGateway((await freePorts(1))[0] as number, [stage.endpoint]);
  t.after(() => gateway.stop('SIGKILL'));
  await gateway.start();
  const { child, port } = await startProxy(gateway.url);
  t.after(() => child.stop('SIGKILL'));
  for (const text of ['first', 'second']) {
    await addInstance(stage.muster, 'tickets', createOrders(text));
    await until(async () => (await call('HTTP/1.1', port, 'tickets.muster')).body === text);
  }
});

describe('with a registry of its own', () => {
  let member: MusterMember;
  before(async () => {
    member = (await startMuster(1)).members[0] as MusterMember;
    for (const name of ['orders', 'secrets']) {
      const url = `http://127.0.0.1:${(await listen(createOrders())).port}`;
      const init = {
        method: 'PUT',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ url, permanent: true }),
      };
      assert.ok((await fetch(`${member.clientUrl}/v1/services/${name}/instances/one`, init)).ok);
    }
  });
  after(() => member?.stop('SIGKILL'));

  test('calls go on while it is down, and a start needs only the cache file', async () => {
    const file = join(temporaryDirectory('proxy'), 'cache.json');
    const env = { MUSTER_ENDPOINTS: member.clientUrl };
    const first = await runShop(['--cache-file', file], env);
    await until(() => readFileSync(file, 'utf8').includes('orders'));
    await member.stop('SIGKILL');
    assert.equal(await first.ask(), 'an order');
    const second = await runShop(['--cache-file', file], env);
    assert.equal(await second.ask(), 'an order');
    await member.start();
  });

  test('a user calls the services that it may read, and learns why not the others', async (t) => {
    await addUsers(member.clientUrl, 'READ', servicesPrefix('default', 'orders'));
    const { child, port } = await startProxy(member.clientUrl, [], {
      MUSTER_USER: 'shop',
      MUSTER_PASSWORD: PASSWORD,
    });
    t.after(() => child.stop('SIGKILL'));
    assert.equal((await call('HTTP/1.1', port, 'orders.muster')).body, 'an order');
    const { status, body } = await call('HTTP/1.1', port, 'secrets.muster');
    assert.equal(status, 503);
    assert.match(body, /secrets.*permission/i);
    assert.doesNotMatch((await call('HTTP/1.1', port, 'localhost')).body, /secrets/);
  });
});
