/** The proxy that plain `musterd` includes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { after, describe, it } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { getLocalhost } from '../../support/localhost.ts';
import { portsInARow } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { addUsers, PASSWORD } from '../../support/users.ts';

const children: Child[] = [];
after(() => Promise.all(children.map((child) => child.stop())));

async function serve(flags: readonly string[], env = {}, cwd = temporaryDirectory('project')) {
  const port = await portsInARow(2);
  const args = [MUSTERD, `--port=${port}`, '--bcrypt-cost=4', ...flags];
  const child = new Child(process.execPath, args, { cwd, env });
  children.push(child);
  await child.ready(async () => assert.match(child.output, /^To stop:/m), 60_000);
  const [, proxyPort] = /^The proxy: .* http:\/\/NAME\.localhost:(\d+)\/$/m.exec(child.output) ?? [];
  return { child, cwd, url: `http://127.0.0.1:${port}`, proxyPort: Number(proxyPort) };
}

async function listen(port = 0) {
  const server = createServer((_, response) => response.end('ordered')).listen(port, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

async function register(url: string, address: unknown): Promise<void> {
  const body = JSON.stringify({ url: `http://127.0.0.1:${(address as AddressInfo).port}`, ttl: '5m' });
  const headers = { 'content-type': 'application/json' };
  assert.ok((await fetch(`${url}/v1/services/orders/instances/a`, { method: 'PUT', headers, body })).ok);
}

const readPage = async (url: string) => (await fetch(`${url}/ui/`)).text();

describe("a project's proxy", () => {
  it('serves its own registry, is a caller only once it is used, and ends with the registry', async () => {
    const { child, url, proxyPort } = await serve([], { MUSTER_ENDPOINTS: 'http://127.0.0.1:1' });
    await using orders = await listen();
    await register(url, orders.address());
    const listCallers = async () => {
      const answer = await fetch(`${url}/v1/services/orders/observers`);
      const { observers } = (await answer.json()) as { observers: { client: string }[] };
      return observers.map(({ client }) => client.split(' ')[0]);
    };
    assert.deepEqual(await listCallers(), []);
    assert.match(await readPage(url), new RegExp(`"proxy-port" content="${proxyPort}"`));

    // These arrive while the proxy is being loaded.
    const first = [1, 2, 3].map(() => getLocalhost(`http://orders.localhost:${proxyPort}/`));
    assert.deepEqual(await Promise.all(first), Array(3).fill({ status: 200, text: 'ordered' }));
    await until(async () => assert.deepEqual(await listCallers(), ['proxy']));

    await once(
      connect(proxyPort, '127.0.0.1').on('error', () => {}),
      'connect',
    );
    assert.equal(await child.stop('SIGINT'), 'exit code 0');
    assert.match(child.output, /To stop: .*\n$/);
  });

  stressTest('keeps its port from one start to the next, and takes another if that is in use', async () => {
    const port = await portsInARow(1);
    const { child, cwd } = await serve([`--local-proxy=${port}`]);
    await child.stop();
    const again = await serve([], {}, cwd);
    assert.equal(again.proxyPort, port);
    await again.child.stop();

    await using _other = await listen(port);
    const moved = await serve([], {}, cwd);
    assert.ok(moved.child.output.includes(`Port ${port} is in use, so the proxy has ${moved.proxyPort}.`));
    assert.match((await getLocalhost(`http://localhost:${moved.proxyPort}/`)).text, /No service/);
    assert.match(await readPage(moved.url), new RegExp(`"proxy-port" content="${moved.proxyPort}"`));
  });

  stressTest('leaves a port to the member that is to have it', async () => {
    const port = await portsInARow(2);
    const { proxyPort } = await serve([`--port=${port}`, `--local-proxy=${port + 1}`]);
    assert.ok(proxyPort > 0 && proxyPort !== port + 1);
  });

  it('can be turned off', async () => {
    const { child, url } = await serve(['--local-proxy=0']);
    assert.doesNotMatch(child.output + (await readPage(url)), /proxy/);
  });

  it('logs in with the variables of the environment', async () => {
    const { url, proxyPort } = await serve([], { MUSTER_USER: 'root', MUSTER_PASSWORD: PASSWORD });
    await using orders = await listen();
    await register(url, orders.address());
    await addUsers(url);
    assert.equal((await getLocalhost(`http://orders.localhost:${proxyPort}/`)).text, 'ordered');
  });

  it('says why it cannot start, and leaves the registry running', async () => {
    const { child, url, proxyPort } = await serve([], { MUSTER_USER: 'alice' });
    await assert.rejects(getLocalhost(`http://orders.localhost:${proxyPort}/`));
    await until(() => assert.match(child.output, /the proxy is off .*user alice has no password/));
    assert.ok((await fetch(`${url}/v1/services`)).ok);
    assert.equal(await child.stop(), 'exit code 0');
  });
});
