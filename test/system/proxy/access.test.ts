/** Whom the proxy serves, and where it passes requests on to. */
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { before, describe, test } from 'node:test';
import { addInstance, listen, type ProxyProcess, register, startProxy } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';
import { call, curl, echo, openSocket, setUpStage, VERSIONS } from './stage.ts';

const stage = setUpStage(['--upstream', 'orders', '--upstream', 'circle']);
let reached = 0;
const instance = createServer((request, response) => {
  reached++;
  echo(request, response);
});
const { port: plainPort } = await listen(createServer(echo));

const fetchThrough = (proxy: ProxyProcess, url: string, ...flags: string[]) =>
  curl('-x', `127.0.0.1:${proxy.port}`, ...flags, url);

const LINK = { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };

describe('web pages', () => {
  before(async () => {
    await addInstance(stage.muster, 'orders', instance);
    await until(async () => (await stage.call('HTTP/1.1', 'orders.muster')).status === 200);
  });
  const listEntrances = () => {
    const [all, own] = [stage.proxy.port, stage.proxy.findUpstream('orders')];
    return [
      [all, `orders.localhost:${all}`],
      [own, `127.0.0.1:${own}`],
    ] as const;
  };

  test('a foreign page reaches no service', async () => {
    const before = reached;
    for (const [port, host] of listEntrances()) {
      for (const headers of [
        { origin: 'https://example.com' },
        { origin: 'null' },
        { origin: 'http://localhost.example.com' },
        { origin: 'https://example.com', connection: 'upgrade', upgrade: 'websocket' },
        { origin: 'https://example.com', 'access-control-request-headers': 'x-forwarded-for' },
        { 'sec-fetch-site': 'cross-site' },
        { 'sec-fetch-site': 'cross-site', origin: 'null' },
        { ...LINK, 'sec-fetch-dest': 'iframe' },
        { ...LINK, 'sec-fetch-dest': 'object' },
        { ...LINK, 'sec-purpose': 'prefetch;prerender' },
        { ...LINK, 'sec-purpose': 'prefetch', 'sec-fetch-site': 'none' },
        { 'sec-fetch-site': 'cross-site', referer: 'https://example.com/' },
      ]) {
        const { status, body } = await call('HTTP/1.1', port, host, { headers });
        assert.deepEqual(
          [status, JSON.parse(body).code],
          [403, 'PERMISSION_DENIED'],
          JSON.stringify(headers),
        );
      }
    }
    assert.equal(reached, before);
  });

  test('a foreign page is refused at the local addresses for which browsers do not mark it', async () => {
    const port = stage.proxy.findUpstream('orders');
    for (const name of ['0.0.0.0', '[::]', '[::ffff:7f00:1]', '[::ffff:0:0]', 'ip6-localhost', 'laptop']) {
      const host = `${name}:${port}`;
      for (const [headers, status] of [
        [{ referer: 'https://example.com/' }, 403],
        [{ 'user-agent': 'Mozilla/5.0' }, 403],
        [{ 'user-agent': 'Mozilla/5.0', referer: 'http://localhost:5173/' }, 200],
        [{ 'user-agent': 'curl/8' }, 200],
      ] as const)
        assert.equal((await call('HTTP/1.1', port, host, { headers })).status, status, host);
    }
    const headers = { 'user-agent': 'Mozilla/5.0', referer: 'https://example.com/' };
    for (const host of [`127.0.0.1:${port}`, 'orders.muster'])
      assert.equal((await call('HTTP/1.1', port, host, { headers })).status, 200, 'a program may send these');
  });

  test('a foreign name that leads to this machine reaches neither a service nor the list of them', async () => {
    const before = reached;
    for (const [port] of listEntrances())
      for (const name of ['example.com', 'example.com.', 'orders.localhost.example.com', 'a!b.example.com'])
        assert.equal(
          (await call('HTTP/1.1', port, `${name}:${port}`)).status,
          name.includes('!') ? 400 : 403,
          name,
        );
    assert.equal(reached, before);
  });

  test('pages of this machine are served, and so are servers that pass on the requests of their users', async () => {
    for (const [port, host] of listEntrances()) {
      for (const headers of [
        { origin: 'http://localhost:5173' },
        { origin: `http://shop.localhost:${port}`, 'sec-fetch-site': 'cross-site' },
        { 'sec-fetch-site': 'none' },
        { 'sec-fetch-site': 'same-origin', origin: 'null' },
        { 'sec-fetch-site': 'same-site', origin: 'null' },
        LINK,
        { ...LINK, 'sec-fetch-dest': 'empty' },
        { origin: 'https://example.com', 'x-forwarded-for': '192.0.2.1' },
      ])
        assert.equal((await call('HTTP/1.1', port, host, { headers })).status, 200, JSON.stringify(headers));
    }
    assert.equal(
      (await call('HTTP/1.1', stage.proxy.findUpstream('orders'), 'shop.example.com')).status,
      200,
    );
  });
});

describe('loops', () => {
  test('a service that is registered at a port of the proxy is refused', async () => {
    await register(stage.muster, 'circle', `http://127.0.0.1:${stage.proxy.findUpstream('circle')}`);
    await register(stage.muster, 'circle', `tcp://127.0.0.1:${stage.proxy.findUpstream('circle')}`);
    await register(stage.muster, 'root', `http://127.0.0.1:${stage.proxy.port}`);
    for (const version of VERSIONS)
      for (const host of ['circle.muster', 'root.muster'])
        await until(async () =>
          assert.match((await stage.call(version, host)).body, /"status":508,"code":"LOOP_DETECTED"/),
        );
    const { socket, ended } = openSocket(stage.proxy.findUpstream('circle'));
    socket.write('*1\r\n');
    assert.equal(await ended, '');
  });

  test('the proxy relays nothing to itself', async () => {
    const own = `http://127.0.0.1:${stage.proxy.port}/`;
    assert.match(await fetchThrough(stage.proxy, own), /LOOP_DETECTED/);
    await assert.rejects(fetchThrough(stage.proxy, own, '--proxytunnel'), /508/);
  });

  test('a service may pass the headers of its request on to another', async () => {
    const last = await stage.serve(createServer(echo));
    const first = await stage.serve(
      createServer(async ({ headers: { via } }, response) =>
        response.end((await stage.call('HTTP/1.1', last, { headers: { via } })).body),
      ),
    );
    assert.equal(JSON.parse((await stage.call('HTTP/1.1', first)).body).headers.via.split(',').length, 2);
  });
});

describe('other hosts', () => {
  test('are relayed, as requests and through tunnels', async () => {
    const host = `127.0.0.1:${plainPort}`;
    for (const flags of [[], ['--proxytunnel']]) {
      const seen = JSON.parse(await fetchThrough(stage.proxy, `http://${host}/a?b`, '-d', 'order', ...flags));
      assert.partialDeepStrictEqual(seen, { url: '/a?b', body: 'order', headers: { host } });
    }
    assert.match(
      await fetchThrough(stage.proxy, 'http://127.0.0.1:1/'),
      /"status":503.*127.0.0.1:1 cannot be reached/,
    );
    await assert.rejects(fetchThrough(stage.proxy, 'http://127.0.0.1:1/', '--proxytunnel'), /503/);
  });

  test('go through an earlier proxy with its login, unless no_proxy exempts them', async (t) => {
    const earlier = createServer(echo).on('connect', ({ url, headers }, socket) => {
      if (url === 'refused.example:80')
        return void socket.end('HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n');
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      socket.once('data', () =>
        socket.end(`HTTP/1.1 200 OK\r\n\r\n${url} ${headers['proxy-authorization']}`),
      );
    });
    const env = {
      http_proxy: `http://ann:p%40ss@127.0.0.1:${(await listen(earlier)).port}`,
      no_proxy: 'a.example, 0.0.0.0/8',
    };
    const proxy = await startProxy(stage.endpoint, [], env);
    t.after(() => proxy.child.stop('SIGKILL'));
    const login = `Basic ${btoa('ann:p@ss')}`;
    assert.partialDeepStrictEqual(JSON.parse(await fetchThrough(proxy, 'http://b.example/c')), {
      url: 'http://b.example/c',
      headers: { host: 'b.example', 'proxy-authorization': login },
    });
    assert.equal(await fetchThrough(proxy, 'http://b.example:81/', '--proxytunnel'), `b.example:81 ${login}`);
    await assert.rejects(fetchThrough(proxy, 'http://refused.example/', '--proxytunnel'), /403/);
    // Linux takes 0.0.0.0 for this machine. A direct request has only a path.
    const service = await stage.serve(createServer(echo));
    for (const host of [`0.0.0.0:${plainPort}`, `127.0.0.1:${plainPort}`, service])
      assert.equal(JSON.parse(await fetchThrough(proxy, `http://${host}/c`)).url, '/c', host);
  });

  test('are not relayed by a proxy that listens on more than loopback, which is not the default', async (t) => {
    const proxy = await startProxy(stage.endpoint, ['--listen', '0.0.0.0:0']);
    t.after(() => proxy.child.stop('SIGKILL'));
    const url = `http://127.0.0.1:${plainPort}/`;
    assert.match(await fetchThrough(proxy, url), /"status":403.*only on loopback/);
    await assert.rejects(fetchThrough(proxy, url, '--proxytunnel'), /403/);
    const service = await stage.serve(createServer(echo));
    assert.match(await curl('-x', `127.0.0.2:${proxy.port}`, `http://${service}/`), /"url":"\/"/);
    await assert.rejects(curl(`http://127.0.0.2:${stage.proxy.port}/`), { code: 7 });
  });
});
