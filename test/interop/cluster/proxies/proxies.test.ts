/** The configurations of docs/operating/proxies.md as they stand: everything passes, and members restart unnoticed. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { connect } from '@muster/sdk';
import { createWatchClient, eventStreams, get } from '@muster/sdk/modular';
import { chromium } from 'playwright-core';
import { KV, Watch, WatchRequestSchema } from '../../../../packages/etcd/src/gen/rpc_pb.js';
import { DASHBOARD } from '../../../support/dashboard.ts';
import { debianProgram } from '../../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { grpcAnswer, type ProxyServer, startHaproxy, startNginx } from '../../../support/proxies.ts';
import { stressTest } from '../../../support/stress.ts';
import { RawClient } from '../../store/clients/raw-client.ts';

const CHROMIUM = debianProgram('chromium');
const NGINX = debianProgram('nginx');
const HAPROXY = debianProgram('haproxy');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];
const isMissing = [CHROMIUM, NGINX, HAPROXY].includes(undefined);

describe('behind a proxy', { skip: isMissing }, () => {
  let cluster: MusterCluster;
  let proxies: readonly ProxyServer[];
  let bare: string;
  before(async () => {
    cluster = await startMuster(3, { flags: [`--dashboard-dir=${DASHBOARD}`, '--shutdown-delay=2s'] });
    const nginx = await startNginx(NGINX as string, cluster.endpoints);
    bare = nginx.bare;
    proxies = [nginx, await startHaproxy(HAPROXY as string, cluster.endpoints)];
  });
  after(async () => {
    await Promise.all(proxies?.map((proxy) => proxy.stop()) ?? []);
    await cluster?.close();
  });

  test('calls, conditions and all', async () => {
    for (const { name, url } of proxies) {
      const at = `${url}/v1/kv/${name}`;
      await fetch(at, { method: 'PUT', body: 'one' });
      const got = await fetch(at);
      assert.equal(await got.text(), 'one');
      const tag = got.headers.get('etag') as string;
      assert.equal(tag.startsWith('W/'), name === 'nginx', `${tag}: nginx has compressed it`);
      assert.equal((await fetch(at, { headers: { 'if-none-match': tag } })).status, 304);
      const put = () => fetch(at, { method: 'PUT', body: 'two', headers: { 'if-match': tag } });
      assert.deepEqual([(await put()).status, (await put()).status], [200, 412], name);
    }
  });

  test('services are found and watched over sockets, or where none passes over event streams', async () => {
    for (const { name, url } of [...proxies, { name: 'bare', url: bare }]) {
      const said: string[] = [];
      const logger = { info() {}, warn: (text: string) => said.push(text) };
      const muster = connect({ endpoints: url, logger });
      const view = await muster.services.discover(name);
      const arrived = new Promise((resolve) => view.on('change', resolve));
      await muster.services.register({ name, url: 'http://10.0.0.7/', shutdown: false });
      await arrived;
      assert.deepEqual([view.instances.length, muster.status().state], [1, 'open'], name);
      assert.equal(said.length, url === bare ? 1 : 0, said.join());
      await muster.close();
    }
  });

  test('a small page goes on over event streams where it has imported them', async () => {
    await fetch(`${bare}/v1/kv/small`, { method: 'PUT', body: 'one' });
    const said: string[] = [];
    const logger = { info() {}, warn: (text: string) => said.push(text) };
    await using client = createWatchClient({ endpoints: bare, logger, fallback: eventStreams });
    assert.equal((await get(client, 'small'))?.value, 'one');
    assert.match(said.join(), /refuses WebSockets/);
  });

  test('event streams come as they happen', async () => {
    for (const { name, url } of proxies) {
      const put = () => fetch(`${url}/v1/kv/stream`, { method: 'PUT', body: name });
      const watch = { create_request: { key: btoa('stream') } };
      for (const [path, init] of [
        ['/v1/watch?key=stream', { headers: { accept: 'text/event-stream' } }],
        ['/v3/watch', { method: 'POST', body: JSON.stringify(watch) }],
      ] as const) {
        const { body } = await fetch(`${url}${path}`, init);
        let text = '';
        for await (const piece of body as ReadableStream<Uint8Array>) {
          // The first is the beginning of the stream.
          if (text === '') await put();
          text += new TextDecoder().decode(piece);
          if (text.includes(path === '/v3/watch' ? btoa(name) : name)) break;
        }
      }
    }
  });

  test('gRPC, streams too', async () => {
    for (const { name, grpc } of proxies) {
      const client = new RawClient([grpc]);
      const key = Buffer.from(`grpc/${name}`);
      const watch = client.stream(Watch.method.watch, {}, 0);
      watch.write(create(WatchRequestSchema, { requestUnion: { case: 'createRequest', value: { key } } }));
      await once(watch, 'data');
      const event = once(watch, 'data');
      await client.call(KV.method.put, { key, value: Buffer.alloc(1_200_000) });
      assert.equal((await event)[0].events.length, 1);
      assert.equal((await client.call(KV.method.range, { key })).count, 1n);
      watch.on('error', () => {}).cancel();
      client.close();
    }
  });

  test('a page with a rebound name gains nothing by having HAProxy turn its request into HTTP/2', async () => {
    const haproxy = proxies[1] as ProxyServer;
    const call = { ':path': '/etcdserverpb.Maintenance/Status', ':authority': 'evil.example' };
    const refused = await grpcAnswer(haproxy, { ...call, origin: 'http://evil.example' });
    assert.match(String(refused?.['grpc-message']), /--host-whitelist/);
    assert.equal((await grpcAnswer(haproxy, call))?.['grpc-status'], undefined);
    // HAProxy takes this for gRPC, and the member does not. A page's own GET has no origin.
    const read = { ':method': 'GET', ':path': '/v1/status', 'content-type': 'text/plain, application/grpc' };
    assert.equal((await grpcAnswer(haproxy, { ...call, ...read }))?.[':status'], 421);
  });

  test('a bad gRPC request gets a status, which nginx does not count as a failure of the member', async () => {
    const statusOf = async (headers: Record<string, string>) =>
      (await grpcAnswer(proxies[0] as ProxyServer, { ':path': '/etcdserverpb.KV/Range', ...headers }))?.[
        ':status'
      ];
    assert.equal(await statusOf({ ':method': 'GET' }), 405);
    assert.equal(await statusOf({ a: 'a\x7f' }), 400);
  });

  stressTest('the console, at the root and below a path', async () => {
    await using browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: FLAGS });
    for (const at of [...proxies.map(({ url }) => `${url}/`), `${proxies[0]?.url}/muster/ui/`, `${bare}/`]) {
      const page = await browser.newPage();
      const sockets: string[] = [];
      page.on('websocket', (socket) => sockets.push(socket.url()));
      await page.goto(at);
      await page.getByText('Live').waitFor();
      await page.getByRole('link', { name: 'Members' }).click();
      await page.getByText('m3').first().waitFor();
      assert.equal(sockets[0], `${at.replace('http', 'ws').replace('ui/', '')}v1/watch`);
      await page.close();
    }
  });

  stressTest('each member restarts, and no request fails', async (t) => {
    const failures: string[] = [];
    let stopped = false;
    let answered = 0;
    const repeat = async (what: string, ask: () => Promise<string | undefined>) => {
      while (!stopped) {
        const failure = await ask().catch((error) => `${error} ${error.cause ?? ''}`);
        if (failure !== undefined) return failures.push(`${what}: ${failure}`);
        answered++;
      }
      return 0;
    };
    const work = proxies.flatMap(({ name, url, grpc }) => {
      const client = new RawClient([grpc]);
      const call = (method: string, path: string, body?: string) => {
        return repeat(`${name} ${method} ${path}`, async () => {
          const answer = await fetch(`${url}${path}`, { method, ...(body && { body }) });
          const text = await answer.text();
          return answer.ok ? undefined : `${answer.status} ${text}`;
        });
      };
      const key = Buffer.from('busy');
      return [
        call('GET', '/v1/status'),
        call('PUT', `/v1/kv/busy`, 'x'),
        call('POST', '/v3/kv/range', `{"key":"${btoa('busy')}"}`),
        call('POST', '/v3/kv/put', `{"key":"${btoa('busy')}"}`),
        repeat(`${name} gRPC`, async () => void (await client.call(KV.method.put, { key }))),
      ];
    });
    const clients = proxies.map(({ url }) => connect({ endpoints: url }));
    t.after(() => Promise.all(clients.map((client) => client.close())));
    const watches = clients.map((client) => client.watch('restarted')[Symbol.asyncIterator]());
    for (const watch of watches) await watch.next();
    for (const member of cluster.members) {
      await member.stop();
      await member.start();
    }
    stopped = true;
    await Promise.all(work);
    assert.deepEqual(
      failures,
      [],
      [...failures, `${answered} were answered`, ...proxies.map((proxy) => proxy.log())].join('\n'),
    );
    await clients[0]?.kv.put('restarted', 'all');
    for (const watch of watches) assert.equal((await watch.next()).value?.type, 'put');
  });
});
