/** What caches, readers' reasons and a registry without logins do with secrets. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import { Prng } from '@muster/base';
import { type Client, type ConnectOptions, connect } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { z } from 'zod';
import { asRoot } from '../../suites/conformance/scoped-tokens/suite.ts';
import { applyAccess } from '../../support/access.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { CutProxy } from '../../support/cut-proxy.ts';
import { type MusterCluster, makeMember, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';
import { until } from '../../support/until.ts';
import { enableAuth } from '../../support/users.ts';

const PASSWORD = 'swordfish';
const SECRET = { password: PASSWORD };
const NEEDS_PASSWORD = z.object({ password: z.string() });
const NAMES = ['deleted', 'withdrawn', 'tunnel', 'shop', 'shop-db', 'checked', 'mail', 'mail-db'];
const toAccessFile = (config: readonly string[]) => ({
  services: { app: { config }, other: { config: NAMES } },
  users: { vera: { role: 'viewer' }, bob: { role: 'operator' } },
});

let production: MusterCluster;
let staging: MusterCluster;
let url: string;
const clients: Client[] = [];

function open(user: string | undefined, options: ConnectOptions = {}): Client {
  const auth = user && { auth: { name: user, password: 'pw' } };
  clients.push(connect({ endpoints: url, logger: { info() {}, warn() {} }, ...auth, ...options }));
  return clients.at(-1) as Client;
}

const publish = (client: Client, name: string, value: unknown, secret = true) =>
  send(client, configs.set({ name }, { text: JSON.stringify(value), secret }, { wait: '40s', every: '1s' }));

before(async () => {
  [production, staging] = await Promise.all([
    startMuster(1, { flags: ['--bcrypt-cost=4'] }),
    startMuster(1, { flags: ['--bcrypt-cost=4'] }),
  ]);
  url = production.endpoints[0] as string;
  await enableAuth(url, 'pw');
  for (const name of ['app', 'other', 'vera', 'bob'])
    await asRoot(url, 'auth/user/add', { name, password: 'pw' });
  await applyAccess(url, toAccessFile(NAMES), '--user=root:pw');
});
after(async () => {
  await Promise.all(clients.map((client) => client.close()));
  await Promise.all([production?.close(), staging?.close()]);
});

/** One host, on which the SDK and `musterd run` read the configuration `name` with their caches. */
function createHost(t: TestContext, name: string, user: string, endpoint = url) {
  const folder = temporaryDirectory('host');
  const cacheFile = join(folder, 'sdk.json');
  const env = {
    MUSTER_ENDPOINTS: endpoint,
    MUSTER_USER: user,
    MUSTER_PASSWORD: 'pw',
    CACHE_DIRECTORY: folder,
    DATABASE_URL: `postgres://app:${PASSWORD}@db/app`,
  };

  const run = (...flags: string[]): Child => {
    const program = ['sh', '-c', 'echo "started with $(printenv PASSWORD)"; exec sleep 600'];
    const args = [MUSTERD, 'run', user, `--config=${name}`, '--linger=0', ...flags, '--', ...program];
    const child = new Child(process.execPath, args, { env, cwd: folder });
    t.after(() => child.stop('SIGKILL'));
    return child;
  };
  const read = async () => {
    await using client = open(user, { endpoints: endpoint, cacheFile });
    return (await client.config(name, NEEDS_PASSWORD)).value;
  };
  const listCaches = (): string[] =>
    readdirSync(folder, { recursive: true, withFileTypes: true })
      .filter(
        (entry) => entry.isFile() && readFileSync(join(entry.parentPath, entry.name)).includes(PASSWORD),
      )
      .map((entry) => entry.name);

  return {
    run,
    async fillCaches(): Promise<void> {
      assert.deepEqual(await read(), SECRET);
      const child = run();
      await until(() => assert.match(child.output, /started with swordfish/));
      await child.stop('SIGINT');
      assert.equal(listCaches().length, 2);
    },
    /** A start may use a cache while the registry is slow to answer, so only the second start is judged. */
    async checkCachesEnd(code: string, wait: RegExp): Promise<void> {
      const first = run();
      await until(async () => {
        await assert.rejects(read, { code });
        assert.deepEqual(listCaches(), []);
      });
      await first.stop('SIGKILL');

      const second = run();
      await until(() => assert.match(second.output, wait));
      assert.doesNotMatch(second.output, /started with/);
    },
  };
}

describe('a cache ends', { concurrency: true }, () => {
  test('when its secret is deleted', async (t) => {
    const root = open('root');
    const host = createHost(t, 'deleted', 'other');
    await publish(root, 'deleted', SECRET);
    await host.fillCaches();

    await send(root, configs.delete({ name: 'deleted' }, { wait: '40s' }));

    await host.checkCachesEnd('INVALID_CONFIG', /deleted has no value yet/);
  });

  test('when the service may no longer read the secret', async (t) => {
    const host = createHost(t, 'withdrawn', 'app');
    await publish(open('root'), 'withdrawn', SECRET);
    await host.fillCaches();

    await applyAccess(url, toAccessFile([]), '--user=root:pw');

    await host.checkCachesEnd('PERMISSION_DENIED', /it cannot read withdrawn/);
  });

  test('when its address leads to another cluster', async (t) => {
    const tunnel = await CutProxy.start(url, new Prng(1), 1);
    t.after(() => tunnel.close());
    const host = createHost(t, 'tunnel', 'other', tunnel.url);
    await publish(open('root'), 'tunnel', SECRET);
    await host.fillCaches();

    tunnel.target = staging.endpoints[0] as string;

    await host.checkCachesEnd('INVALID_CONFIG', /tunnel has no value yet/);
  });
});

describe("a reader's reason", { concurrency: true }, () => {
  const explain = (change: Promise<unknown>): Promise<string> =>
    change.then(
      () => assert.fail('the change was not refused'),
      (error: Error) => error.message,
    );

  test('is shown unless it has a name that only a secret has', async () => {
    const [root, bob] = [open('root'), open('bob')];
    await publish(root, 'shop', { pageSize: 2, keys: {} }, false);
    await publish(root, 'shop-db', { keys: { [PASSWORD]: 1 } });
    const schema = z.object({
      pageSize: z.number().refine((size) => size % 2 === 0, 'must be even'),
      keys: z.record(z.string(), z.number()),
    });
    await open('other').config(['shop', 'shop-db'], schema);

    const refuse = (value: object) => explain(publish(bob, 'shop', value, false));
    assert.match(await refuse({ pageSize: 'many' }), /pageSize: expected number/);
    assert.match(await refuse({ pageSize: 3 }), /pageSize: fails the check "must be even"/);
    assert.match(await refuse({}), /pageSize: expected number/);

    const bad = { keys: { [PASSWORD]: 'one' } };
    assert.match(await explain(publish(bob, 'shop-db', bad)), /only to those who may read its secret/);
    assert.match(await explain(publish(root, 'shop-db', bad)), /keys\.swordfish: expected number/);
  });

  /** Resolves with what an operator is told when the check refuses a change of the first name. */
  async function failCheck(t: TestContext, ...names: [string, ...string[]]): Promise<string> {
    const check =
      '--config-check=[ "$POOL" -gt 0 ] || { echo "no pool of $POOL for $DATABASE_URL"; exit 1; }';
    await publish(open('root'), names[0], { pool: 5 }, false);
    const child = createHost(t, names.join(), 'other').run(check);
    await until(() => assert.match(child.output, /started with/));
    return explain(publish(open('bob'), names[0], { pool: 0 }, false));
  }

  test("has a check's output with the service's variables masked", async (t) => {
    assert.match(await failCheck(t, 'checked'), /exit status 1: no pool of 0 for \$DATABASE_URL/);
  });

  test("has only Muster's own words about a check that has seen a secret", async (t) => {
    await publish(open('root'), 'mail-db', SECRET);
    assert.match(await failCheck(t, 'mail', 'mail-db'), /its check ended with exit status 1(?!:)/);
  });
});

describe('a registry without logins', { concurrency: true }, () => {
  test('takes no secret while it listens beyond loopback', async (t) => {
    const [client, peer] = await freePorts(2);
    const [clientUrl, peerUrl] = [`http://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`];
    const flags = ['--bcrypt-cost=4', `--listen-client-urls=http://0.0.0.0:${client}`];
    const place = { name: 'm', clientUrl, peerUrl, initialCluster: `m=${peerUrl}` };
    const member = makeMember({ ...place, dataDir: temporaryDirectory('open'), flags, env: {} });
    t.after(() => member.stop('SIGKILL'));
    await member.start();

    const anybody = open(undefined, { endpoints: clientUrl });
    await publish(anybody, 'rate', 1, false);
    await assert.rejects(publish(anybody, 'db', SECRET), {
      code: 'UNPROCESSABLE',
      message: /turn logins on/,
    });

    await enableAuth(clientUrl, 'pw');
    await publish(open('root', { endpoints: clientUrl }), 'db', SECRET);
  });

  test('gives no secret to a page', async () => {
    const base = staging.endpoints[0] as string;
    await publish(open(undefined, { endpoints: base }), 'db', SECRET);
    const origin = { origin: 'http://localhost:3000' };

    assert.deepEqual(await (await fetch(`${base}/v1/configs/db`)).json(), SECRET);
    for (const headers of [origin, { 'sec-fetch-site': 'same-origin' }])
      for (const path of ['db', 'db?source=true', 'db?version=1', 'db?wait=1s', 'none?over=db']) {
        const response = await fetch(`${base}/v1/configs/${path}`, { headers });
        assert.match(
          `${response.status} ${await response.text()}`,
          /^403 .*gives no secret to a web page/s,
          path,
        );
      }

    const socket = new WebSocket(`${base}/v1/watch`, { headers: origin } as never);
    const frames: string[] = [];
    socket.onmessage = ({ data }) => frames.push(data);
    socket.onopen = () => {
      socket.send(JSON.stringify({ t: 'hello', v: 1 }));
      socket.send(JSON.stringify({ t: 'sub', id: 'a', sel: { config: { names: ['db'] } } }));
    };
    await until(() => assert.match(frames.join(), /gives no secret to a web page/));
    socket.close();
  });
});
