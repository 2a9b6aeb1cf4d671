/** Calls by the names of services, to real servers that a real registry knows. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { after, afterEach, before, test } from 'node:test';
import tls from 'node:tls';
import { gzipSync } from 'node:zlib';
import { type Client, type ConnectOptions, connect, type MusterError, type Registration } from '@muster/sdk';
import { interceptors, MockAgent, request, FormData as UndiciForm } from 'undici';
import { WebSocketServer } from 'ws';
import { CertificateAuthority } from '../../support/certificates.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';
import type { StartCluster, TestCluster } from './cluster.ts';

let cluster: TestCluster;
let muster: Client;
const servers: Server[] = [];

async function listen(server: Server): Promise<number> {
  servers.push(server);
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

type Running = { readonly server: Server; readonly port: number; readonly registration: Registration };

async function instance(name: string, id: string, answer: RequestListener, path = '/'): Promise<Running> {
  const server = createServer(answer);
  const port = await listen(server);
  const url = `http://127.0.0.1:${port}${path}`;
  return { server, port, registration: await muster.services.register({ name, id, url, shutdown: false }) };
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of request) text += chunk;
  return text;
}

/** Answers with what it was asked, as each of the instances does that only have to be told apart. */
const echo =
  (id: string): RequestListener =>
  async (request, response) => {
    const { method, url, headers } = request;
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ id, method, url, host: headers.host, body: await bodyOf(request) }));
  };

type Echo = { id: string; method: string; url: string; host: string; body: string };

export function callsSuite(startCluster: StartCluster): void {
  before(async () => {
    cluster = await startCluster(1);
    muster = connect({ endpoints: cluster.endpoints });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });
  afterEach(() => {
    for (const server of servers.splice(0)) {
      server.close();
      server.closeAllConnections();
    }
  });

  test('reach every instance, at the url that it has registered', async () => {
    const a = await instance('orders', 'a', echo('a'));
    const b = await instance('orders', 'b', echo('b'), '/shop/');
    const seen = new Map<string, Echo>();
    for (let i = 0; i < 40; i++) {
      const answer = await muster.fetch('http://orders.muster/v1/orders/42?full=1', {
        method: 'POST',
        body: 'two',
      });
      assert.equal(answer.status, 200);
      assert.ok(answer instanceof Response);
      const echoed = (await answer.json()) as Echo;
      seen.set(echoed.id, echoed);
    }
    const asked = { method: 'POST', body: 'two' };
    assert.deepEqual(seen.get('a'), {
      id: 'a',
      url: '/v1/orders/42?full=1',
      host: `127.0.0.1:${a.port}`,
      ...asked,
    });
    assert.deepEqual(seen.get('b'), {
      id: 'b',
      url: '/shop/v1/orders/42?full=1',
      host: `127.0.0.1:${b.port}`,
      ...asked,
    });
  });

  test('go to the instances of a view, and to the same one for one affinity', async () => {
    for (const id of ['a', 'b', 'c']) await instance('carts', id, echo(id));
    await using carts = await muster.services.discover('carts');
    const askedOf = async (affinity: string) => {
      const answers = Array.from({ length: 5 }, () => carts.fetch('/mine', { affinity }));
      const ids = await Promise.all(
        answers.map(async (answer) => ((await (await answer).json()) as Echo).id),
      );
      assert.equal(new Set(ids).size, 1);
      assert.equal(carts.pick({ affinity }).id, ids[0]);
      return ids[0];
    };
    const owners = await Promise.all(Array.from({ length: 20 }, (_, i) => askedOf(`customer ${i}`)));
    assert.equal(new Set(owners).size, 3);
    assert.match(carts.explain().last?.why ?? '', /affinity/);
    // A server often passes on the path that it was asked for.
    const outside = await instance('outside', 'x', echo('x'));
    const host = `127.0.0.1:${outside.port}`;
    for (const path of [`//${host}/x`, `/\\${host}/x`, `/\t/${host}/x`])
      assert.match(((await (await carts.fetch(path)).json()) as Echo).id, /^[abc]$/, path);
    for (const url of [`http://${host}/x`, ` //${host}/x`, `\\\\${host}/x`, new URL(`http://${host}`)])
      await assert.rejects(carts.fetch(url), { code: 'BAD_REQUEST', message: /expected a path/ });
    assert.equal((await carts.fetch(new Request('http://carts.muster/mine'))).status, 200);
  });

  test('say which services there are when nobody has the name, and why nobody can be called', async () => {
    await instance('userService', 'a', echo('a'));
    await instance('billing', 'a', echo('a'));
    await assert.rejects(muster.fetch('http://biling.muster/'), {
      name: 'MusterError',
      code: 'NO_INSTANCE',
      message:
        /^no instance of biling is registered; there are .*billing.* in the namespace \S+\. Did you mean billing\?/,
    });
    await assert.rejects(muster.fetch('http://userService.muster/'), {
      message: /userService.*: host names are lowercase, so call it as .*discover\('userService'\)/,
    });
    await using filtered = await muster.services.discover('billing', { tag: ['absent'] });
    await assert.rejects(filtered.fetch('/'), { message: /or none matches the filter of this view$/ });
    // A name that cannot be one is refused, and nothing else of this client hears of it.
    await assert.rejects(muster.fetch('http://_x.muster/'), {
      code: 'BAD_REQUEST',
      message: /a service's name/,
    });
    await assert.rejects(muster.services.discover('billing', { zone: '' }), { code: 'BAD_REQUEST' });
    assert.equal((await muster.fetch('http://billing.muster/')).status, 200);
    // A gateway that has lost its member asks its clients to move.
    assert.match(muster.status().state, /^(open|draining)$/);
    const idle = await instance('idle', 'a', echo('a'));
    await idle.registration.update({ status: 'maintenance' });
    await assert.rejects(muster.fetch('http://idle.muster/'), {
      message: 'no instance of idle can be called (a: its status is maintenance)',
    });
    await muster.services.register({
      name: 'cache',
      id: 'a',
      url: 'redis://127.0.0.1:6379',
      shutdown: false,
    });
    await assert.rejects(muster.fetch('http://cache.muster/'), {
      message: 'cache/a is registered with redis://127.0.0.1:6379: expected an http or https url',
    });
    await using view = await muster.services.discover('biling');
    assert.throws(() => view.pick(), { message: 'no instance of biling is registered' });
    await view.close();
    await assert.rejects(view.fetch('/'), { code: 'CLOSED' });
  });

  test('all reach an instance beside others that cannot be called over HTTP', async () => {
    await instance('mixed', 'a', echo('a'));
    const url = 'redis://127.0.0.1:6379';
    for (const id of ['b', 'c', 'd'])
      await muster.services.register({ name: 'mixed', id, url, shutdown: false });
    for (let i = 0; i < 600; i++) assert.equal((await muster.fetch('http://mixed.muster/')).status, 200);
  });

  test('are repeated elsewhere when nothing was sent, and after that where it does no harm', async () => {
    const dead = await instance('stock', 'dead', echo('dead'));
    await instance('stock', 'alive', echo('alive'));
    dead.server.close();
    for (let i = 0; i < 10; i++) {
      const answer = await muster.fetch('http://stock.muster/', { method: 'POST', body: 'x' });
      assert.equal(((await answer.json()) as Echo).id, 'alive');
    }

    let broken = 0;
    const breaks: RequestListener = async (request) => {
      await bodyOf(request);
      broken++;
      request.socket.destroy();
    };
    await instance('prices', 'breaks', breaks);
    await instance('prices', 'works', echo('works'));
    const ask = async (init: RequestInit) => {
      // Fewer than the failures in a row after which it would not be asked.
      for (const until = broken + 1; broken < until;) {
        const answer = await muster.fetch('http://prices.muster/', init);
        const { id, body } = (await answer.json()) as Echo;
        assert.deepEqual([id, body], ['works', init.body ?? '']);
      }
    };
    await ask({});
    await ask({ method: 'PUT', body: 'a price' });
    await ask({ method: 'POST', body: 'an order', headers: { 'Idempotency-Key': '7' } });
    await assert.rejects(ask({ method: 'POST', body: 'an order' }), { message: 'fetch failed' });
  });

  test('all reach the one instance that listens, although only half of the others are left out', async () => {
    await instance('sparse', 'alive', echo('alive'));
    const dead = await Promise.all([...'abcdefgh'].map((id) => instance('sparse', id, echo(id))));
    for (const { server } of dead) server.close();
    const call = () => muster.fetch('http://sparse.muster/').then((response) => response.text());
    // Until an instance has been tried, nothing tells it from the one that listens.
    for (let i = 0; i < 100; i++) await call().catch(() => {});
    for (let i = 0; i < 600; i++) await call();
  });

  test('are repeated with the whole of a body that can be read twice', async () => {
    let requests = 0;
    const breaksFirst: RequestListener = async (asked, response) => {
      const text = await bodyOf(asked);
      if (requests++ % 2 === 0) asked.socket.destroy();
      else response.end(text);
    };
    for (const id of ['a', 'b']) await instance('twice', id, breaksFirst);
    // undici's pools take only its own forms.
    const form = new UndiciForm();
    form.set('field', 'content');
    for (const body of [new TextEncoder().encode('content').buffer, new Blob(['content']), form]) {
      const answer = await muster.dispatcher.request({
        origin: 'http://twice.muster',
        path: '/',
        method: 'PUT',
        body,
      });
      assert.match(await answer.body.text(), /content(\r|$)/);
    }
    assert.equal(requests, 6);
  });

  test('are not repeated for an idempotency key that is empty', async () => {
    let received = 0;
    const breaks: RequestListener = (request) => {
      received++;
      request.socket.destroy();
    };
    for (const id of ['a', 'b']) await instance('refunds', id, breaks);
    const attempts = async (headers: Record<string, string> | string[]) => {
      received = 0;
      const { dispatcher } = muster;
      await assert.rejects(request('http://refunds.muster/', { method: 'POST', headers, dispatcher }));
      return received;
    };
    assert.equal(await attempts(['accept', '*/*', 'X-Idempotency-Key', '7']), 2);
    assert.equal(await attempts({ 'Idempotency-Key': '' }), 1);
    assert.equal(await attempts(['Idempotency-Key', ' ']), 1);
    assert.equal(await attempts(['vary', 'Idempotency-Key', 'accept', '*/*']), 1);
  });

  test("follow a redirect without repeating the instance's path prefix", async () => {
    const redirects: RequestListener = (request, response) => {
      if (request.url === '/pre/start') response.writeHead(302, { Location: request.headers['x-to'] });
      response.end(request.url);
    };
    await instance('moved', 'a', redirects, '/pre');
    const dispatcher = muster.dispatcher.compose(interceptors.redirect({ maxRedirections: 1 }));
    const url = 'http://moved.muster/start';
    for (const [location, expected] of Object.entries({
      '/pre/next?a=1': '/pre/next?a=1',
      '/pre?a=1': '/pre/?a=1',
      next: '/pre/next',
      '/present': '/pre/present',
      '/pre//other.invalid/': '/pre//other.invalid/',
      '/pre/\\other.invalid/': '/pre//other.invalid/',
    })) {
      const headers = { 'x-to': location };
      assert.equal(await (await muster.fetch(url, { headers })).text(), expected);
      assert.equal(await (await request(url, { headers, dispatcher })).body.text(), expected);
    }
  });

  test('stream up and down, and end at the server when they are aborted', async () => {
    const hungUp = Promise.withResolvers<void>();
    await instance('videos', 'a', (request, response) => {
      if (request.method === 'POST') return void request.pipe(response);
      response.write('first');
      response.on('close', () => hungUp.resolve());
    });
    const body = new Blob(['one', 'two', 'three']).stream();
    const init = { method: 'POST', body, duplex: 'half' } as RequestInit;
    assert.equal(await (await muster.fetch('http://videos.muster/', init)).text(), 'onetwothree');

    const controller = new AbortController();
    const endless = await muster.fetch('http://videos.muster/', { signal: controller.signal });
    const reader = endless.body?.getReader();
    assert.equal(new TextDecoder().decode((await reader?.read())?.value), 'first');
    controller.abort();
    await assert.rejects(reader?.read() as Promise<unknown>, { name: 'AbortError' });
    await hungUp.promise;
  });

  test('keep connections, and close them when the instance has left', async () => {
    const { server, registration } = await instance('mails', 'a', echo('a'));
    let connections = 0;
    const closed: Promise<unknown>[] = [];
    server.on('connection', (socket) => {
      connections++;
      closed.push(once(socket, 'close'));
    });
    // The server would close it, too, but much later.
    server.keepAliveTimeout = 60_000;
    for (let i = 0; i < 20; i++) await (await muster.fetch('http://mails.muster/')).text();
    // As with Node's own: one may not be free yet when the next call begins.
    assert.ok(connections <= 2, `${connections} connections`);
    const leftAt = performance.now();
    await registration.drain();
    await Promise.all(closed);
    stressTimeLimit(performance.now() - leftAt, 1_000);
  });

  test('check certificates for the name that the instance has registered', async (t) => {
    const authority = new CertificateAuthority();
    const { cert, key } = authority.issue({ name: 'safe' });
    const server = createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, echo('safe'));
    const port = await listen(server as unknown as Server);
    await muster.services.register({ name: 'safe', url: `https://localhost:${port}/`, shutdown: false });
    await assert.rejects(muster.fetch('https://safe.muster/'), { message: 'fetch failed' });
    const usual = tls.getCACertificates('default');
    t.after(() => tls.setDefaultCACertificates(usual));
    tls.setDefaultCACertificates([...usual, readFileSync(authority.cert, 'utf8')]);
    const { host } = (await (await muster.fetch('https://safe.muster/')).json()) as Echo;
    assert.equal(host, `localhost:${port}`);
    await instance('unsafe', 'a', echo('a'));
    await assert.rejects(muster.fetch('https://unsafe.muster/'), { message: /registered with http:/ });
  });

  test('trust a private authority and present a client certificate with instanceTls', async () => {
    const authority = new CertificateAuthority();
    const ca = readFileSync(authority.cert);
    const pairOf = (name: string) => {
      const { cert, key } = authority.issue({ name, hosts: [name], addresses: [] });
      return { cert: readFileSync(cert), key: readFileSync(key) };
    };
    const server = createTlsServer({ ...pairOf('vault.internal'), ca, requestCert: true }, echo('vault'));
    const url = `https://127.0.0.1:${await listen(server as unknown as Server)}`;
    await muster.services.register({ name: 'vault', url, shutdown: false });
    await instance('detour', 'a', (_req, res) =>
      res.writeHead(307, { location: 'https://vault.muster/' }).end(),
    );
    const outcome = async (options: ConnectOptions, from = 'https://vault.muster/') => {
      await using client = connect({ endpoints: cluster.endpoints, ...options });
      return await client.fetch(from).then(
        ({ status }) => String(status),
        (error) => error.cause.code,
      );
    };
    const tls = { ca, ...pairOf('caller') };
    const servername = 'vault.internal';
    assert.equal(await outcome({ instanceTls: { ...tls, servername } }), '200');
    assert.equal(await outcome({ instanceTls: { ...tls, servername } }, 'http://detour.muster/'), '200');
    assert.equal(
      await outcome({ instanceTls: ({ service }) => ({ ...tls, servername: `${service}.internal` }) }),
      '200',
    );
    assert.equal(await outcome({ instanceTls: tls }), 'ERR_TLS_CERT_ALTNAME_INVALID');
    await using named = connect({ endpoints: cluster.endpoints, instanceTls: { ...tls, servername } });
    for (const other of [{ headers: { host: 'shop.example' } }, { servername: 'shop.example' }]) {
      const { statusCode, body } = await request('https://vault.muster/', {
        dispatcher: named.dispatcher,
        ...other,
      });
      await body.dump();
      assert.equal(statusCode, 200, 'a request does not choose the name that is expected');
    }
    assert.match(
      await outcome({ instanceTls: { ca, servername } }),
      /CERTIFICATE_REQUIRED|SOCKET|ECONNRESET|EPIPE/,
    );
    // The certificates for the registry are used only for instances that have their service's certificate.
    assert.equal(await outcome({ tls }), 'SELF_SIGNED_CERT_IN_CHAIN');
    await assert.rejects(outcome({ instanceTls: { serverName: 'a' } as object }), /did you mean servername/);
  });

  test('over https all reach an instance beside ones that are unencrypted or have no usable settings', async () => {
    const authority = new CertificateAuthority();
    const { cert, key } = authority.issue({ name: 'moving' });
    const server = createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, echo('safe'));
    const url = `https://localhost:${await listen(server as unknown as Server)}`;
    for (const id of ['safe', 'unknown'])
      await muster.services.register({ name: 'moving', id, url, shutdown: false });
    for (const id of ['a', 'b', 'c']) await instance('moving', id, echo(id));
    const asked: string[] = [];
    const instanceTls = ({ id }: { id: string }) => {
      asked.push(id);
      if (id === 'unknown') throw new Error('there is no certificate for it');
      return { ca: readFileSync(authority.cert) };
    };
    await using client = connect({ endpoints: cluster.endpoints, instanceTls });
    const reached = async (scheme: string) => {
      const ids = new Set<string>();
      for (let i = 0; i < 200; i++)
        ids.add(((await (await client.fetch(`${scheme}://moving.muster/`)).json()) as Echo).id);
      return [...ids].sort();
    };
    assert.deepEqual(await reached('https'), ['safe']);
    assert.deepEqual(asked.sort(), ['safe', 'unknown'], 'one failure leaves the instance out');
    assert.ok((await reached('http')).includes('a'));
  });

  test('reach an instance that registered an address and a port', async () => {
    const port = await listen(createServer(echo('a')));
    await muster.services.register({ name: 'bare', address: '127.0.0.1', port, shutdown: false });
    assert.equal((await muster.fetch('http://bare.muster/')).status, 200);
  });

  test('accept a Request or null as the second argument, as fetch does', async () => {
    await instance('proxied', 'a', echo('a'));
    const incoming = new Request('http://front/', { method: 'POST', body: 'an order' });
    const { method, body } = (await (await muster.fetch('http://proxied.muster/', incoming)).json()) as Echo;
    assert.deepEqual([method, body], ['POST', 'an order']);
    assert.equal((await muster.fetch('http://proxied.muster/', null as never)).status, 200);
  });

  test('leave other hosts to the dispatcher that the request names', async () => {
    const dispatcher = new MockAgent();
    dispatcher.get('http://outside.invalid').intercept({ path: '/' }).reply(200, 'by proxy');
    const response = await muster.fetch('http://outside.invalid/', { dispatcher } as never);
    assert.equal(await response.text(), 'by proxy');
  });

  test('carry forms, large uploads, redirects, compression and repeated headers', async () => {
    await instance('files', 'a', async (request, response) => {
      const body = await bodyOf(request);
      if (request.url === '/old') return void response.writeHead(307, { location: '/new' }).end();
      response.setHeader('content-type', request.headers['content-type'] ?? '');
      response
        .writeHead(200, { 'content-encoding': 'gzip', 'set-cookie': ['a=1', 'b=2'] })
        .end(gzipSync(body));
    });
    const text = 'x'.repeat(1_000_000);
    const form = new FormData();
    form.set('file', new Blob([text]), 'large.txt');
    const uploaded = await muster.fetch('http://files.muster/', { method: 'PUT', body: form });
    assert.ok((await ((await uploaded.formData()).get('file') as File).text()) === text);
    const moved = await muster.fetch('http://files.muster/old', { method: 'POST', body: 'again' });
    assert.deepEqual(
      [moved.url, moved.headers.getSetCookie(), await moved.text()],
      ['http://files.muster/new', ['a=1', 'b=2'], 'again'],
    );
  });

  test('take a Node stream past a dead instance, and work with the interceptors of undici', async () => {
    (await instance('logs', 'dead', echo('dead'))).server.close();
    await instance('logs', 'alive', echo('alive'));
    const dispatcher = muster.dispatcher.compose(interceptors.responseError());
    // Of two concurrent requests, each instance gets one.
    const upload = async () => {
      const body = Readable.from(['one', 'two']);
      const response = await request('http://logs.muster/', { method: 'POST', body, dispatcher });
      return ((await response.body.json()) as Echo).body;
    };
    assert.deepEqual(await Promise.all([upload(), upload()]), ['onetwo', 'onetwo']);
    await dispatcher.close();
    await dispatcher.destroy();
    assert.equal(await upload(), 'onetwo');
  });

  test('do not retry or blame the instance when the caller aborts or its upload fails', async () => {
    let requests = 0;
    let onRequest = (_closed: Promise<unknown>) => {};
    for (const id of ['a', 'b']) {
      await instance('slow', id, (request, response) => {
        requests++;
        request.resume();
        onRequest(once(response, 'close'));
      });
    }
    await using slow = await muster.services.discover('slow');
    for (let i = 0; i < 12; i++) {
      const controller = new AbortController();
      const upload = new TransformStream();
      const writer = upload.writable.getWriter();
      void writer.write(new Uint8Array(1));
      const closed = new Promise((resolve) => {
        onRequest = (closing) => {
          resolve(closing);
          if (i < 6) controller.abort();
          else void writer.abort(new Error('the disk failed'));
        };
      });
      const init = { method: 'PUT', body: upload.readable, duplex: 'half', affinity: 'one' } as RequestInit;
      await assert.rejects(slow.fetch('/', { ...init, signal: controller.signal }));
      await closed;
    }
    assert.equal(requests, 12);
    for (const { why, inFlight } of slow.explain().instances)
      assert.deepEqual([why, inFlight], ['serving', 0]);
  });

  test('finish a response, and close a WebSocket in order, after their instance has drained', async () => {
    const { server, registration } = await instance('feeds', 'a', (_, response) => response.write('one'));
    new WebSocketServer({ server });
    const socket = new WebSocket('ws://feeds.muster/', { dispatcher: muster.dispatcher } as never);
    const closed = once(socket, 'close', { signal: AbortSignal.timeout(50_000) }) as Promise<[CloseEvent]>;
    await once(socket, 'open');
    const [[, open], response] = await Promise.all([
      once(server, 'request'),
      muster.fetch('http://feeds.muster/'),
    ]);
    const { waiting, stillCalled } = await registration.drain({ waitForObservers: true });
    assert.deepEqual([waiting, stillCalled], [0, [{ instance: 'a', reason: 'last resort', callers: 1 }]]);
    open.end('two');
    assert.equal(await response.text(), 'onetwo');
    const [{ code }] = await closed;
    assert.equal(code, 1001);
  });

  stressTest('reach more services than a member would let one client watch', async () => {
    const { port } = await instance('many', 'a', echo('a'));
    const names = Array.from({ length: 260 }, (_, i) => `many-${i}`);
    const init = {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ url: `http://127.0.0.1:${port}`, ttl: 60 }),
    };
    const at = (name: string) => `${cluster.endpoints[0]}/v1/services/${name}/instances/a`;
    for (const name of names) assert.equal((await fetch(at(name), init)).ok, true);
    const callEach = async (client: Client, count = names.length) => {
      for (const name of names.slice(0, count))
        assert.equal((await client.fetch(`http://${name}.muster/`)).status, 200);
    };
    await callEach(muster);
    // It follows those of which it has no view of their own, too.
    const last = names.at(-1) as string;
    await fetch(at(last), { ...init, method: 'PATCH', body: '{"status":"maintenance"}' });
    let answer: Response | MusterError;
    do {
      answer = await muster.fetch(`http://${last}.muster/`).catch((error) => error);
    } while (answer instanceof Response);
    assert.equal(answer.code, 'NO_INSTANCE');

    // Nor does it have to be one who may see all services.
    const admin = async (what: string, body: object, token = '') => {
      const headers = { authorization: token };
      const init = { method: 'POST', body: JSON.stringify(body), ...(token && { headers }) };
      const answer = await fetch(`${cluster.endpoints[0]}/v3/auth/${what}`, init);
      assert.equal(answer.status, 200, what);
      return (await answer.json()) as { token: string };
    };
    const [key, range_end] = ['-', '.'].map((end) => btoa(`/muster/default/services/many${end}`));
    const password = 'long enough';
    for (const name of ['root', 'ann']) await admin('user/add', { name, password });
    await admin('role/add', { name: 'many' });
    await admin('role/grant', { name: 'many', perm: { permType: 'READ', key, range_end } });
    await admin('user/grant', { user: 'ann', role: 'many' });
    await admin('user/grant', { user: 'root', role: 'root' });
    await admin('enable', {});
    try {
      await using ann = connect({ endpoints: cluster.endpoints, auth: { name: 'ann', password } });
      await callEach(ann, 140);
    } finally {
      await admin('disable', {}, (await admin('authenticate', { name: 'root', password })).token);
    }
  });

  test('are made by each fetch and WebSocket of the process once they are installed', async () => {
    const { server } = await instance('chat', 'a', echo('a'));
    new WebSocketServer({ server }).on('connection', (socket) => socket.send('hi'));
    const own = connect({ endpoints: cluster.endpoints });
    await assert.rejects(fetch('http://chat.muster/'), { message: 'fetch failed' });
    const uninstall = own.install();
    assert.equal(((await (await fetch('http://chat.muster/')).json()) as Echo).id, 'a');
    assert.equal((await fetch(`${cluster.endpoints[0]}/version`)).status, 200);
    const socket = new WebSocket('ws://chat.muster/room');
    const [{ data }] = (await once(socket, 'message')) as [MessageEvent];
    assert.equal(data, 'hi');
    socket.close();
    uninstall();
    await assert.rejects(fetch('http://chat.muster/'), { message: 'fetch failed' });
    own.install();
    assert.equal((await fetch('http://chat.muster/')).status, 200);
    await own.close();
    await assert.rejects(fetch('http://chat.muster/'), { message: 'fetch failed' });
  });
}
