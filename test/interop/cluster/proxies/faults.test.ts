/** The configurations of docs/operating/proxies.md in front of stand-ins for members, which fail at a chosen request. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { createServer, request as httpRequest, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, type TestContext, test } from 'node:test';
import { debianProgram } from '../../../support/debian.ts';
import { grpcAnswer, startHaproxy, startNginx } from '../../../support/proxies.ts';

const NGINX = debianProgram('nginx');
const HAPROXY = debianProgram('haproxy');

async function startMembers(
  t: TestContext,
  serve: RequestListener,
  check: RequestListener = (_, answer) => answer.end(),
) {
  const servers = [0, 1, 2].map(() =>
    createServer((request, answer) =>
      request.url?.startsWith('/v') ? serve(request, answer) : check(request, answer),
    ).listen(0, '127.0.0.1'),
  );
  await Promise.all(servers.map((server) => once(server, 'listening')));
  t.after(() => {
    for (const server of servers) server.close().closeAllConnections();
  });
  const endpoints = servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  return { servers, endpoints };
}

async function nginxBefore(t: TestContext, endpoints: readonly string[]): Promise<string> {
  const nginx = await startNginx(NGINX as string, endpoints);
  t.after(() => nginx.stop());
  return nginx.url;
}

describe('a member fails behind a proxy', { skip: !NGINX || !HAPROXY }, () => {
  test('a write that the member had received is not sent to another', async (t) => {
    let received = 0;
    const { endpoints } = await startMembers(t, (request) => {
      received++;
      request.resume().on('end', () => request.socket.destroy());
    });
    const nginx = await nginxBefore(t, endpoints);
    const haproxy = await startHaproxy(HAPROXY as string, endpoints);
    t.after(() => haproxy.stop());
    for (const url of [nginx, `${nginx}/muster`, haproxy.url]) {
      for (const method of ['PUT', 'DELETE', 'POST', 'PATCH']) {
        received = 0;
        const answer = await fetch(`${url}/v1/kv/k`, { method, body: 'v' }).catch(() => undefined);
        assert.deepEqual([answer?.status ?? 502, received], [502, 1], `${method} ${url}`);
      }
    }
  });

  test("HAProxy does not take a browser's copy of a write to another member", async (t) => {
    let received = 0;
    const { endpoints } = await startMembers(t, (_, answer) => answer.end(`${++received}`));
    const haproxy = await startHaproxy(HAPROXY as string, endpoints);
    t.after(() => haproxy.stop());
    const statuses: number[] = [];
    for (const id of ['1', '1', '2', undefined, undefined]) {
      const headers = id === undefined ? {} : { 'x-attempt-id': id };
      statuses.push((await fetch(`${haproxy.url}/v1/put?key=k`, { method: 'POST', headers })).status);
    }
    assert.deepEqual([statuses, received], [[200, 502, 200, 200, 200], 4]);
  });

  test('HAProxy ends the streams of a frozen member, but not those of one that is stopping', async (t) => {
    const streams = new Map<string, ServerResponse>();
    const portOf = (name: string) => streams.get(name)?.socket?.localPort;
    const refusals = new EventEmitter();
    let isFailing = false;
    const { endpoints } = await startMembers(
      t,
      ({ url = '' }, answer) => void streams.set(url, answer).get(url)?.write('begun'),
      ({ socket }, answer) => {
        if (isFailing && socket.localPort === portOf('/v1/frozen')) return;
        if (isFailing && socket.localPort === portOf('/v1/stopping')) answer.statusCode = 503;
        answer.end(() => answer.statusCode === 503 && refusals.emit('sent'));
      },
    );
    const haproxy = await startHaproxy(HAPROXY as string, endpoints);
    t.after(() => haproxy.stop());
    const frozen = await fetch(`${haproxy.url}/v1/frozen`);
    const stopping = await fetch(`${haproxy.url}/v1/stopping`);
    const stoppingPort = portOf('/v1/stopping');
    assert.notEqual(portOf('/v1/frozen'), stoppingPort);
    isFailing = true;
    await assert.rejects(frozen.text());
    await once(refusals, 'sent');
    for (const path of ['/v1/a', '/v1/b']) {
      const later = await fetch(haproxy.url + path);
      assert.notEqual(portOf(path), stoppingPort);
      await later.body?.cancel();
    }
    streams.get('/v1/stopping')?.end(' and ended');
    assert.equal(await stopping.text(), 'begun and ended');
  });

  test('HAProxy ends gRPC calls by the checks of the HTTP backend, because their own time out too soon', async (t) => {
    const paths: string[] = [];
    const { endpoints } = await startMembers(
      t,
      () => {},
      (_, answer) => paths.includes('/call') || answer.end(),
    );
    const servers = [0, 1, 2].map(() =>
      createHttp2Server(({ url }) => paths.push(url)).listen(0, '127.0.0.1'),
    );
    await Promise.all(servers.map((server) => once(server, 'listening')));
    t.after(() => servers.map((server) => server.close()));
    let connections = 0;
    for (const server of servers) server.on('connection', () => connections++);
    const http2 = servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    const haproxy = await startHaproxy(HAPROXY as string, endpoints, http2);
    t.after(() => haproxy.stop());
    await grpcAnswer(haproxy, { ':path': '/call' });
    assert.deepEqual([paths, connections], [['/call'], 1]);
  });

  test('nginx passes a write that reached no member to the next, as it was', async (t) => {
    const { servers, endpoints } = await startMembers(t, async (request, answer) =>
      answer.end(`${request.method} ${request.url} ${await text(request)}`),
    );
    for (const base of ['', '/muster']) {
      const url = await nginxBefore(t, endpoints);
      for (const server of servers.slice(0, 2)) server.close().closeAllConnections();
      const path = '/v1/kv/a%2F//b%20c?ttl=5s';
      for (const method of ['PUT', 'DELETE', 'PUT']) {
        const answer = await fetch(`${url}${base}${path}`, { method, body: 'v' });
        assert.equal(await answer.text(), `${method} ${path} v`);
      }
    }
  });

  test('nginx does not fill its disk with a body that no member would take', async (t) => {
    const { endpoints } = await startMembers(t, async (sent, answer) =>
      answer.end(`${(await text(sent)).length}`),
    );
    const url = `${await nginxBefore(t, endpoints)}/v1/kv/k`;
    const largest = 3 * 1024 * 1024;
    assert.equal(await (await fetch(url, { method: 'PUT', body: 'v'.repeat(largest) })).text(), `${largest}`);
    const huge = httpRequest(url, { method: 'PUT', headers: { 'content-length': 2 ** 30 } }).on(
      'error',
      () => {},
    );
    t.after(() => huge.destroy());
    huge.flushHeaders();
    assert.equal((await once(huge, 'response'))[0].statusCode, 413);
  });

  test('nginx changes no key, with or without the path prefix', async (t) => {
    const { endpoints } = await startMembers(t, ({ url }, answer) => answer.end(url));
    const url = await nginxBefore(t, endpoints);
    const keys = ['users%2F..%2Fadmin', '%2Fa', 'a//b', 'a%3Fb%25?x=%2F', '..%2F..%2Fmuster%2Fv1%2Fkv%2Fa'];
    for (const base of [url, `${url}/muster`]) {
      for (const path of keys.map((key) => `/v1/kv/${key}`)) {
        for (const method of ['GET', 'DELETE', 'POST'])
          assert.equal(await (await fetch(base + path, { method })).text(), path, `${method} ${base}`);
      }
    }
  });

  test('calls that every member resets do not make a proxy refuse the calls of others', async (t) => {
    const { endpoints: plain } = await startMembers(t, (request, answer) =>
      request.url === '/v1/reset' ? request.socket.destroy() : answer.end(),
    );
    const servers = [0, 1, 2].map(() =>
      // A body that arrives after its stream has ended could disturb the connection that the next call uses.
      createHttp2Server((request, answer) =>
        request
          .resume()
          .on('end', () =>
            request.url === '/reset' ? request.stream.on('error', () => {}).close(1) : answer.end(),
          ),
      ).listen(0, '127.0.0.1'),
    );
    await Promise.all(servers.map((server) => once(server, 'listening')));
    t.after(() => servers.map((server) => server.close()));
    const http2 = servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    for (const start of [
      startNginx.bind(null, NGINX as string),
      startHaproxy.bind(null, HAPROXY as string),
    ]) {
      const proxy = await start(plain, http2);
      t.after(() => proxy.stop());
      for (const _ of [...servers, ...servers]) {
        await fetch(`${proxy.url}/v1/reset`).catch(() => {});
        await grpcAnswer(proxy, { ':path': '/reset' });
      }
      for (const call of [
        async () => (await fetch(`${proxy.url}/v1/kv/k`).catch(() => undefined))?.status,
        async () => (await grpcAnswer(proxy, { ':path': '/call' }))?.[':status'],
      ]) {
        // One call may meet a connection that a reset has broken. A proxy that has given up its members fails both.
        const statuses = [await call(), await call()];
        assert.ok(statuses.includes(200), `${proxy.name}: ${statuses}\n${proxy.log()}`);
      }
    }
  });

  test('HAProxy uses members with a full disk, but only if all have one', async (t) => {
    const full = new Set<number | undefined>();
    const { endpoints } = await startMembers(
      t,
      ({ socket }, answer) => answer.end(`${socket.localPort}`),
      ({ socket, url = '' }, answer) =>
        answer.writeHead(full.has(socket.localPort) && !url.includes('exclude=disk') ? 503 : 200).end(),
    );
    const haproxy = await startHaproxy(HAPROXY as string, endpoints);
    t.after(() => haproxy.stop());
    const ports = endpoints.map((url) => new URL(url).port);
    const usedOnceFull = async (member: number) => {
      full.add(Number(ports[member]));
      while (!haproxy.log().includes(`muster/m${member + 1} is stopping`)) await fetch(`${haproxy.url}/v1/k`);
      const used = new Set<string>();
      for (const _ of ports) used.add(await (await fetch(`${haproxy.url}/v1/k`)).text());
      return used;
    };
    assert.deepEqual(await usedOnceFull(0), new Set(ports.slice(1)));
    assert.deepEqual(await usedOnceFull(1), new Set(ports.slice(2)));
    assert.deepEqual(await usedOnceFull(2), new Set(ports));
  });

  test('nginx takes reads and renewals from a frozen member, and leaves it what may wait', async (t) => {
    const held = new Map<string, () => void>();
    const { endpoints } = await startMembers(t, ({ url = '' }, answer) => {
      if (held.has(url)) answer.end('second');
      else held.set(url, () => answer.end('first'));
    });
    const url = await nginxBefore(t, endpoints);
    const ask = async (line: string, headers = {}) => {
      const [method, path] = line.split(' ') as [string, string];
      return (await fetch(url + path, { method, headers, signal: AbortSignal.timeout(20_000) })).text();
    };
    const patient = [
      ...['GET /v1/kv/a?wait=1m', 'GET /v1/watch', 'POST /v3/lock/lock', 'PUT /v1/kv/b'].map((line) =>
        ask(line),
      ),
      ask('GET /v1/kv/c', { prefer: 'wait=60' }),
    ];
    const quick = ['GET /v1/kv/d', 'GET /muster/v1/services', 'POST /v1/leases/keepalive'];
    for (const answer of await Promise.all(quick.map((line) => ask(line)))) assert.equal(answer, 'second');
    for (const release of held.values()) release();
    for (const answer of await Promise.all(patient)) assert.equal(answer, 'first');
  });
});
