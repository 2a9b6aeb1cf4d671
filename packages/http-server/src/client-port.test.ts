import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type IncomingMessage, request, type ServerResponse } from 'node:http';
import { connect, Server, type Socket } from 'node:net';
import { describe, it, type TestContext } from 'node:test';
import { StartRefused } from '@muster/process';
import { until } from '../../../test/support/until.ts';
import { ClientPort, type HttpHandler } from './client-port.ts';
import { bindAddress } from './connections/bind.ts';
import { ConnectionLimiter } from './connections/connection-limiter.ts';

/** Clients share this process and stall with it, so real time never reaches their deadline. Tests advance mock timers. */
const LIMITS = { headerBytes: 2048, headersTimeoutMs: 2 ** 31 - 1 };

const REST = { grpc: undefined, tls: undefined, limits: LIMITS };

const hello: HttpHandler = {
  request: (_, res) => void res.end('hello'),
  shouldUpgrade: (req) => /websocket/i.test(req.headers.upgrade ?? ''),
  upgrade: (_, socket) => void socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'),
};

async function withPort(
  run: (port: ClientPort, number: number) => Promise<void>,
  http: HttpHandler = hello,
  limits = LIMITS,
): Promise<void> {
  const port = await ClientPort.open({
    urls: ['http://127.0.0.1:0', 'http://localhost:0'],
    http,
    ...REST,
    limits,
    connectionLimiter: new ConnectionLimiter(3),
  });
  try {
    await run(port, Number(port.addresses[0]?.split(':')[1]));
  } finally {
    // `close` needs running timers. Sockets must also cancel their timers before the next test mocks them.
    port.destroy();
    await until(() => port.connections === 0);
  }
}

async function dial(number: number): Promise<Socket> {
  const socket = connect(number, '127.0.0.1');
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
}

async function answer(socket: Socket): Promise<string> {
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk;
  });
  await once(socket, 'close');
  return text;
}

/** Returns a function that advances the mock timers, by default to the deadline for headers. */
function stopTimers({ mock }: TestContext): (ms?: number) => void {
  mock.timers.enable({ apis: ['setTimeout'] });
  return (ms = LIMITS.headersTimeoutMs) => mock.timers.tick(ms);
}

describe('the client port', () => {
  it('does not answer an upgrade before the response that it is pipelined behind', async () => {
    const responses: ServerResponse[] = [];
    let upgrades = 0;
    const http: HttpHandler = {
      ...hello,
      request: (_, res) => void responses.push(res),
      upgrade(_, socket) {
        upgrades++;
        socket.end('upgraded');
      },
    };
    await withPort(async (_, number) => {
      const socket = await dial(number);
      const upgrade = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
      const text = answer(socket);
      socket.write(`GET / HTTP/1.1\r\nHost: a\r\n\r\n${upgrade}`);
      await until(() => responses.length + upgrades === 2);
      assert.equal(upgrades, 0);
      for (const [i, res] of responses.entries()) res.end(`body ${i}`);
      await until(() => responses.every((res) => res.closed));
      socket.write(upgrade);
      assert.match(await text, /body 0.*body 1upgraded$/s);
    }, http);
  });

  it('closes a connection at a request that it refuses, even behind one that never ends', async () => {
    const served: unknown[] = [];
    const endless = { ...hello, request: (req: { url?: string | undefined }) => void served.push(req.url) };
    await withPort(async (_, number) => {
      for (const [headers, status] of [
        ['Host: a\r\nExpect: more', 417],
        ['Host: a\r\nTransfer-Encoding: gzip, chunked', 501],
        ['X: y', 400],
      ]) {
        const socket = await dial(number);
        const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
        socket.write(`${get('/before')}GET / HTTP/1.1\r\n${headers}\r\n\r\n${get('/behind')}`);
        assert.equal(await answer(socket), '');
        const alone = await dial(number);
        alone.write(`GET / HTTP/1.1\r\n${headers}\r\n\r\n${get('/behind')}`);
        assert.match(await answer(alone), new RegExp(`^HTTP/1.1 ${status} `));
      }
    }, endless);
    assert.deepEqual(served, ['/before', '/before', '/before']);
  });

  it('closes a connection whose client stops in the middle of its first words', async (t) => {
    const advance = stopTimers(t);
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
    const settings = '\0\0\0\x04\0\0\0\0\0';
    await withPort(async (port, number) => {
      for (const words of ['', 'PR', 'PRI *', preface, preface + settings, `${preface}\0\0\x09`]) {
        const socket = await dial(number);
        socket.end(words, 'latin1');
        await answer(socket);
      }
      await until(() => port.connections === 0);
      // A deadline that outlived its connection would fire now.
      advance();
      const next = await dial(number);
      next.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
      assert.match(String(await once(next, 'data')), /hello$/);
      assert.equal(port.connections, 1);
    });
  });

  it('reads few of the thousands of requests that one client sends before it is answered', async () => {
    const begun = new Map<string | undefined, number>();
    const http = {
      ...hello,
      request(req: IncomingMessage, res: ServerResponse) {
        begun.set(req.url, (begun.get(req.url) ?? 0) + 1);
        if (req.url === '/other') res.end();
      },
    };
    await withPort(async (port, number) => {
      const flood = await dial(number);
      flood.write('GET /flood HTTP/1.1\r\nHost: a\r\n\r\n'.repeat(10_000));
      for (let i = 0; i < 10; i++) await fetch(`http://${port.addresses[0]}/other`);
      const floods = begun.get('/flood') ?? 0;
      assert.ok(floods > 0 && floods < 200, `${floods}`);
      flood.destroy();
    }, http);
  });

  it('refuses HTTP/2 when it serves HTTP/1.1 only', async (t) => {
    const urls = ['http://127.0.0.1:0'];
    const port = await ClientPort.open({
      ...REST,
      urls,
      http: hello,
      http1Only: true,
      connectionLimiter: new ConnectionLimiter(1),
    });
    t.after(() => port.destroy());
    const socket = await dial(Number(port.addresses[0]?.split(':')[1]));
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    assert.match(await answer(socket), /^HTTP\/1.1 400 /);
  });

  it('serves every URL', async () => {
    await withPort(async (port) => {
      assert.equal(port.addresses.length, 2);
      for (const address of port.addresses) {
        const response = await fetch(`http://${address}/`);
        assert.equal(await response.text(), 'hello');
      }
    });
  });

  it('passes over the offer to go on with HTTP/2, which Java and curl make, and takes a WebSocket', async () => {
    await withPort(async (_, number) => {
      const offer = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n';
      const plain = await dial(number);
      plain.write(`POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n${offer}\r\n{}`);
      assert.match(String(await once(plain, 'data')), /^HTTP\/1.1 200 /);
      plain.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
      assert.match(await answer(plain), /hello$/, 'the connection goes on');
      const socket = await dial(number);
      socket.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: upgrade\r\nUpgrade: WebSocket\r\n\r\n');
      assert.match(await answer(socket), /^HTTP\/1.1 400 /, 'it reached the handler');
    });
  });

  it("says in etcd's words that a port is in use, and leaves none bound", async () => {
    await withPort(async (_, number) => {
      const free = await ClientPort.open({
        urls: ['http://127.0.0.1:0'],
        http: hello,
        ...REST,
        connectionLimiter: new ConnectionLimiter(3),
      });
      const url = `http://${free.addresses[0]}`;
      await free.close(0);
      const urls = [url, `http://127.0.0.1:${number}`];
      await assert.rejects(
        ClientPort.open({ urls, http: hello, ...REST, connectionLimiter: new ConnectionLimiter(3) }),
        (error) => {
          assert.ok(error instanceof StartRefused);
          assert.equal(error.message, `listen tcp 127.0.0.1:${number}: bind: address already in use`);
          return true;
        },
      );
      const again = await ClientPort.open({
        urls: [url],
        http: hello,
        ...REST,
        connectionLimiter: new ConnectionLimiter(3),
      });
      await again.close(0);
    });
  });

  it('takes no more connections than it may, and closes none that is in use', async () => {
    const waiting: ServerResponse[] = [];
    const http: HttpHandler = { ...hello, request: (_, res) => void waiting.push(res) };
    await withPort(async (port, number) => {
      const ask = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
      const sockets = [await dial(number), await dial(number), await dial(number)];
      for (const socket of sockets) socket.write(ask);
      await until(() => waiting.length >= 3);
      assert.equal(await answer(await dial(number)), '');
      assert.equal(port.connections, 3);
      // Answered, it is idle, and makes room for the next.
      const replaced = answer(sockets[1] as Socket);
      waiting[1]?.end('hello');
      await once(sockets[1] as Socket, 'data');
      const next = await dial(number);
      next.write(ask);
      assert.match(await replaced, /hello/);
      await until(() => waiting.length >= 4);
      assert.equal(port.connections, 3);
    }, http);
  });

  it('refuses headers that are too long or malformed', async () => {
    await withPort(async (_, number) => {
      const long = await dial(number);
      long.write(`GET / HTTP/1.1\r\nHost: x\r\nX: ${'y'.repeat(4000)}\r\n\r\n`);
      assert.match(await answer(long), /^HTTP\/1.1 431 .*--max-header-bytes/s);
      const malformed = await dial(number);
      malformed.write('GET / HTTP/1.1\r\nno field\r\n\r\n');
      assert.match(await answer(malformed), /^HTTP\/1.1 400 .*Invalid header token/s);
      const foreign = await dial(number);
      foreign.write('INVALID CONNECTION PREFACE\r\n\r\n');
      assert.equal(await answer(foreign), '', 'closed without a word');
    });
  });

  it('refuses headers that are too slow', async () => {
    // Node measures this deadline in real time. The only client never finishes, so a stall cannot change the outcome.
    const limits = { ...LIMITS, headersTimeoutMs: 200 };
    await withPort(
      async (_, number) => {
        const slow = await dial(number);
        slow.write('GET / HTTP/1.1\r\n');
        assert.match(await answer(slow), /^HTTP\/1.1 408 /);
      },
      hello,
      limits,
    );
  });

  it('serves a request that arrived in time, although the server stalled until after the deadline', async (t) => {
    const advance = stopTimers(t);
    await withPort(async (port, number) => {
      const socket = await dial(number);
      await until(() => port.connections === 1);
      // Real timers run between the immediates of one event-loop iteration and the I/O of the next.
      await new Promise((resolve) => setImmediate(resolve));
      socket.write('GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
      advance();
      assert.match(await answer(socket), /^HTTP\/1.1 200 /);
    });
  });

  it('outlives clients that reset a connection on which they were refused', async (t) => {
    const advance = stopTimers(t);
    await withPort(async (port, number) => {
      const upgrade = 'GET / HTTP/1.1\r\nHost: x\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n';
      for (const [words, refusal] of [
        ['', /^HTTP\/1.1 408 /],
        ['PRI', /^HTTP\/1.1 408 /],
        [upgrade, /^HTTP\/1.1 400 /],
      ] as const) {
        const socket = connect({ port: number, host: '127.0.0.1', allowHalfOpen: true });
        socket.write(words);
        if (words !== upgrade) {
          await until(() => port.connections === 1);
          advance();
        }
        assert.match(String(await once(socket, 'data')), refusal);
        socket.resetAndDestroy();
        await until(() => port.connections === 0);
      }
    });
  });

  it('lets go of clients that were refused and stay, whatever they do', async (t) => {
    const advance = stopTimers(t);
    await withPort(async (port, number) => {
      const clients: Socket[] = [];
      for (const words of ['', 'PRI', 'GET / HTTP/1.1\r\nno field\r\n\r\n']) {
        const client = connect({ port: number, host: '127.0.0.1', allowHalfOpen: true });
        client.on('error', () => {});
        client.write(words);
        clients.push(client);
      }
      const refusals = clients.map((client) => once(client, 'data'));
      await refusals.at(-1);
      await until(() => port.connections === 3);
      advance();
      for (const refusal of refusals) assert.match(String(await refusal), /^HTTP\/1.1 40[08] /);
      advance(1000);
      await until(() => port.connections === 0);
      for (const client of clients) client.destroy();
    });
  });

  it('has the kernel ask whether silent clients are still there', {
    skip: process.platform !== 'linux' && 'needs /proc/net/tcp',
  }, async () => {
    await withPort(async (port, number) => {
      const client = await dial(number);
      await until(() => port.connections > 0);
      const hex = (value: number | undefined) => value?.toString(16).toUpperCase().padStart(4, '0');
      const ends = `0100007F:${hex(number)} 0100007F:${hex(client.localPort)} `;
      const ours = readFileSync('/proc/net/tcp', 'latin1')
        .split('\n')
        .find((line) => line.includes(ends));
      // State, queues, and the timer that runs: 2 is that of keepalive.
      assert.match(ours ?? '', / 01 \S+ 02:/);
      client.destroy();
    });
  });

  it('outlives connections that the machine cannot take, more than once', async (t) => {
    const servers: Server[] = [];
    const { listen } = Server.prototype;
    t.mock.method(Server.prototype, 'listen', function (this: Server, ...args: Parameters<typeof listen>) {
      servers.push(this);
      return listen.apply(this, args);
    });
    await withPort(async (port) => {
      for (let i = 0; i < 2; i++) servers[0]?.emit('error', new Error('accept EMFILE'));
      assert.equal(await (await fetch(`http://${port.addresses[0]}/`)).text(), 'hello');
    });
  });

  it('answers what runs before it closes, and takes nothing new', async () => {
    let finish: (() => void) | undefined;
    const http: HttpHandler = {
      ...hello,
      request: (_, res) => {
        finish = () => void res.end('late');
      },
    };
    await withPort(async (port, number) => {
      const idle = await dial(number);
      const running = request({ port: number, host: '127.0.0.1' }).end();
      await until(() => port.connections >= 2);
      const response = once(running, 'response');
      await until(() => finish !== undefined);
      const closed = port.close(5000);
      const late = connect(number, '127.0.0.1');
      const [error] = (await once(late, 'error')) as [NodeJS.ErrnoException];
      assert.equal(error.code, 'ECONNREFUSED');
      finish?.();
      const [incoming] = (await response) as [import('node:http').IncomingMessage];
      incoming.resume();
      idle.destroy();
      await closed;
      await until(() => port.connections === 0);
    }, http);
  });

  it('answers what a proxy was sending when the port closed, and ends its connections with that', async (t) => {
    const advance = stopTimers(t);
    await withPort(async (port, number) => {
      const ask = 'GET / HTTP/1.1\r\nHost: x\r\n\r\n';
      const [kept, fresh, idle] = [await dial(number), await dial(number), await dial(number)];
      for (const socket of [kept, idle]) {
        socket.write(ask);
        await once(socket, 'data');
      }
      await until(() => port.connections >= 3);
      const closed = port.close(5000);
      for (const socket of [kept, fresh]) {
        socket.write(ask);
        assert.match(await answer(socket), /^HTTP\/1.1 200 .*Connection: close.*hello/is);
      }
      advance(200);
      assert.equal(await answer(idle), '');
      await closed;
    });
  });

  it('cuts what does not end in time', async () => {
    let requests = 0;
    const http: HttpHandler = { ...hello, request: () => void requests++ };
    await withPort(async (port, number) => {
      const socket = await dial(number);
      socket.write('GET / HTTP/1.1\r\nHost: x\r\n\r\n');
      const gone = answer(socket);
      await until(() => requests === 1);
      await port.close(50);
      assert.equal(await gone, '');
    }, http);
  });

  it('binds localhost as the IPv4 loopback', () => {
    assert.deepEqual(bindAddress('http://localhost:2379'), { host: '127.0.0.1', port: 2379 });
    assert.deepEqual(bindAddress('http://[::1]:2379'), { host: '::1', port: 2379 });
    assert.deepEqual(bindAddress('http://0.0.0.0:1'), { host: '0.0.0.0', port: 1 });
  });
});

for (const [what, refused] of [
  ['no host', 'GET / HTTP/1.1\r\n\r\n'],
  ['an unknown expectation', 'GET / HTTP/1.1\r\nHost: a\r\nExpect: more\r\n\r\n'],
] as const) {
  it(`a refusal does not feed a parser that waits for its responses to be read: ${what}`, async () => {
    let served: Socket | undefined;
    const request: HttpHandler['request'] = (req, res) => {
      served = req.socket;
      res.end(Buffer.alloc(32 * 2 ** 20));
    };
    const run = async (_: ClientPort, number: number) => {
      const socket = await dial(number);
      socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
      await until(() => served !== undefined);
      // The padding makes the port deliver the input in two pieces.
      socket.write(refused + '\r\n'.repeat(4096));
      await until(() => served?.writableEnded === true);
      await new Promise(setImmediate);
      socket.resume();
      await once(socket, 'close');
    };
    await withPort(run, { ...hello, request });
  });
}

it('a refusal is not sent where it would pass for the response to an earlier request', async () => {
  const run = async (_: ClientPort, number: number) => {
    for (const refused of ['GET / HTTP/1.1\r\nbad\r\n\r\n', 'GET / HTTP/1.1\r\n\r\n']) {
      const socket = await dial(number);
      socket.write(`POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx${refused}`);
      assert.equal(await answer(socket), '');
    }
  };
  await withPort(run, { ...hello, request: () => {} });
});
