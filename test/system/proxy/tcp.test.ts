/** Other protocols than HTTP, which an upstream's port balances by connection. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { addInstance, awaitOutput, register } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';
import { openSocket, setUpStage } from './stage.ts';

const stage = setUpStage(['cache', 'mail', 'scanned', 'absent'].flatMap((name) => ['--upstream', name]));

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
