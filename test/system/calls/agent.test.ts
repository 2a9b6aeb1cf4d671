/** Calls by name through `node:http`, to real servers that a real registry knows. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http, { type ClientRequest, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import https from 'node:https';
import { type AddressInfo, createServer as createTcpServer, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { after, afterEach, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Client, connect, MusterError } from '@muster/sdk';
import { WebSocket, WebSocketServer } from 'ws';
import { CertificateAuthority } from '../../support/certificates.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

type Options = https.RequestOptions & { readonly affinity?: string };
type Echo = { id: string; url: string; headers: Record<string, string>; bytes: number };

const QUIET = { info() {}, warn() {} };

let cluster: MusterCluster;
let muster: Client;
const servers: Server[] = [];

const echo =
  (id: string): RequestListener =>
  async (request, response) => {
    const { url, headers } = request;
    response.end(JSON.stringify({ id, url, headers, bytes: (await text(request)).length }));
  };

async function listen(server: Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

const register = (name: string, id: string, url: string) =>
  muster.services.register({ name, id, url, shutdown: false });

async function instance(name: string, id: string, listener = echo(id), path = '') {
  const server = http.createServer(listener);
  const port = await listen(server);
  return { server, port, registration: await register(name, id, `http://127.0.0.1:${port}${path}`) };
}

/** Registers an instance at a port that refuses connections. */
const deadInstance = (name: string, id: string) => register(name, id, 'http://127.0.0.1:1');

const begin = (url: string, options: Options = {}) =>
  (url.startsWith('https:') ? https : http).request(url, { agent: muster.agent, ...options });

const responseTo = async (request: ClientRequest) => (await once(request, 'response'))[0] as IncomingMessage;
const echoOf = async (request: ClientRequest) => JSON.parse(await text(await responseTo(request))) as Echo;
const call = (url: string, options?: Options, body?: string) => echoOf(begin(url, options).end(body));

/** Returns the ids of the instances that answer a number of calls, each once. */
async function reached(url: string, options?: Options): Promise<string[]> {
  const ids = new Set<string>();
  for (let i = 0; i < 40; i++) ids.add((await call(url, options)).id);
  return [...ids].sort();
}

describe('muster.agent', () => {
  before(async () => {
    cluster = await startMuster(1);
    muster = connect({ endpoints: cluster.endpoints, logger: QUIET });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });
  afterEach(() => {
    for (const server of servers.splice(0)) server.close().closeAllConnections();
  });

  test('chooses an instance for each request, on kept connections, and by affinity', async () => {
    let connections = 0;
    for (const id of ['a', 'b']) (await instance('orders', id)).server.on('connection', () => connections++);
    await until(async () => (await reached('http://orders.muster/')).length === 2);
    assert.ok(connections <= 4, `${connections} connections`);
    assert.equal((await reached('http://orders.muster/', { affinity: 'ann' })).length, 1);
    assert.ok(muster.agent instanceof http.Agent);
  });

  test('addresses the request to the instance, however its head was made', async () => {
    const { port } = await instance('based', 'a', echo('a'), '/shop');
    const host = `127.0.0.1:${port}`;
    const foreign = { 'muster-service': 'default/other@x' };
    const requests = [
      () => begin('http://based.muster:81/x?y', { method: 'POST', headers: foreign }),
      () =>
        begin('http://based.muster/x?y', { method: 'POST', headers: { expect: '100-continue', ...foreign } }),
      () => begin('http://based.muster/x?y', { method: 'POST', headers: ['Host', 'based.muster'] }),
      () => {
        const request = begin('http://based.muster/x?y', { method: 'POST', headers: foreign });
        request.flushHeaders();
        return request;
      },
    ];
    // The first of two requests at once gets the kept connection, and the second waits for a new one.
    for (const make of requests) {
      const both = [make(), make()];
      for (const { url, headers, bytes } of await Promise.all(both.map((one) => echoOf(one.end('four'))))) {
        assert.deepEqual(
          [url, headers.host, headers['muster-service'], bytes],
          ['/shop/x?y', host, `default/based@${host}`, 4],
        );
      }
    }
    const proxied = await call('http://based.muster/', { headers: { host: 'shop.example' } });
    assert.equal(proxied.headers.host, 'shop.example');
    await assert.rejects(call('http://based.muster', { path: '/..%2f..%2fx' }), { code: 'BAD_REQUEST' });
  });

  test("removes the instance's base path from a redirect", async () => {
    await instance('moved', 'a', (_, res) => res.writeHead(302, { Location: '/shop/new' }).end(), '/shop');
    const response = await responseTo(begin('http://moved.muster/old').end());
    assert.equal(response.resume().headers.location, '/new');
    assert.ok(response.rawHeaders.includes('/new'));
  });

  test('takes a whole upload past instances that refuse connections', async () => {
    for (const id of ['x', 'y', 'z']) await deadInstance('uploads', id);
    await instance('uploads', 'a');
    const upload = async () => {
      const request = begin('http://uploads.muster/', { method: 'POST' });
      const chunks = Readable.from(Array.from({ length: 50 }, () => Buffer.alloc(20_000, 'x')));
      return (await Promise.all([echoOf(request), pipeline(chunks, request)]))[0].bytes;
    };
    assert.deepEqual(new Set(await Promise.all(Array.from({ length: 12 }, upload))), new Set([1_000_000]));
  });

  test('connects to another instance while one does not complete a handshake', async (t) => {
    const accepted: Socket[] = [];
    const silent = createTcpServer((socket) => accepted.push(socket.resume().on('error', () => {})));
    t.after(() => accepted.map((socket) => socket.destroy()) && silent.close());
    await once(silent.listen(0, '127.0.0.1'), 'listening');
    await register('slow', 'silent', `https://127.0.0.1:${(silent.address() as AddressInfo).port}`);
    await instance('slow', 'a');
    let key = 0;
    await until(async () => {
      assert.equal((await call('http://slow.muster/', { method: 'POST', affinity: `${key++}` })).id, 'a');
      return accepted.length > 0;
    });
    assert.equal(accepted[0]?.destroyed, false, 'the call has not waited for the attempt to time out');
  });

  // http-proxy 1.18.1 pipes the body at once, and emits `proxyReq` at this event (lib/http-proxy/passes/web-incoming.js).
  test('lets a listener for the socket set headers, although the body was piped before', async () => {
    await instance('piped', 'a');
    const request = begin('http://piped.muster/', { method: 'POST' });
    request.on('socket', () => request.setHeader('x-user', 'ann'));
    Readable.from(['four']).pipe(request);
    const { headers, bytes } = await echoOf(request);
    assert.deepEqual([headers['x-user'], bytes], ['ann', 4]);
  });

  // http-proxy-middleware 3.0.11 writes a parsed body in this way (`fixRequestBody`), while the consumed one is piped.
  test('sends what a listener for the socket writes after what was written at once, and before what is piped', async () => {
    await instance('ordered', 'a', (req, res) => req.pipe(res));
    const request = begin('http://ordered.muster/', { method: 'POST' });
    request.write('1');
    request.on('socket', () => request.write('2'));
    Readable.from(['3']).pipe(request);
    assert.equal(await text(await responseTo(request)), '123');
  });

  let timeout = new AbortController();
  const faults: Record<string, RequestListener> = {
    'answers 500': (_, res) => res.writeHead(500).end(),
    'drops the connection': (req) => req.socket.destroy(),
    'cuts the body': (req, res) =>
      res.writeHead(200, { 'content-length': 9 }).write('x', () => req.socket.end()),
    'hangs until the timeout': () => timeout.abort(new DOMException('too slow', 'TimeoutError')),
  };
  for (const [i, [fault, listener]] of Object.entries(faults).entries()) {
    test(`ejects an instance that ${fault}`, async () => {
      const name = `faulty-${i}`;
      let received = 0;
      await instance(name, 'bad', (req, res) => ++received && listener(req, res));
      await instance(name, 'good');
      const affinities = Array.from({ length: 100 }, (_, key) => `${key}`);
      for (const affinity of affinities) {
        timeout = new AbortController();
        await call(`http://${name}.muster/`, { affinity, signal: timeout.signal }).catch(() => {});
      }
      assert.ok(received >= 1 && received <= 12, `it got ${received} requests`);
    });
  }

  test('does not blame an instance for a response that the caller abandons', async () => {
    for (const id of ['a', 'b'])
      await instance('endless', id, (_, res) => res.setHeader('id', id).write('x'));
    const ids = new Set<unknown>();
    for (let i = 0; i < 30; i++) {
      const request = begin('http://endless.muster/', { affinity: 'ann' }).end();
      ids.add((await responseTo(request)).destroy().headers.id);
      await new Promise((resolve) => request.once('close', resolve));
    }
    assert.equal(ids.size, 1);
  });

  test('completes a request to an instance that drains, and then closes its connections', async () => {
    const held = Promise.withResolvers<http.ServerResponse>();
    const a = await instance('leaving', 'a', (req, res) =>
      req.url === '/held' ? held.resolve(res) : echo('a')(req, res),
    );
    const slow = echoOf(begin('http://leaving.muster/held').end());
    await call('http://leaving.muster/');
    await instance('leaving', 'b');
    a.server.keepAliveTimeout = 0;
    const drained = a.registration.drain();
    await until(async () => (await reached('http://leaving.muster/')).join() === 'b');
    (await held.promise).end('{"id":"a"}');
    assert.equal((await slow).id, 'a');
    await drained;
    await until(async () => (await promisify(a.server.getConnections).call(a.server)) === 0);
  });

  test("closes an idle connection before the instance's keep-alive timeout", async () => {
    const { server } = await instance('idle', 'a');
    // The server announces 2 s, but would keep the connection for much longer.
    Object.assign(server, { keepAliveTimeout: 2000, keepAliveTimeoutBuffer: 600_000 });
    const accepted = once(server, 'connection');
    await call('http://idle.muster/');
    await once((await accepted)[0], 'end');
  });

  /** Like uvicorn, it announces no timeout. Its own timeout ends each connection just as a second request arrives. */
  async function closingInstance(name: string) {
    const used = new WeakSet<Socket>();
    const made = await instance(name, 'a', (req, res) => {
      if (used.has(req.socket))
        return void (req.url === '/reset' ? req.socket.resetAndDestroy() : req.socket.destroy());
      used.add(req.socket);
      if (req.url !== '/hang') echo('a')(req, res);
    });
    made.server.keepAliveTimeout = 0;
    return made;
  }

  test('sends no POST over a connection that has been idle for a second, and neither does fetch', async () => {
    await closingInstance('quiet');
    const post = { method: 'POST' };
    const both = () =>
      Promise.all([
        call('http://quiet.muster/', post),
        muster.fetch('http://quiet.muster/', post).then((response) => response.json()),
      ]);
    await both();
    await sleep(1000);
    await both();
    // The process is blocked, so no timer closes the connection.
    await call('http://quiet.muster/').then(() => sleep(0));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
    await call('http://quiet.muster/', post);
  });

  test('repeats a GET that meets the end of an idle connection, also at the only instance, as fetch does', async () => {
    const { port } = await closingInstance('closing');
    for (const path of ['/end', '/reset', '/end']) {
      const url = `http://closing.muster${path}`;
      for (const headers of [{ 'x-user': 'ann' }, ['Host', 'closing.muster', 'X-User', 'ann']]) {
        const echoed = await call(url, { headers });
        assert.deepEqual(
          [echoed.url, echoed.headers.host, echoed.headers['x-user']],
          [path, `127.0.0.1:${port}`, 'ann'],
        );
      }
      for (let i = 0; i < 2; i++) assert.equal((await (await muster.fetch(url)).json()).id, 'a');
    }
  });

  test('repeats no request that is unsafe to repeat, and ends a repeated one when asked', async () => {
    let onHang = () => {};
    const { server } = await closingInstance('careful');
    server.on('request', (req) => req.url === '/hang' && !req.socket.destroyed && onHang());
    const url = 'http://careful.muster/';
    /** Leaves an idle connection, unless this machine takes too long. */
    const warm = () => call(url).then(() => sleep(0));
    for (const [method, body] of [['POST'], ['PUT', 'four']]) {
      await until(async () => {
        await warm();
        const request = begin(url, { method }).end(body);
        const outcome = await echoOf(request).catch((error) => error.code);
        if (request.reusedSocket) assert.equal(outcome, 'ECONNRESET');
        return request.reusedSocket;
      });
    }
    await warm();
    const aborted = new AbortController();
    onHang = () => aborted.abort();
    await assert.rejects(call(`${url}hang`, { signal: aborted.signal }), { name: 'AbortError' });
    await warm();
    const slow = begin(`${url}hang`, { timeout: 200 }).end();
    await assert.rejects(
      responseTo(slow.on('timeout', () => slow.destroy(new Error('too slow')))),
      /too slow/,
    );
  });

  test('fails with NO_INSTANCE, or with the last failure to connect', async () => {
    await assert.rejects(call('http://nobody.muster/'), { name: 'MusterError', code: 'NO_INSTANCE' });
    await deadInstance('dead', 'x');
    await assert.rejects(call('http://dead.muster/'), { code: 'ECONNREFUSED', message: /after waiting/ });
  });

  test('honours an abort and a timeout while the registry is away', async () => {
    await using away = connect({ endpoints: 'http://127.0.0.1:1', logger: QUIET });
    const { agent } = away;
    for (const signal of [AbortSignal.abort(), AbortSignal.timeout(10)])
      await assert.rejects(call('http://orders.muster/', { agent, signal }), { name: 'AbortError' });
    const request = begin('http://orders.muster/', { agent, timeout: 10 }).end();
    request.on('timeout', () => request.destroy(new Error('too slow')));
    await assert.rejects(responseTo(request), /too slow/);
  });

  test("checks an instance's certificate with instanceTls or the request's options", async () => {
    const authority = new CertificateAuthority();
    const ca = readFileSync(authority.cert);
    const { cert, key } = authority.issue({ name: 'safe' });
    const server = https.createServer({ cert: readFileSync(cert), key: readFileSync(key) }, echo('safe'));
    const port = await listen(server);
    await register('safe', 'a', `https://localhost:${port}`);
    await assert.rejects(call('https://safe.muster/'), { code: /CERT|SIGNATURE/ });
    assert.equal((await call('https://safe.muster/', { ca })).headers.host, `localhost:${port}`);
    await assert.rejects(call('https://safe.muster/'), { code: /CERT|SIGNATURE/ });
    await using trusting = connect({ endpoints: cluster.endpoints, instanceTls: { ca } });
    for (const url of ['https://safe.muster/', 'http://safe.muster/'])
      assert.equal(
        (await call(url, { agent: trusting.agent, headers: { host: 'shop.example' } })).id,
        'safe',
      );
    await instance('unsafe', 'a');
    await assert.rejects(call('https://unsafe.muster/'), /registered with http:/);
    assert.equal((await call(`https://localhost:${port}/`, { ca })).id, 'safe');
  });

  test('carries a WebSocket', async () => {
    const { server } = await instance('chat', 'a');
    new WebSocketServer({ server }).on('connection', (peer) => peer.on('message', (data) => peer.send(data)));
    const socket = new WebSocket('ws://chat.muster/', { agent: muster.agent });
    await once(socket, 'open');
    socket.send('hello');
    assert.equal(String((await once(socket, 'message'))[0]), 'hello');
    socket.close();
    await once(socket, 'close');
  });

  test("fails a WebSocket with a message that a proxy can use as a close frame's reason", async () => {
    const name = 'nobody'.repeat(10);
    await deadInstance('listed'.repeat(10), 'x');
    await using away = connect({ endpoints: 'http://127.0.0.1:1', timeout: '1s', logger: QUIET });
    const lookup: Options['lookup'] = (host, _options, done) =>
      done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' }), '');
    const ways = {
      NO_INSTANCE: { agent: muster.agent },
      DEADLINE: { agent: away.agent },
      ENOTFOUND: { lookup },
    };
    for (const [code, options] of Object.entries(ways)) {
      const [error] = await once(new WebSocket(`ws://${name}.muster/`, options), 'error');
      assert.deepEqual([error.code, error instanceof MusterError], [code, code !== 'ENOTFOUND']);
      assert.ok(error.message.includes(name) && Buffer.byteLength(error.message) <= 123, error.message);
    }
  });

  test('leaves other hosts to the global agents, with their default ports', async () => {
    const port = await listen(http.createServer(echo('plain')));
    const { headers } = await call(`http://127.0.0.1:${port}/`);
    assert.deepEqual(headers, { host: `127.0.0.1:${port}`, connection: 'keep-alive' });
    const portOf = (url: string) =>
      new Promise((resolve) => {
        const request = begin(url).on('error', () => {});
        const agent = url.startsWith('https:') ? https.globalAgent : http.globalAgent;
        resolve([request.getHeader('host'), Object.keys(agent.sockets).at(-1)?.split(':')[1]]);
        request.destroy();
      });
    assert.deepEqual(await portOf('http://127.0.0.9/'), ['127.0.0.9', '80']);
    assert.deepEqual(await portOf('https://127.0.0.9/'), ['127.0.0.9', '443']);
  });

  test('is what the global agents use after install(), also past HTTP_PROXY', async () => {
    await instance('global', 'a');
    const proxy = await listen(http.createServer(echo('proxy')));
    const source = `
      import http from 'node:http';
      import { json } from 'node:stream/consumers';
      import { connect } from '@muster/sdk';
      const muster = connect({ endpoints: '${cluster.endpoints[0]}' });
      const get = (url, agent) => new Promise((done) => http.get(url, { agent }, (res) => done(json(res))));
      const say = ({ id, url, headers }) => console.log(id, url, 'proxy-authorization' in headers);
      const off = muster.install();
      for (const agent of [undefined, muster.agent])
        for (const url of ['http://global.muster/x', 'http://other.example/x']) say(await get(url, agent));
      off();
      say(await get('http://global.muster/x'));
      await muster.close();`;
    const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: `http://ann:secret@127.0.0.1:${proxy}` };
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', source], {
      cwd: import.meta.dirname,
      env,
    });
    const installed = ['a /x false', 'proxy http://other.example/x true'];
    assert.deepEqual(stdout.trim().split('\n'), [
      ...installed,
      ...installed,
      'proxy http://global.muster/x true',
    ]);
  });

  test('is named as the remedy when a library looks a service up in DNS', async () => {
    const warnings: string[] = [];
    await using _ = connect({
      endpoints: cluster.endpoints,
      logger: { ...QUIET, warn: (text) => warnings.push(text) },
    });
    const lookup: Options['lookup'] = (host, _options, done) =>
      done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' }), '');
    for (const url of ['http://bypassed.muster/', 'https://bypassed.muster/']) {
      await assert.rejects(call(url, { agent: false, lookup }), {
        code: 'ENOTFOUND',
        message: /muster\.agent/,
      });
    }
    await assert.rejects(call('http://other.example/', { agent: false, lookup }), { message: /example$/ });
    assert.equal(warnings.length, 1);
    assert.match(warnings[0] as string, /bypassed\.muster was looked up in DNS/);
  });
});
