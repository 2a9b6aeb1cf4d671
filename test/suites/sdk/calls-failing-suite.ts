/** What calls by name hold against an instance once its response has begun, and what they do not. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { type Client, connect, type ServiceView } from '@muster/sdk';
import { Dispatcher, request } from 'undici';
import { type WebSocket as Peer, WebSocketServer } from 'ws';
import { CONSECUTIVE_FAILURES } from '../../../packages/calls/src/pick/outlier-detection.ts';
import type { StartCluster, TestCluster } from './cluster.ts';

let cluster: TestCluster;
let muster: Client;
const servers: Server[] = [];

/** Starts a service of one instance. */
async function service(answer: RequestListener, path = '') {
  const server = createServer(answer).listen(0, '127.0.0.1');
  const name = `s${servers.push(server)}`;
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  await muster.services.register({ name, url, shutdown: false });
  return { server, origin: `http://${name}.muster`, view: await muster.services.discover(name) };
}

async function standingAfter(view: ServiceView, call: () => Promise<unknown>): Promise<string> {
  for (let i = 0; i < CONSECUTIVE_FAILURES; i++) await call();
  do await new Promise(setImmediate);
  while (view.explain().instances[0]?.inFlight !== 0);
  return view.explain().instances[0]?.why ?? '';
}

/** Does what `AbortSignal.timeout` does, but only once the response has begun. */
async function timeOut(view: ServiceView): Promise<void> {
  const controller = new AbortController();
  const response = await view.fetch('/', { signal: controller.signal });
  controller.abort(new DOMException('too late', 'TimeoutError'));
  await assert.rejects(response.text());
}

/** A view has no dispatcher of its own, so this takes the one that its `fetch` uses. */
async function dispatcherOf(view: ServiceView): Promise<Dispatcher> {
  const { fetch } = globalThis;
  let dispatcher: unknown;
  globalThis.fetch = async (_, init) => {
    dispatcher = (init as { dispatcher: unknown }).dispatcher;
    return new Response();
  };
  const asked = view.fetch('/');
  globalThis.fetch = fetch;
  await asked;
  return Object.assign(new Dispatcher(), dispatcher);
}

async function socketTo(view: ServiceView, origin: string): Promise<WebSocket> {
  return new WebSocket(origin.replace('http', 'ws'), { dispatcher: await dispatcherOf(view) } as never);
}

const BLAMED = /^called less after errors/;

export function callsFailingSuite(startCluster: StartCluster): void {
  before(async () => {
    cluster = await startCluster(1);
    muster = connect({ endpoints: cluster.endpoints });
  });
  after(async () => {
    for (const server of servers) server.close().closeAllConnections();
    await muster?.close();
    await cluster?.close();
  });

  describe('an instance is blamed', () => {
    for (const type of ['application/json', 'text/event-stream']) {
      test(`if it cuts ${type} right after the headers`, async () => {
        const { view } = await service((_, response) => {
          response.writeHead(200, { 'content-type': type }).write('[', () => response.destroy());
        });
        const call = () => assert.rejects(view.fetch('/').then((response) => response.text()));
        assert.match(await standingAfter(view, call), BLAMED);
        assert.equal(view.explain().instances[0]?.latencyMs, undefined);
      });
    }

    for (const coding of ['gzip', 'br']) {
      for (const finish of ['end', 'write'] as const) {
        test(`if its ${coding} body is corrupt, and ${finish === 'end' ? 'complete' : 'goes on'}`, async () => {
          const { view } = await service((_, response) => {
            response.writeHead(200, { 'Content-Encoding': coding })[finish]('this is not compressed');
          });
          const call = () => assert.rejects(view.fetch('/').then((response) => response.text()));
          assert.match(await standingAfter(view, call), BLAMED);
        });
      }
    }

    test('if it has compressed a body more often than any server does', async () => {
      const { view } = await service((_, response) => {
        const body = gzipSync(gzipSync(gzipSync('sound')));
        response.setHeader('content-encoding', ['gzip, gzip', 'gzip']).end(body);
      });
      const call = () =>
        assert.rejects(view.fetch('/'), ({ cause }: Error) => /3 content codings/.test(`${cause}`));
      assert.match(await standingAfter(view, call), BLAMED);
    });

    test('if it switches protocols unasked', async () => {
      const { view } = await service(({ socket }) => socket.end('HTTP/1.1 101 Switching Protocols\r\n\r\n'));
      assert.match(await standingAfter(view, () => assert.rejects(view.fetch('/'))), BLAMED);
    });

    test("if it stalls a body until the caller's timeout", async () => {
      const { view } = await service((_, response) => response.flushHeaders());
      assert.match(await standingAfter(view, () => timeOut(view)), BLAMED);
    });

    test('if it drops WebSockets as soon as it has accepted them', async () => {
      const { view, server, origin } = await service(() => {});
      new WebSocketServer({ server }).on('connection', (peer) => peer.on('message', () => peer.terminate()));
      const call = async () => {
        const socket = await socketTo(view, origin);
        socket.onopen = () => socket.send('hello');
        await once(socket, 'close');
      };
      assert.match(await standingAfter(view, call), BLAMED);
    });
  });

  describe('an instance is not blamed', () => {
    test('for a body that the caller cancels', async () => {
      const { view } = await service((_, response) => response.write('['));
      assert.equal(await standingAfter(view, async () => (await view.fetch('/')).body?.cancel()), 'serving');
    });

    test('for a compressed body that is sound, whether the caller reads, cancels or aborts it', async () => {
      const { view } = await service((_, response) => {
        response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('sound'));
      });
      const calls = [
        async () => assert.equal(await (await view.fetch('/')).text(), 'sound'),
        async () => (await view.fetch('/')).body?.cancel(),
        () => view.fetch('/', { method: 'HEAD' }),
        () => timeOut(view),
      ];
      for (const call of calls) assert.equal(await standingAfter(view, call), 'serving');
      assert.notEqual(view.explain().instances[0]?.latencyMs, undefined);
    });

    test('for an event stream that the caller follows until a timeout', async () => {
      const { view } = await service((_, response) => {
        response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write(':\n\n');
      });
      assert.equal(await standingAfter(view, () => timeOut(view)), 'serving');
    });

    test('for short WebSockets that either side closes in order', async () => {
      const { view, server, origin } = await service(() => {});
      const peers = new WebSocketServer({ server });
      for (const closer of ['caller', 'instance']) {
        const call = async () => {
          if (closer === 'instance') peers.once('connection', (peer: Peer) => peer.close());
          const socket = await socketTo(view, origin);
          if (closer === 'caller') socket.onopen = () => socket.close();
          await once(socket, 'close');
        };
        assert.equal(await standingAfter(view, call), 'serving');
      }
    });
  });

  test('a quick refusal does not make an instance look fast', async () => {
    const { view } = await service((_, response) => response.writeHead(429).end());
    assert.match(
      await standingAfter(view, async () => (await view.fetch('/')).text()),
      /^called less after errors/,
    );
    assert.equal(view.explain().instances[0]?.latencyMs, undefined);
  });

  test("a path does not escape an instance's base path", async () => {
    const { origin } = await service((asked, response) => response.end(asked.url), '/api');
    const seen = async (path: string) =>
      (await muster.dispatcher.request({ origin, path, method: 'GET' })).body.text();
    for (const [path, expected] of Object.entries({
      '/../admin': '/api/admin',
      '/%2e%2E/admin': '/api/admin',
      '/a/.%2e/../admin?to=/../x': '/api/admin?to=/../x',
      '/..\\admin': '/api/admin',
      '/a#/../../admin': '/api/admin',
      '/..': '/api/',
      '/a/..%2Fb': '/api/a/..%2Fb',
      '//a..b/{c}': '/api//a..b/{c}',
    }))
      assert.equal(await seen(path), expected, path);
    const refusal = { code: 'BAD_REQUEST', message: /base path/ };
    for (const path of [
      '-admin',
      '/..%2fadmin',
      '/%2e%2e%5Cadmin',
      '/..;/admin',
      '/..%3B/admin',
      '/..%00/admin',
      '//.%2f..%2fadmin',
      '/a%5cb/..%2f..%2fadmin',
      '/a%2fb/..;/..;/admin',
    ])
      await assert.rejects(seen(path), refusal, path);
    await assert.rejects(muster.fetch(`${origin}/..%2fadmin`), refusal);
    await assert.rejects(request(`${origin}/..%2fadmin`, { dispatcher: muster.dispatcher }), refusal);
  });

  describe("what a caller passes to undici's API", () => {
    const reset = () => Object.assign(new Error('the upload was abandoned'), { code: 'ECONNRESET' });
    const failing = {
      'a stream that fails': () => {
        const body = new PassThrough();
        body.write('abc');
        return { body, abandon: () => body.destroy(reset()) };
      },
      'a stream that is closed early': () => {
        const body = new PassThrough();
        body.write('abc');
        return { body, abandon: () => body.destroy() };
      },
      'a stream that fails while the instance does not read': () => {
        const body = new PassThrough();
        body.write(Buffer.alloc(32 << 20));
        return { body, abandon: () => body.destroy(reset()) };
      },
      'a generator that throws': () => ({
        body: (function* () {
          yield 'abc';
          throw reset();
        })(),
      }),
      'a chunk that is a number': () => ({ body: [1] }),
      'two queries': () => ({ path: '/?a', query: { b: 1 } }),
    };
    for (const [name, make] of Object.entries(failing)) {
      test(`does not count against the instance: ${name}`, async () => {
        let options: { abandon?: () => void } = {};
        const { view, origin } = await service(() => options.abandon?.());
        const dispatcher = await dispatcherOf(view);
        const call = () => {
          options = make() as typeof options;
          return assert.rejects(dispatcher.request({ origin, method: 'POST', path: '/', ...options }));
        };
        assert.doesNotMatch(await standingAfter(view, call), /after|left out/);
      });
    }

    test('does not choose the host that the instance sees', async () => {
      const { origin } = await service(({ headers }, response) => response.end(headers.host));
      for (const headers of [{ Host: 'other' }, ['host', 'other'], new Map([['HOST', 'other']])]) {
        const { body } = await request(origin, { dispatcher: muster.dispatcher, headers });
        assert.match(await body.text(), /^127\.0\.0\.1:/);
      }
      const absolute = muster.dispatcher.request({ origin, method: 'GET', path: 'http://other/' });
      await assert.rejects(absolute, { code: 'BAD_REQUEST' });
    });

    async function* throughOneBuffer() {
      const buffer = Buffer.alloc(3);
      for (const word of ['one', 'two']) yield buffer.fill(word);
    }
    test('reaches the second instance unchanged: headers from an iterator, and a buffer that is used again', async () => {
      let isFirst = true;
      const answer: RequestListener = async (asked, response) => {
        const body = await text(asked);
        if (isFirst) response.destroy();
        else response.end(`${asked.headers['idempotency-key']} ${body}`);
        isFirst = false;
      };
      const { origin, view } = await service(answer);
      const other = createServer(answer).listen(0, '127.0.0.1');
      servers.push(other);
      await once(other, 'listening');
      const url = `http://127.0.0.1:${(other.address() as AddressInfo).port}`;
      await muster.services.register({ name: view.all[0]?.service as string, url, shutdown: false });
      const headers = new Headers({ 'idempotency-key': '7' }).entries();
      const options = { dispatcher: muster.dispatcher, method: 'POST', headers, body: throughOneBuffer() };
      assert.equal(await (await request(origin, options as never)).body.text(), '7 onetwo');
    });

    test('keeps the length of a Node stream that has ended, and destroys one that an early response cuts short', async () => {
      const { origin } = await service(({ headers }, response) => response.end(headers['content-length']));
      const post = async (body: PassThrough) =>
        (await request(origin, { dispatcher: muster.dispatcher, method: 'POST', body })).body.text();
      assert.equal(await post(new PassThrough().end('abc')), '3');
      const open = new PassThrough();
      open.write('abc');
      await Promise.all([post(open), new Promise((closed) => open.once('close', closed))]);
    });

    test('leaves a web stream that was never sent to its owner', async () => {
      const { origin, server } = await service(() => {});
      server.close();
      const body = new Blob(['abc']).stream();
      const options = {
        dispatcher: muster.dispatcher,
        method: 'POST',
        body,
        signal: AbortSignal.timeout(300),
      };
      await assert.rejects(request(origin, options as never), { name: 'TimeoutError' });
      assert.equal(body.locked, false);
    });

    test('is refused if its headers are malformed', async () => {
      const { origin } = await service((_, response) => response.end());
      for (const headers of [['a', 'b', 'c'], new Set(['ab'])]) {
        const options = { dispatcher: muster.dispatcher, headers };
        await assert.rejects(request(origin, options as never), { code: 'UND_ERR_INVALID_ARG' });
      }
    });

    test('does not excuse an instance that drops the connection during an upload', async () => {
      const { view, origin } = await service((_, response) => response.destroy());
      const dispatcher = await dispatcherOf(view);
      const call = () => {
        const body = new PassThrough();
        body.write('abc');
        return assert.rejects(dispatcher.request({ origin, method: 'POST', path: '/', body }));
      };
      assert.match(await standingAfter(view, call), BLAMED);
    });
  });
}
