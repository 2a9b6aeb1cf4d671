/** Other protocols than HTTP, which an upstream's port balances by connection. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { runMusterctl } from '../../suites/musterctl-routing-suite.ts';
import { addInstance, awaitOutput, register } from '../../support/musterd-proxy.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';
import { echo, openSocket, setUpStage } from './stage.ts';

const stage = setUpStage(
  ['cache', 'mail', 'scanned', 'absent', 'web'].flatMap((name) => ['--upstream', name]),
);

/** It responds only when the client has closed its side. */
const createReverser = (id: string, greeting = '') =>
  createServer({ allowHalfOpen: true }, (socket) => {
    let received = '';
    socket
      .on('data', (part) => (received += part))
      .on('end', () => socket.end(`${id}:${[...received].reverse().join('')}`));
    socket.write(greeting);
  });

// This comes first, because the proxy warns only now and then.
test('without an instance the connection is closed, and the proxy says why', async () => {
  const { socket, ended } = openSocket(stage.proxy.findUpstream('absent'));
  socket.write('*1\r\n');
  assert.equal(await ended, '');
  await awaitOutput(stage.proxy.child, /no instance of absent is registered/);
});

test('connections whose client speaks first are spread, pass by a dead instance, and may be half closed', async () => {
  await register(stage.muster, 'cache', 'redis://127.0.0.1:1');
  for (const id of ['a', 'b']) await addInstance(stage.muster, 'cache', createReverser(id), 'redis');
  const ask = () => {
    const { socket, ended } = openSocket(stage.proxy.findUpstream('cache'));
    socket.end('*1\r\n');
    return ended;
  };
  const seen = new Set<string>();
  await until(async () => seen.add(await ask()).has('a:\n\r1*') && seen.has('b:\n\r1*'));
  for (let i = 0; i < 20; i++) assert.match(await ask(), /^[ab]:\n\r1\*$/);
});

async function converse(service: string): Promise<void> {
  const { socket, receive, ended } = openSocket(stage.proxy.findUpstream(service));
  await receive(/^220 ready\n$/);
  // After a greeting, nothing is taken for HTTP.
  socket.end('GET /');
  assert.equal(await ended, '220 ready\na:/ TEG');
}

test('a server may speak first', async () => {
  await addInstance(stage.muster, 'mail', createReverser('a', '220 ready\n'), 'smtp');
  await until(() => converse('mail'));
  await converse('mail');
});

test('a stray client that speaks first does not keep later ones from their greeting', async () => {
  await addInstance(stage.muster, 'scanned', createReverser('a', '220 ready\n'), 'smtp');
  await until(async () => {
    const { socket, ended } = openSocket(stage.proxy.findUpstream('scanned'));
    socket.end('hello\n');
    return (await ended) !== '';
  });
  await converse('scanned');
});

test('an instance may close its side first, and still gets what the client sends', async () => {
  const heard = Promise.withResolvers<string>();
  const server = createServer({ allowHalfOpen: true }, (socket) =>
    socket.end('bye').on('data', (part) => heard.resolve(String(part))),
  );
  await addInstance(stage.muster, 'sink', server, 'tcp');
  const { socket, ended } = openSocket(stage.proxy.port);
  socket.write('CONNECT sink.muster:443 HTTP/1.1\r\n\r\n');
  assert.match(await ended, /^HTTP\/1.1 200 OK\r\n\r\nbye$/);
  socket.end('last words');
  assert.equal(await heard.promise, 'last words');
});

/** Sends `bytes` through a tunnel, and resolves with all that comes back in it. */
async function sendThroughTunnel(service: string, bytes: string): Promise<string> {
  const { socket, receive, ended } = openSocket(stage.proxy.port);
  socket.write(`CONNECT ${service}.muster:80 HTTP/1.1\r\n\r\n`);
  const head = await receive(/\r\n\r\n/);
  socket.end(bytes);
  return (await ended).slice(head.length);
}

test('a server that refuses every client in its own protocol is reachable, and not healthy', async () => {
  await addInstance(stage.muster, 'full', createReverser('FATAL'), 'tcp');
  assert.match(await sendThroughTunnel('full', 'hello\n'), /^FATAL/);
  await until(async () => {
    const states = await runMusterctl(stage.endpoint, 'service status');
    assert.match(states, /^full, reachable, 1 connection\./m);
  });
});

test('an instance that is registered as HTTP gets no other bytes, also beside one that takes them', async () => {
  for (const scheme of ['http', 'HTTP', 'ws', 'grpc', 'h2c']) {
    const service = `only-${scheme.toLowerCase()}`;
    for (const name of [service, 'mixed'])
      await addInstance(stage.muster, name, createReverser(scheme), scheme);
    assert.equal(await sendThroughTunnel(service, 'hello\n'), '', scheme);
  }
  await addInstance(stage.muster, 'mixed', createReverser('tcp'), 'tcp');
  for (let i = 0; i < 20; i++) assert.equal(await sendThroughTunnel('mixed', 'hello\n'), 'tcp:\nolleh');
});

stressTest(
  "a client that waits in vain for an HTTP instance's greeting makes the proxy name the remedy",
  async () => {
    await addInstance(stage.muster, 'mistaken', createReverser('a', '220'), 'http');
    // The proxy drops a warning that comes soon after another.
    await until(() => {
      openSocket(stage.proxy.port).socket.write('CONNECT mistaken.muster:25 HTTP/1.1\r\n\r\n');
      return stage.proxy.child.output.includes('mistaken gets only HTTP requests');
    });
  },
);

test('an instance with TLS gets connections, because its clients may bring their own TLS', async () => {
  await addInstance(stage.muster, 'secure', createReverser('a'), 'https');
  assert.equal(await sendThroughTunnel('secure', '\x16\x03'), 'a:\x03\x16');
});

test("no line of a browser's request reaches a service of plain TCP, also after a greeting", {
  timeout: 60_000,
}, async () => {
  const server = createServer((socket) => socket.write('220'));
  await addInstance(stage.muster, 'store', server, 'redis');
  const check = async (status: number, request: string, earlier = '') => {
    const { socket, receive } = openSocket(stage.proxy.port);
    socket.write(`CONNECT store.muster:1 HTTP/1.1\r\n\r\n${earlier}`);
    const [peer] = await once(server, 'connection');
    const closed = new Promise((resolve) => peer.resume().on('close', resolve));
    await receive(/220$/);
    await until(() => peer.bytesRead === earlier.length);

    socket.write(request);
    await receive(new RegExp(`220HTTP/1.1 ${status}`));
    await closed;
    assert.equal(peer.bytesRead, earlier.length);
  };
  const rest = ' / HTTP/1.1\r\nOrigin: null\r\n\r\n';
  const marks = [
    'Referer: http://a/',
    'Sec-Fetch-Site: none',
    'User-Agent: Mozilla/5.0',
    `Host: other.example:${stage.proxy.port}`,
  ];

  for (const mark of marks) await check(403, `GET / HTTP/1.1\r\n${mark}\r\n\r\n`);
  for (const length of [4, 63, 64, 499, 511, 512, 5000]) await check(403, 'x'.repeat(length) + rest);
  await check(403, rest, 'x'.repeat(600));
  for (const end of ['', ' HT', ' HTTP/1.1\r\nAccept: a\r\n'])
    await check(431, `POST /${'x'.repeat(600)}${end}`);
});

test('a connection gets the protocol that is registered when it begins', async () => {
  const send = () => sendThroughTunnel('changing', 'GET *\n');
  assert.match(await send(), /^HTTP\/1.1 400/);

  const { port, registration } = await addInstance(stage.muster, 'changing', createReverser('a'), 'tcp');
  await until(async () => assert.equal(await send(), 'a:\n* TEG'));

  await registration.update({ url: `http://127.0.0.1:${port}` });
  await until(async () => assert.match(await send(), /^HTTP\/1.1 400/));

  await registration.close();
  await addInstance(stage.muster, 'changing', createReverser('b'), 'tcp');
  await until(async () => assert.equal(await send(), 'b:\n* TEG'));
});

test('a request is checked after silence, and with unusual spacing', async () => {
  await addInstance(stage.muster, 'web', createHttpServer(echo));
  await addInstance(stage.muster, 'greeter', createReverser('a', '220'), 'https');
  const clients = ['GET /', 'GET  /', '\nGET /'].map((line) => ({
    line,
    ...openSocket(stage.proxy.findUpstream('web')),
  }));
  // The scheme https leaves the protocol open, so this greeting comes only after a silence.
  const later = openSocket(stage.proxy.port);
  later.socket.write('CONNECT greeter.muster:25 HTTP/1.1\r\n\r\n');
  await later.receive(/220$/);
  for (const { line, socket, receive } of clients) {
    socket.write(`${line} HTTP/1.1\r\nhost: localhost\r\norigin: https://example.com\r\n\r\n`);
    await receive(/^HTTP\/1.1 403/);
  }
});

test('no upgrade leads to unchecked requests', async () => {
  const seen: string[] = [];
  const host = await stage.serve(
    createHttpServer(({ url, headers }, response) => {
      seen.push(`${url} ${headers.upgrade}`);
      response.end();
    }),
  );
  for (const offer of ['websocket', 'other, h2c', 'HTTP/2.0']) {
    const { socket, ended } = openSocket(stage.proxy.port);
    socket.write(`GET /first HTTP/1.1\r\nhost: ${host}\r\nconnection: upgrade\r\nupgrade: ${offer}\r\n\r\n`);
    socket.write(
      `GET /next HTTP/1.1\r\nhost: ${host}\r\nconnection: close\r\norigin: https://example.com\r\n\r\n`,
    );
    await ended;
  }
  assert.deepEqual(seen, ['/first websocket', '/first undefined', '/first undefined']);
});
