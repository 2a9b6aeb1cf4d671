/** What both ends of a WebSocket see when its instance or its proxy stops, and what the stop of a proxy does to other work. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:http2';
import { createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { WebSocket as UndiciWebSocket } from 'undici';
import { WebSocket, WebSocketServer } from 'ws';
import { Child } from '../../support/child.ts';
import { addInstance, awaitOutput, startProxy } from '../../support/musterd-proxy.ts';
import { MUSTERD } from '../../support/programs.ts';
import { IS_STRESS } from '../../support/stress.ts';
import { createInstance, openRequest, openSocket, setUpStage, VERSIONS } from '../../system/proxy/stage.ts';

const stage = setUpStage();

/** This program has no handler for signals. Its first frame arrives together with the response to the upgrade. */
const CHAT = `
import { WebSocketServer } from '${import.meta.resolve('ws')}';
new WebSocketServer({ port: process.env.PORT })
  .on('headers', (_, { socket }) => socket.cork())
  .on('connection', (peer, { socket }) => {
    peer.on('close', (code) => console.log('closed', code)).send('x'.repeat(200_000));
    socket.uncork();
  });`;

const openThrough = (port: number, service: string) =>
  new WebSocket(`ws://127.0.0.1:${port}/`, { headers: { host: `${service}.muster` } });

const awaitCode = async (socket: WebSocket | UndiciWebSocket) =>
  once(socket as WebSocket, 'close').then(([event]) => event.code ?? event);

/** Registers a server, and opens a WebSocket to it. `raw` is the server's TCP socket. */
async function openPair(service: string, port = stage.proxy.port) {
  const server = createServer();
  const accepted = once(new WebSocketServer({ server }), 'connection');
  const { registration } = await addInstance(stage.muster, service, server);
  const client = openThrough(port, service);
  const [[peer, request]] = await Promise.all([accepted, once(client, 'open')]);
  return { client, peer: peer as WebSocket, raw: request.socket, registration };
}

describe('a WebSocket', { concurrency: true, timeout: 60_000 }, () => {
  for (const [name, flags] of Object.entries({ patient: [], hasty: ['--finish=0'] }))
    test(`gets 1001 through the proxy and the SDK at the stop of musterd run ${flags}`, async (t) => {
      const command = [process.execPath, '--input-type=module', '-e', CHAT];
      const child = new Child(process.execPath, [MUSTERD, 'run', name, ...flags, '--', ...command], {
        env: { MUSTER_ENDPOINTS: stage.endpoint },
      });
      t.after(() => child.stop());
      await awaitOutput(child, /is registered at/);
      const { agent, dispatcher } = stage.muster;
      const sockets = [
        openThrough(stage.proxy.port, name),
        new WebSocket(`ws://${name}.muster/`, { agent }),
        new UndiciWebSocket(`ws://${name}.muster/`, { dispatcher: dispatcher as never }),
      ];
      await Promise.all(sockets.map((socket) => once(socket as WebSocket, 'message')));
      const [codes] = await Promise.all([Promise.all(sockets.map(awaitCode)), child.stop()]);
      assert.deepEqual(codes, [1001, 1001, 1001]);
      // The program has lived to see a closing handshake, so its end was not the cause.
      if (name === 'patient') await awaitOutput(child, /closed 1001/);
    });

  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    test(`gets 1001 when the proxy gets ${signal}`, async (t) => {
      const proxy = await startProxy(stage.endpoint);
      t.after(() => proxy.child.stop('SIGKILL'));
      const { client, peer } = await openPair(signal.toLowerCase(), proxy.port);
      proxy.child.process.kill(signal);
      const [atClient, atInstance] = await Promise.all([client, peer].map(awaitCode));
      assert.equal(atClient, 1001);
      // The proxy waits only a second for the client's answer.
      if (IS_STRESS) assert.equal(atInstance, 1001);
    });

  test('gets the rest of a frame first, and stays open while its own instance serves', async () => {
    const [{ client, raw, registration }, other] = [await openPair('slow'), await openPair('other')];
    const idle = openThrough(stage.proxy.port, 'slow');
    await once(idle, 'open');
    const [message, code] = [once(client, 'message'), awaitCode(client)];
    raw.write('\x81\x05he', 'latin1');
    await Promise.all([registration.update({ status: 'draining' }), awaitCode(idle)]);
    raw.write('llo\x81\x05la', 'latin1');
    assert.deepEqual([String((await message)[0]), await code], ['hello', 1001]);
    other.peer.close(4000);
    assert.equal(await awaitCode(other.client), 4000);
  });
});

test('a download over TCP that outlasts the finish of musterd run is reset, also by another proxy', {
  timeout: 60_000,
}, async (t) => {
  const program = `require('node:net').createServer((peer) => peer.once('data', () => setInterval(() => peer.write('x'), 100))).listen(process.env.PORT);
    process.on('SIGTERM', () => process.exit(0));`;
  const args = [MUSTERD, 'run', 'files', '--scheme=tcp', '--finish=1', '--', process.execPath, '-e', program];
  const child = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: stage.endpoint } });
  t.after(() => child.stop('SIGKILL'));
  await awaitOutput(child, /is registered at/);
  const { socket, ended, receive } = openSocket(stage.proxy.port);
  socket.write('CONNECT files.muster:1 HTTP/1.1\r\n\r\n*1');
  await receive(/xx/);

  assert.equal(await child.stop(), 'exit code 1');
  await awaitOutput(child, /connections to files were still in use/);
  await ended;
  assert.match(String(socket.errored), /ECONNRESET/);
});

describe('Ctrl-C of the proxy', { concurrency: true, timeout: 60_000 }, () => {
  for (const [index, version] of VERSIONS.entries())
    test(`lets a response of ${version} run to its end`, async (t) => {
      const { child, port } = await startProxy(stage.endpoint);
      t.after(() => child.stop('SIGKILL'));
      const server = createInstance(version, (_, sender) => sender.write('begun, '));
      await addInstance(stage.muster, `report-${index}`, server);
      const { upload, response } = openRequest(version, port, `report-${index}.muster`);
      upload.end();
      const [[, sender], { body }] = await Promise.all([once(server, 'request'), response]);

      child.process.kill('SIGINT');
      await awaitOutput(child, /the proxy ends when/);
      sender.end('finished');
      assert.equal(await text(body), 'begun, finished');
      assert.equal(await child.exited, 'exit code 0');
    });

  test('sends GOAWAY to a busy client of HTTP/2, and answers all that it has sent', async (t) => {
    const { child, port } = await startProxy(stage.endpoint);
    t.after(() => child.stop('SIGKILL'));
    const server = createInstance('HTTP/1.1', (_, sender) => setTimeout(() => sender.end('done'), 20));
    await addInstance(stage.muster, 'busy', server);
    const session = connect(`http://127.0.0.1:${port}`);
    t.after(() => session.destroy());
    const call = () => text(session.request({ ':authority': 'busy.muster' }));
    const answers = new Set([await call()]);

    let hasGoAway = false;
    session.on('goaway', () => (hasGoAway = true));
    child.process.kill('SIGINT');
    const callUntilTheEnd = async () => {
      while (!session.closed && !session.destroyed) answers.add(await call());
    };
    await Promise.all(Array.from({ length: 5 }, callUntilTheEnd));

    assert.deepEqual([hasGoAway, ...answers], [true, 'done']);
    assert.equal(await child.exited, 'exit code 0');
  });

  test('resets a query if it is pressed twice, and says so', async (t) => {
    const { child, port } = await startProxy(stage.endpoint);
    t.after(() => child.stop('SIGKILL'));
    const server = createTcpServer((peer) => peer.on('error', () => {}));
    await addInstance(stage.muster, 'store', server, 'tcp');
    const { socket, ended } = openSocket(port);
    socket.write('CONNECT store.muster:1 HTTP/1.1\r\n\r\n*1');
    await once((await once(server, 'connection'))[0], 'data');

    const pressing = setInterval(() => child.process.kill('SIGINT'), 300);
    t.after(() => clearInterval(pressing));
    await ended;
    clearInterval(pressing);
    assert.match(String(socket.errored), /ECONNRESET/);
    assert.equal(await child.exited, 'exit code 1');
    await awaitOutput(child, /has cut connections/);
  });
});
