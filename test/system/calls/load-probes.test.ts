/** Load probes between real servers and callers. The simulator and `load-probes.test.ts` of the calls check what they decide. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import diagnostics from 'node:diagnostics_channel';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { type AddressInfo, createServer, connect as dial } from 'node:net';
import { PassThrough } from 'node:stream';
import { after, before, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect, type ServiceView } from '@muster/sdk';
import { serveV1, type TestServer } from '../../../packages/gateway/test/v1-harness.ts';
import { CertificateAuthority } from '../../support/certificates.ts';
import { until } from '../../support/until.ts';

const PROBE = 'OPTIONS /.well-known/muster-load HTTP/1.1\r\nhost: x\r\n\r\n';
const authority = new CertificateAuthority();
let registry: TestServer;
let muster: Client;
before(async () => {
  registry = await serveV1({ deps: { queryPeers: async () => [] } });
  muster = connect({
    endpoints: `127.0.0.1:${registry.port}`,
    instanceTls: { ca: readFileSync(authority.cert) },
  });
});
after(async () => {
  await muster?.close();
  await registry?.stop();
});

/** Returns a handler that works on one request at a time. */
function createQueue(): http.RequestListener {
  let last: Promise<unknown> = Promise.resolve();
  return (request, response) => {
    last = last.then(() => sleep(20)).then(() => response.end(request.url));
  };
}

/** Sends bursts, which make queues, until a call has followed the instances' reports. */
async function callUntilProbed(view: ServiceView, call: () => Promise<string>): Promise<void> {
  const callOne = async () => assert.equal(await call(), '/work');
  await until(async () => {
    await Promise.all(Array.from({ length: 12 }, callOne));
    await callOne();
    return /those probed: .* reported \d+ in flight/.test(view.explain().last?.why ?? '');
  });
}

function subscribe(t: TestContext, name: string, listener: (message: never) => void): void {
  diagnostics.subscribe(name, listener as () => void);
  t.after(() => diagnostics.unsubscribe(name, listener as () => void));
}

for (const scheme of ['http', 'https'] as const)
  test(`busy ${scheme} servers are probed, which no handler, listener or tracer sees`, async (t) => {
    const pair = authority.issue({ name: 'instance' });
    const tls = { cert: readFileSync(pair.cert), key: readFileSync(pair.key) };
    const seen = new Set<string | undefined>();
    const servers = [1, 2].map(() =>
      scheme === 'http' ? http.createServer(createQueue()) : https.createServer(tls, createQueue()),
    );
    for (const server of servers) {
      server.prependListener('request', ({ url }) => seen.add(url)).listen(0, '127.0.0.1');
      await muster.services.register({ name: scheme, server });
    }
    await using view = await muster.services.discover(scheme);
    const context = new AsyncLocalStorage<number>();
    const contexts: (number | undefined)[] = [];
    subscribe(t, 'http.server.request.start', ({ request }: { request: http.IncomingMessage }) =>
      seen.add(request.url),
    );
    subscribe(t, 'undici:request:create', ({ request }: { request: { path: string } }) => {
      seen.add(request.path);
      if (request.path === '/work') contexts.push(context.getStore());
    });
    let calls = 0;
    await callUntilProbed(view, async () => (await context.run(calls++, () => view.fetch('/work'))).text());
    assert.deepEqual(
      [...seen].filter((path) => !path?.startsWith('/v1/')),
      ['/work'],
    );
    assert.equal(new Set(contexts).size, calls, 'each request is sent in the context of its call');
    // The connections of probes keep no server open.
    await Promise.all(servers.map((server) => new Promise((closed) => server.close(closed))));
  });

test('a server reports the requests of all callers, and stays usable after a probe', async (t) => {
  const held: http.ServerResponse[] = [];
  const server = http.createServer((_, response) => held.push(response)).listen(0, '127.0.0.1');
  await using _ = await muster.services.register({ name: 'held', server, shutdown: false });
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const answers = [1, 2].map(() => fetch(`http://127.0.0.1:${port}`));
  await until(() => held.length === 2);
  const socket = dial(port, '127.0.0.1').setEncoding('latin1');
  t.after(() => socket.destroy());
  const exchange = async (request: string) => {
    socket.write(request);
    return (await once(socket, 'data'))[0];
  };
  assert.match(
    await exchange(PROBE),
    /^HTTP\/1.1 204 No Content\r\nmuster-load: requests=[02], wait=\d+\r\n\r\n$/,
  );
  for (const response of held) response.end();
  await Promise.all(answers);
  assert.match(await exchange(PROBE), /requests=0/);
  server.on('request', (_, response) => response.end('mine'));
  assert.match(await exchange(PROBE.replace('OPTIONS', 'GET')), /^HTTP\/1.1 200 .*mine$/s);
});

test('a request that follows a probe on its connection has no timeout, as behind a reverse proxy', async (t) => {
  const server = http.createServer(({ socket }, response) => response.end(`timeout ${socket.timeout ?? 0}`));
  server.listen(0, '127.0.0.1');
  await using _ = await muster.services.register({ name: 'proxied', server, shutdown: false });
  t.after(() => server.close());
  const socket = dial((server.address() as AddressInfo).port, '127.0.0.1').setEncoding('latin1');
  t.after(() => socket.destroy());
  socket.write(PROBE);
  await once(socket, 'data');
  socket.write(PROBE.replace('OPTIONS', 'GET'));
  assert.match((await once(socket, 'data'))[0], /timeout 0$/);
});

test('a program takes part by the documented exchange, and fails no call if it answers badly', async (t) => {
  let answer = 'HTTP/1.1 204 No Content\r\nServer: other\r\nMuster-Load: requests=1, wait=100\r\n\r\n';
  let probes = 0;
  for (const id of ['a', 'b']) {
    const server = createServer((socket) => {
      t.after(() => socket.destroy());
      socket
        .on('error', () => {})
        .on('data', async (request) => {
          const isProbe = request.toString().startsWith(PROBE.slice(0, PROBE.indexOf('host')));
          if (isProbe) probes++;
          else await sleep(10);
          socket.write(isProbe ? answer : 'HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\n/work');
        });
    });
    t.after(() => server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    await muster.services.register({ name: 'foreign', id, address: '127.0.0.1', port, loadProbes: true });
  }
  await using view = await muster.services.discover('foreign');
  const call = async () => (await view.fetch('/work')).text();
  await callUntilProbed(view, call);
  const byAgent = async () => {
    const [response] = await once(
      http.get('http://foreign.muster/work', { agent: muster.agent }),
      'response',
    );
    return String((await once(response, 'data'))[0]);
  };
  for (const bad of [
    answer,
    'x'.repeat(10_000),
    'HTTP/1.1 404 Not Found\r\ncontent-length: 2\r\n\r\nno',
    '',
  ]) {
    answer = bad;
    const before = probes;
    await until(async () => {
      assert.deepEqual(await Promise.all([call(), byAgent()]), ['/work', '/work']);
      return probes > before + 1;
    });
  }
});

test('the error of a body is not uncaught while a first call waits for the instances', async () => {
  const body = new PassThrough();
  const call = muster.dispatcher.request({ origin: 'http://nobody.muster', path: '/', method: 'POST', body });
  body.destroy(new Error('the upload was abandoned'));
  await assert.rejects(call);
});

test('a server takes no part if it is told not to', async (t) => {
  const server = http
    .createServer((request, response) => response.end(request.method))
    .listen(0, '127.0.0.1');
  t.after(() => server.close());
  await using _ = await muster.services.register({
    name: 'apart',
    server,
    loadProbes: false,
    shutdown: false,
  });
  await using view = await muster.services.discover('apart');
  assert.equal(view.instances[0]?.loadProbes, undefined);
  assert.equal(await (await view.fetch('/.well-known/muster-load', { method: 'OPTIONS' })).text(), 'OPTIONS');
});
