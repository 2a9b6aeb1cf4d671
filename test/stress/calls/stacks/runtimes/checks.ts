/** Runs on Bun and on Deno, in a project with the packed SDK. It names each check that fails, and must exit by itself. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http, { type RequestListener } from 'node:http';
import https from 'node:https';
import { buffer, text as textOf } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { connect, type RegisterOptions } from '@muster/sdk';
import { connect as connectAsPage } from '@muster/sdk/browser';
import { createWatchClient } from '@muster/sdk/modular';

type Handler = (request: Request) => Response | Promise<Response>;
type Server = NonNullable<RegisterOptions['server']> & { stop?(): Promise<void>; shutdown?(): Promise<void> };
const { Bun, Deno } = globalThis as unknown as Record<
  string,
  { serve(...args: unknown[]): Server } | undefined
>;
const serve = (fetch: Handler) =>
  (Bun?.serve({ port: 0, fetch }) ?? Deno?.serve({ port: 0, onListen() {} }, fetch)) as Server;
const stop = (server: Server) => server.stop?.() ?? server.shutdown?.();

const [ca, cert, key] = process.argv.slice(2).map((file) => readFileSync(file, 'utf8')) as [
  string,
  string,
  string,
];
const warnings: string[] = [];
const muster = connect({
  instanceTls: { ca },
  logger: { ...console, warn: (text) => warnings.push(text) },
});
const ECHO = 'http://echo.muster';
const POST = { method: 'POST', body: 'tea' };
const held = new EventTarget();

const echo =
  (id: string): RequestListener =>
  async (request, response) => {
    const { url, method, headers } = request;
    if (url === '/duplex') return void request.pipe(response);
    const body = String(await buffer(request));
    if (url === '/moved') response.writeHead(307, { location: '/' }).end();
    else if (url === '/cut') response.write('begun', () => response.destroy());
    else if (url === '/cut-at-once') request.socket.end('HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nbegun');
    else if (url === '/empty') response.writeHead(204, { 'set-cookie': ['a=1', 'b=2'] }).end();
    else if (url === '/gzip')
      response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('unpacked'));
    else if (url === '/held')
      response.on('close', () => held.dispatchEvent(new Event('left'))).write('begun');
    else response.end(JSON.stringify({ id, url, method, headers, body }));
  };
const servers = ['a', 'b'].map((id) => http.createServer(echo(id)).listen(0));
for (const server of servers) await muster.services.register({ name: 'echo', server, check: { http: '/' } });

const echoed = async (response: Promise<Response>) => (await response).json();
const got = (url: string, options: http.RequestOptions = {}) =>
  new Promise<string>((resolve, reject) => {
    const { request } = url.startsWith('https:') ? https : http;
    request(url, { method: 'POST', ...options }, (response) => resolve(textOf(response)))
      .on('error', reject)
      .end('tea');
  });

const CHECKS: Record<string, () => Promise<void>> = {
  async 'a watch gets a change'() {
    for await (const change of muster.watch({ key: 'greeting' })) {
      if (change.type === 'synced') await muster.kv.put('greeting', 'hello');
      if (change.type === 'put') return assert.equal(change.entry.value, 'hello');
    }
  },
  async 'calls are spread, and affinity keeps them together'() {
    await using view = await muster.services.discover('echo');
    const ids = async (init: object) =>
      new Set(
        await Promise.all(Array.from({ length: 40 }, async () => (await echoed(view.fetch('/', init))).id)),
      );
    assert.equal((await ids({})).size, 2);
    assert.equal((await ids({ affinity: 'customer-7' })).size, 1);
  },
  async "the response is the runtime's own, with every field"() {
    const response = await muster.fetch(`${ECHO}/moved`, POST);
    assert.ok(response instanceof Response);
    assert.deepEqual([response.clone().url, response.redirected, response.ok], [`${ECHO}/`, true, true]);
    assert.equal((await response.json()).body, 'tea');
    const empty = await muster.fetch(`${ECHO}/empty`);
    assert.deepEqual(
      [empty.status, await empty.text(), empty.headers.getSetCookie()],
      [204, '', ['a=1', 'b=2']],
    );
    assert.equal((await muster.fetch(`${ECHO}/moved`, { redirect: 'manual' })).status, 307);
  },
  async 'every kind of body arrives with its length'() {
    const form = new FormData();
    form.set('file', new File(['tea'], 'order.txt'));
    for (const body of ['tea', Buffer.from('tea'), new Blob(['tea']), new URLSearchParams('a=tea'), form]) {
      const init = { method: 'POST', body };
      for (const args of [[ECHO, init], [new Request(`${ECHO}/moved`, init)]] as Parameters<typeof fetch>[]) {
        const seen = await echoed(muster.fetch(...args));
        assert.match(seen.body, body === form ? /filename="order.txt".*tea/s : /tea$/);
        assert.equal(Number(seen.headers['content-length']), seen.body.length);
        if (body === form) assert.ok(seen.body.includes(seen.headers['content-type'].split('boundary=')[1]));
      }
    }
    const large = new Request(ECHO, { method: 'POST', body: 'x'.repeat(1e6) });
    assert.equal((await echoed(muster.fetch(large))).body.length, 1e6);
  },
  async 'bodies stream in both directions'() {
    for (const asRequest of [false, true]) {
      const { readable, writable } = new TransformStream();
      const writer = writable.getWriter();
      void writer.write(Buffer.from('one'));
      const args = [
        `${ECHO}/duplex`,
        { method: 'POST', body: readable, duplex: 'half' } as RequestInit,
      ] as const;
      const { body } = await (asRequest ? muster.fetch(new Request(...args)) : muster.fetch(...args));
      const reader = (body as ReadableStream).getReader();
      assert.equal(String(Buffer.from((await reader.read()).value)), 'one');
      await writer.close();
      assert.equal((await reader.read()).done, true);
    }
  },
  async 'an abort and a cancelled body reach the instance'() {
    await assert.rejects(muster.fetch(ECHO, { signal: AbortSignal.abort() }), { name: 'AbortError' });
    const aborter = new AbortController();
    const response = await muster.fetch(`${ECHO}/held`, { signal: aborter.signal });
    const left = once(held, 'left');
    aborter.abort();
    await assert.rejects(response.text(), { name: 'AbortError' });
    await left;
    const { body } = await muster.fetch(`${ECHO}/held`);
    await Promise.all([once(held, 'left'), body?.cancel()]);
  },
  async 'a POST goes on when an instance refuses the connection'() {
    await using view = await muster.services.discover('echo');
    for (const call of [
      (affinity: string) => echoed(muster.fetch(ECHO, { ...POST, affinity })),
      async (affinity: string) => JSON.parse(await got(ECHO, { agent: muster.agent, affinity } as object)),
    ]) {
      const dead = await muster.services.register({ name: 'echo', url: 'http://127.0.0.1:1' });
      while (!view.instances.some(({ id }) => id === dead.id))
        await new Promise((next) => view.on('change', next));
      let key = 0;
      while (view.pick({ affinity: `${key}` }).id !== dead.id) key++;
      assert.equal((await call(`${key}`)).body, 'tea');
      await dead.close();
    }
  },
  async 'a service without instances is NO_INSTANCE'() {
    await assert.rejects(muster.fetch('http://nobody.muster/'), { code: 'NO_INSTANCE' });
    await assert.rejects(got('http://nobody.muster/', { agent: muster.agent }), { code: 'NO_INSTANCE' });
  },
  async 'an instance with TLS is called'() {
    const server = Bun?.serve({ port: 0, tls: { cert, key }, fetch: () => new Response('safe') });
    const other =
      server ?? https.createServer({ cert, key }, (_, response) => response.end('safe')).listen(0);
    await muster.services.register({ name: 'safe', server: other });
    assert.equal(await (await muster.fetch('https://safe.muster/')).text(), 'safe');
    assert.equal(await got('https://safe.muster/', { agent: muster.agent }), 'safe');
    await (server ? stop(server) : once((other as https.Server).close(), 'close'));
  },
  async 'install() covers fetch, node:http and axios, and fetch takes the dispatcher without it'() {
    const { default: axios } = await import(String('axios'));
    assert.equal(
      (await echoed(fetch(ECHO, { ...POST, dispatcher: muster.dispatcher } as RequestInit))).body,
      'tea',
    );
    const off = muster.install();
    assert.equal((await echoed(fetch(ECHO, POST))).body, 'tea');
    assert.equal(JSON.parse(await got(ECHO)).body, 'tea');
    assert.equal((await axios.post(ECHO, 'tea')).data.body, 'tea');
    assert.equal(
      (await fetch(`${process.env.MUSTER_ENDPOINTS}/health`).then((one) => one.json())).health,
      'true',
    );
    off();
  },
  async 'install() covers WebSocket'() {
    const url = process.env.MUSTER_ENDPOINTS as string;
    await muster.services.register({ name: 'registry', url });
    const off = muster.install();
    const page = connectAsPage({ endpoints: 'http://registry.muster' });
    await page.services.discover('echo');
    assert.deepEqual([page.status().state, 'transport' in page.status()], ['open', false]);
    await page.close();
    off();
  },
  async 'a name that goes to DNS is reported'() {
    // The abort keeps the lookup from leaving this machine.
    await assert.rejects(fetch('http://lost.muster/', { signal: AbortSignal.abort() }));
    assert.match(warnings.join(), /lost\.muster was looked up in DNS.*muster\.install\(\)/);
  },
  async "the runtime's own server passes a response on, and drains before it stops"() {
    const { promise: arrived, resolve: arrive } = Promise.withResolvers<void>();
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    const server = serve(async () => {
      arrive();
      await released;
      return muster.fetch(`${ECHO}/gzip`);
    });
    const registration = await muster.services.register({ name: 'own', server });
    const answer = muster.fetch('http://own.muster/');
    await arrived;
    registration.on('state', ({ state }) => state === 'draining' && setTimeout(release, 100));
    await stop(server);
    assert.equal(await (await answer).text(), 'unpacked');
    assert.equal(registration.state, 'gone');
  },
  async 'the entries for browsers work with endpoints, and ask for them otherwise'() {
    for (const create of [connectAsPage, createWatchClient])
      assert.throws(() => create(), { code: 'BAD_REQUEST', message: /^endpoints: expected http:/ });
    const endpoints = process.env.MUSTER_ENDPOINTS as string;
    const page = connectAsPage({ endpoints });
    assert.equal((await page.kv.get('greeting'))?.value, 'hello');
    assert.ok((await page.services.discover('echo')).instances.length >= 2);
    await Promise.all([page.close(), createWatchClient({ endpoints }).close()]);
  },
  // This comes last, because it gets the instances ejected.
  async 'a body that is cut fails'() {
    for (const path of ['/cut', '/cut-at-once'])
      await assert.rejects(
        muster.fetch(ECHO + path).then((response) => response.text()),
        TypeError,
      );
    const response = await muster.fetch(`${ECHO}/held`);
    for (const server of servers) server.closeAllConnections();
    await assert.rejects(response.text(), TypeError);
  },
};

for (const [name, check] of Object.entries(CHECKS)) {
  console.log(name);
  await check().catch((error) => {
    console.log('FAILED:', error);
    process.exitCode = 1;
  });
}
await muster.close();
for (const server of servers) server.close();
console.log('closed');
