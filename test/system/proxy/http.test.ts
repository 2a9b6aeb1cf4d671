/** What passes through the proxy, between clients and instances of either version of HTTP. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import {
  connect as connectHttp2,
  createServer as createHttp2Server,
  type Http2Session,
  type ServerHttp2Stream,
} from 'node:http2';
import { connect, createServer as createTcpServer } from 'node:net';
import type { Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import { describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { putInstance, send as sendToRegistry } from '@muster/sdk/admin';
import { WebSocket, WebSocketServer } from 'ws';
import { http2Fields, http2Frame } from '../../support/http2-frames.ts';
import { addInstance, listen, register } from '../../support/musterd-proxy.ts';
import { until } from '../../support/until.ts';
import { call, createInstance, curl, echo, openSocket, setUpStage, VERSIONS, type Version } from './stage.ts';

const stage = setUpStage();
/** The kernel's buffers on the way hold less than this. */
const BUFFERED_BYTES_MAX = 128 * 2 ** 20;
const SWITCHING = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n';
const WITH_TRAILERS = {
  method: 'POST',
  headers: { trailer: 'checksum' },
  trailers: { checksum: '7', baggage: 'muster-lane=alice', tracestate: 'muster-lane=alice' },
};

const reportTrailers = async (request: IncomingMessage, response: ServerResponse) =>
  response.end(`${await text(request)} ${request.rawTrailers}`);

/** Registers an instance, and returns its host name and the first request that it gets. */
async function serveOne(version: Version) {
  const server = createInstance(version, () => {});
  const arrived = once(server, 'request') as Promise<[IncomingMessage, ServerResponse]>;
  const name = `one-${randomBytes(4).toString('hex')}`;
  await addInstance(stage.muster, name, server, version === 'HTTP/2' ? 'h2c' : 'http');
  return { host: `${name}.muster`, arrived };
}

/** Writes until `to` takes no more while the proxy serves other requests. Then everything must arrive at `from`. */
async function checkBackpressure(to: Writable, from: Readable | Promise<Readable>): Promise<void> {
  const [sent, received, chunk] = [createHash('sha1'), createHash('sha1'), randomBytes(50_000)];
  let bytes = 0;
  const write = () => {
    do {
      chunk.writeUInt32BE((bytes += chunk.length));
      sent.update(chunk);
    } while (to.write(Buffer.from(chunk)));
  };
  to.on('drain', write);
  write();
  for (let [before, still] = [0, 0]; still < 10; before = bytes) {
    await stage.call('HTTP/1.1', 'localhost', { path: '/nothing' });
    still = bytes === before ? still + 1 : 0;
    assert.ok(bytes < BUFFERED_BYTES_MAX, 'the proxy goes on reading what nobody takes from it');
  }
  to.off('drain', write).end();
  for await (const part of (await from).iterator({ destroyOnReturn: false })) received.update(part);
  assert.equal(received.digest('hex'), sent.digest('hex'));
}

for (const client of VERSIONS) {
  for (const instance of VERSIONS) {
    describe(`from ${client} to ${instance}`, () => {
      test('the method, path, headers, body, status and trailers pass', async () => {
        const host = await stage.serve(
          createInstance(instance, (request, response) => {
            response.statusCode = 201;
            response.setHeader('set-cookie', ['a=1', 'b=2']);
            response.addTrailers({ checksum: '7' });
            response.write('');
            echo(request, response);
          }),
        );
        const options = { method: 'PATCH', path: '/a%20b?c=d', body: 'order' };
        const { status, headers, body, trailers } = await stage.call(client, host, {
          ...options,
          headers: { cookie: 'c=3; d=4', 'proxy-authorization': 'secret' },
        });
        assert.deepEqual([status, headers['set-cookie'], trailers.checksum], [201, ['a=1', 'b=2'], '7']);
        assert.partialDeepStrictEqual(JSON.parse(body), {
          method: 'PATCH',
          url: options.path,
          body: 'order',
          headers: { cookie: 'c=3; d=4' },
        });
        assert.doesNotMatch(body, /secret/);
      });

      test('the announced trailers of a request pass, except fields that the proxy acts on', async () => {
        const host = await stage.serve(createInstance(instance, reportTrailers));
        const { upload, response } = stage.open(client, host, WITH_TRAILERS);
        upload.end('order');
        assert.equal(await text((await response).body), 'order checksum,7');
      });

      test('a client that does not read holds back the instance', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, response } = stage.open(client, host);
        upload.end();
        const [, answer] = await arrived;
        answer.flushHeaders();
        await checkBackpressure(answer, (await response).body);
      });

      test('an instance that does not read holds back the client', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, response } = stage.open(client, host, { method: 'POST' });
        await checkBackpressure(
          upload,
          arrived.then(([request]) => request),
        );
        (await arrived)[1].end('stored');
        assert.equal(await text((await response).body), 'stored');
      });

      test('each event of a stream arrives by itself, and the instance learns that the client has left', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, response, cancel } = stage.open(client, host);
        upload.end();
        const [, answer] = await arrived;
        answer.setHeader('content-type', 'text/event-stream');
        answer.flushHeaders();
        const { body } = await response;
        for (const event of ['data: 1\n\n', 'data: 2\n\n']) {
          answer.write(event);
          assert.equal(String(await once(body, 'data')), event);
        }
        cancel();
        await once(answer, 'close');
      });

      test('a request that is cancelled before its response is cancelled at the instance', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, cancel } = stage.open(client, host);
        upload.end();
        const [, answer] = await arrived;
        cancel();
        await once(answer, 'close');
      });

      test('a response may come before the end of the upload', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, response, cancel } = stage.open(client, host, { method: 'POST' });
        upload.write('the beginning');
        (await arrived)[1].writeHead(413).end('too large');
        const { status, body } = await response;
        assert.deepEqual([status, String(await once(body, 'data'))], [413, 'too large']);
        cancel();
      });

      test('a response that breaks off does not look whole', async () => {
        const { host, arrived } = await serveOne(instance);
        const { upload, response } = stage.open(client, host);
        upload.end();
        const [, answer] = await arrived;
        answer.write('a part');
        const { body } = await response;
        answer.destroy(new Error('broken'));
        await assert.rejects(text(body));
      });

      test('a small body goes to another instance after a kill, unless its request is not idempotent', async () => {
        for (const [method, status] of [
          ['PUT', 200],
          ['POST', 502],
        ] as const) {
          const name = `${method}-${client.length}-${instance.length}`.toLowerCase();
          let calls = 0;
          // The last instance would be spared.
          for (const _ of [1, 2, 3]) {
            const { kill } = await addInstance(
              stage.muster,
              name,
              createInstance(instance, (request, response) => {
                if (calls++ > 0) echo(request, response);
                else request.resume().on('end', () => kill());
              }),
            );
          }
          const body = 'x'.repeat(60_000);
          const response = await stage.call(client, `${name}.muster`, { method, body });
          assert.deepEqual([response.status, calls], [status, status === 200 ? 2 : 1]);
          assert.equal(JSON.parse(response.body).body, status === 200 ? body : undefined);
        }
      });
    });
  }

  test(`an upload over ${client} that is cancelled does not end in order at an instance of HTTP/2`, async () => {
    const server = createInstance('HTTP/2', () => {});
    const { port } = await listen(server);
    // Node's server shows no difference if a reset follows the end at once, so the frames are read on their way.
    const parts: Buffer[] = [];
    const tap = createTcpServer((socket) =>
      socket
        .on('data', (part: Buffer) => parts.push(part))
        .pipe(
          connect(port)
            .unref()
            .on('error', () => {}),
        )
        .pipe(socket),
    );
    const name = `tapped-${client.length}`;
    await addInstance(stage.muster, name, tap, 'h2c');
    const { upload, cancel } = stage.open(client, `${name}.muster`, { method: 'POST' });
    upload.write('the beginning');
    const [request, response] = await once(server, 'request');
    await once(request, 'data');
    cancel();
    await once(response, 'close');
    const bytes = Buffer.concat(parts);
    for (let at = 24; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3))
      assert.notDeepEqual([bytes[at + 3], bytes[at + 4]], [0, 1], 'a DATA frame has ended the stream');
  });

  test(`a client of ${client} that expects 100 Continue gets it`, async () => {
    const host = await stage.serve(createServer(echo));
    const { upload, response } = stage.open(client, host, {
      method: 'PUT',
      headers: { expect: '100-continue', 'content-length': 5 },
    });
    await once(upload, 'continue');
    upload.end('order');
    assert.equal(JSON.parse(await text((await response).body)).body, 'order');
  });

  test(`without an instance, a client of ${client} gets a problem document with a near name`, async () => {
    await register(stage.muster, 'invoices', 'http://127.0.0.1:1');
    // The list of names is kept for a moment.
    const { status, headers, body } = await until(async () => {
      const response = await stage.call(client, 'invoces.muster');
      return /Did you mean invoices/.test(response.body) && response;
    });
    assert.deepEqual([status, headers['content-type']], [503, 'application/problem+json']);
    assert.partialDeepStrictEqual(JSON.parse(body), { status: 503, code: 'NO_INSTANCE' });
    assert.match(body, /no instance of invoces/);
  });
}

test('a slow client gets all that an instance of HTTP/2 has sent before it ended', async () => {
  const server = createHttp2Server();
  const { kill } = await addInstance(stage.muster, 'ending', server, 'h2c');
  const { upload, response } = stage.open('HTTP/2', 'ending.muster');
  upload.end();
  const [stream] = (await once(server, 'stream')) as [ServerHttp2Stream];
  const session = stream.session as Http2Session;
  await once(stream.resume().end(Buffer.alloc(128_000)), 'close');
  await new Promise((resolve) => session.ping(resolve));
  kill();
  await stage.call('HTTP/1.1', 'localhost', { path: '/nothing' });
  assert.equal((await text((await response).body)).length, 128_000);
});

test('a slow client gets all of a response that ends with its connection', async () => {
  const { host, arrived } = await serveOne('HTTP/1.1');
  const { upload, response } = stage.open('HTTP/2', host);
  upload.end();
  const { socket } = (await arrived)[0];
  // This is just more than the client's window and the proxy's buffer take.
  await once(socket.end(`HTTP/1.1 200 OK\r\n\r\n${'x'.repeat(150_000)}`), 'finish');
  await stage.call('HTTP/1.1', 'localhost', { path: '/nothing' });
  assert.equal((await text((await response).body)).length, 150_000);
});

test('the trailers of a request also reach a host that is no service', async () => {
  const host = `127.0.0.1:${(await listen(createServer(reportTrailers))).port}`;
  const { upload, response } = stage.open('HTTP/1.1', host, { ...WITH_TRAILERS, path: `http://${host}/` });
  upload.end('order');
  assert.equal(await text((await response).body), 'order checksum,7');
});

test('a tunnel holds back the side that writes, in each direction', async () => {
  const server = createTcpServer({ allowHalfOpen: true });
  const accepted = once(server, 'connection');
  const { port } = await listen(server);
  const client = connect({ port: stage.proxy.port, host: '127.0.0.1', allowHalfOpen: true });
  client.write(`CONNECT 127.0.0.1:${port} HTTP/1.1\r\n\r\n`);
  await once(client, 'readable');
  assert.match(String(client.read()), /^HTTP\/1.1 200 /);
  const [instance] = await accepted;
  await checkBackpressure(client, instance);
  await checkBackpressure(instance, client);
});

test('pipelined requests are answered in order, also after an upload whose rest is dropped', async () => {
  const host = await stage.serve(createServer((request, response) => response.end(`<${request.url}>`)));
  const { socket, receive, ended } = openSocket(stage.proxy.port);
  const format = (path: string, rest = '\r\n') => `PUT ${path} HTTP/1.1\r\nhost: ${host}\r\n${rest}`;
  socket.write(format('/1') + format('/2', 'content-length: 200000\r\n\r\nthe beginning'));
  await receive(/<\/2>/);
  socket.write('x'.repeat(200_000 - 13) + format('/3') + format('/4', 'connection: close\r\n\r\n'));
  assert.deepEqual((await ended).match(/<.*?>/g), ['</1>', '</2>', '</3>', '</4>']);
});

test('a request that expects 100 Continue for an empty body gets it, and keeps its connection', async () => {
  const host = await stage.serve(createServer((request, response) => response.end(`<${request.url}>`)));
  const { socket, ended } = openSocket(stage.proxy.port);
  const format = (path: string, header: string) =>
    `PUT ${path} HTTP/1.1\r\nhost: ${host}\r\ncontent-length: 0\r\n${header}\r\n\r\n`;

  socket.write(format('/1', 'expect: 100-Continue') + format('/2', 'connection: close'));

  assert.deepEqual((await ended).match(/100 Continue|<.*?>/g), ['100 Continue', '</1>', '</2>']);
});

test('pipelined requests reach the instance one at a time, also around upgrades and before a malformed request', async () => {
  let [running, runningMax] = [0, 0];
  const server = createServer(async (request, response) => {
    runningMax = Math.max(runningMax, ++running);
    const body = await text(request);
    running--;
    response.end(`<${request.url}${body}>`);
  });
  const host = await stage.serve(server.on('upgrade', (_, peer) => peer.pipe(peer).write(SWITCHING)));
  const format = (path: string, rest = '\r\n') => `PUT ${path} HTTP/1.1\r\nhost: ${host}\r\n${rest}`;
  const paths = Array.from({ length: 100 }, (_, i) => `/${i}`);
  const offer = format('/offer', 'connection: upgrade\r\nupgrade: h2c\r\ncontent-length: 1\r\n\r\n!');
  const requests = paths.map((path) => format(path)).join('') + offer + format('/next');
  const expected = [...paths, '/offer!', '/next'].map((path) => `<${path}>`);
  const upgraded = openSocket(stage.proxy.port);
  upgraded.socket.write(`${requests}${format('/', 'connection: upgrade\r\nupgrade: echo\r\n\r\n')}<early>`);
  await upgraded.receive(/<early>/);
  upgraded.socket.end('<late>');
  assert.deepEqual((await upgraded.ended).match(/<.*?>/g), [...expected, '<early>', '<late>']);
  const refused = openSocket(stage.proxy.port);
  refused.socket.write(requests + format('/', 'no colon\r\n\r\n'));
  assert.deepEqual((await refused.ended).match(/<.*?>|BAD_REQUEST/g), [...expected, 'BAD_REQUEST']);
  assert.equal(runningMax, 1);
});

test('a client that asks for the end of the connection may finish its upload after an early response', async () => {
  const host = await stage.serve(createServer());
  const { socket, ended } = openSocket(stage.proxy.port);
  const body = Buffer.alloc(2 ** 24);
  socket.write(
    `PUT / HTTP/1.1\r\nhost: no-${host}\r\nconnection: close\r\ncontent-length: ${body.length}\r\n\r\n`,
  );
  assert.match(await ended, /^HTTP\/1.1 503 /);
  await finished(socket.end(body));
});

test('a refusal arrives although the instance closes its connection under the upload', async () => {
  const refusal = 'HTTP/1.1 413 Too Large\r\nconnection: close\r\ncontent-length: 0\r\n\r\n';
  const host = await stage.serve(createServer(({ socket }) => socket.write(refusal, () => socket.destroy())));
  const options = { method: 'POST', body: 'x'.repeat(2 ** 22) };
  for (let i = 0; i < 20; i++) assert.equal((await stage.call('HTTP/1.1', host, options)).status, 413);
});

test('headers keep their case, order and bytes, up to 64 KiB and in any number', async () => {
  const fields = Array.from({ length: 2500 }, (_, i) => [i % 2 ? 'X-Odd' : 'x-EVEN', `${i}\xe9`]);
  const name = Buffer.from('attachment; filename="résumé €"').toString('latin1');
  const server = createServer({ maxHeaderSize: 2 ** 17 }, ({ rawHeaders, socket }) => {
    const isSame = rawHeaders.join().includes(fields.join());
    const head = `Content-Length: 1\r\nContent-Disposition: ${name}\r\nTrailer: a\r\nX-b: 1\r\nx-B: 2`;
    socket.end(`HTTP/1.1 200 Fine\r\n${head}\r\n\r\n${Number(isSame)}`, 'latin1');
  });
  server.maxHeadersCount = 0;
  const start = `GET / HTTP/1.0\r\nconnection: keep-alive\r\nhost: ${await stage.serve(server)}\r\n`;
  const { socket, receive } = openSocket(stage.proxy.port);
  socket.write(`${start}${fields.map((field) => `${field.join(': ')}\r\n`).join('')}\r\n`, 'latin1');
  const received = await receive(/^HTTP\/1.1 200 Fine\r\n.*X-b: 1\r\nx-B: 2\r\n.*\r\n\r\n1$/s);
  assert.ok(received.includes(`Content-Disposition: ${name}\r\n`), received);
  socket.write(`${start}large: ${'x'.repeat(2 ** 16)}\r\n\r\n`);
  await receive(/HTTP\/1.1 431 .*at most 65536 bytes/s);
});

test('a request whose framing is ambiguous is refused, and ends its connection', async () => {
  const host = await stage.serve(createServer(echo));
  for (const fields of [
    'content-length: 1\r\ncontent-length: 2',
    'content-length: 5\r\ntransfer-encoding: chunked',
    'content-length: -1',
    'transfer-encoding: gzip',
    'transfer-encoding: gzip, chunked',
    'no colon',
  ]) {
    const { socket, ended } = openSocket(stage.proxy.port);
    socket.write(`POST / HTTP/1.1\r\nhost: ${host}\r\n${fields}\r\n\r\n0\r\n\r\n`);
    assert.deepEqual((await ended).match(/^HTTP\/1.1 \d+/gm), ['HTTP/1.1 400'], fields);
  }
});

test('an instance whose headers HTTP/2 cannot carry fails only its own call', async () => {
  const fields = [
    [':status', '200'],
    ['grpc-status', '0'],
    ['etag', '1'],
    ['etag', '2'],
  ] as const;
  const server = createTcpServer((socket) => {
    socket.write(http2Frame(4, 0));
    socket.on('data', (bytes) => {
      if (bytes.includes('order')) socket.write(http2Frame(1, 4, 1, http2Fields(fields)), () => socket.end());
    });
  });
  await addInstance(stage.muster, 'twice', server, 'grpc');
  const { upload } = stage.open('HTTP/2', 'twice.muster', {
    method: 'POST',
    headers: { 'content-type': 'application/grpc' },
  });
  upload.end('order');
  (upload as unknown as Readable).resume();
  await new Promise((resolve) => upload.on('close', resolve));
  assert.equal((await stage.call('HTTP/1.1', 'localhost', { path: '/nothing' })).status, 404);
});

test('the reset of one stream does not stall a paused response beside it', async () => {
  const server = createServer();
  const host = await stage.serve(server);
  const session = connectHttp2(`http://127.0.0.1:${stage.proxy.port}`, {
    settings: { initialWindowSize: 2 ** 20 },
  });
  await once(session, 'connect');
  session.setLocalWindowSize(2 ** 24);
  const get = () => text(session.request({ ':authority': host }));
  const [body, [, paused]] = [get(), await once(server, 'request')];
  // The body alone fills the stream's buffer.
  paused.writeHead(200, { 'content-length': 2 ** 16 }).flushHeaders();
  const [refused, [, reset]] = [assert.rejects(get()), await once(server, 'request')];
  await stage.call('HTTP/1.1', 'localhost', { path: '/nothing' });
  // The proxy is to read both responses in one turn. The second is malformed after its head.
  stage.proxy.child.process.kill('SIGSTOP');
  paused.end(Buffer.alloc(2 ** 16));
  reset.socket.write('HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\nno chunk\r\n');
  await setImmediate();
  stage.proxy.child.process.kill('SIGCONT');
  await refused;
  assert.equal((await body).length, 2 ** 16);
  session.close();
});

test('a WebSocket passes with its subprotocol and its code of closing, and so does a refusal of one', async () => {
  const server = createServer();
  new WebSocketServer({ server, path: '/chat' }).on('connection', (peer) => {
    peer.send('welcome');
    peer.on('message', (message) => peer.close(4001, String(message)));
  });
  const options = { headers: { host: await stage.serve(server) } };
  const socket = new WebSocket(`ws://127.0.0.1:${stage.proxy.port}/chat`, 'v2', options);
  assert.deepEqual([String((await once(socket, 'message'))[0]), socket.protocol], ['welcome', 'v2']);
  socket.send('goodbye');
  assert.equal(String(await once(socket, 'close')), '4001,goodbye');
  const [error] = await once(new WebSocket(`ws://127.0.0.1:${stage.proxy.port}/other`, options), 'error');
  assert.match(error.message, /400/);
});

test('an upgrade that a client only offers is ignored', async () => {
  const host = await stage.serve(createServer(echo).on('upgrade', (_, socket) => socket.destroy()));
  const proxy = ['-H', `host: ${host}`, `http://127.0.0.1:${stage.proxy.port}/`];
  for (const offer of [
    ['--http2'],
    ['--http2', '-d', 'order'],
    ['-H', 'connection: upgrade', '-H', 'upgrade: TLS/1.2'],
  ]) {
    const { headers } = JSON.parse(await curl(...offer, ...proxy));
    assert.deepEqual([headers.upgrade, headers['http2-settings']], [undefined, undefined]);
  }
});

test('curl reaches a service by its .localhost name, through the proxy and through a tunnel', async () => {
  const host = await stage.serve(createServer(echo));
  const local = `${host.replace('.muster', '.localhost')}:${stage.proxy.port}`;
  assert.partialDeepStrictEqual(JSON.parse(await curl(`http://${local}/a`)), {
    url: '/a',
    headers: { host: local },
  });
  for (const how of [[], ['--proxytunnel'], ['--http1.0']])
    assert.equal(
      JSON.parse(await curl(...how, '-x', `127.0.0.1:${stage.proxy.port}`, `http://${host}/b`)).url,
      '/b',
    );
  await sendToRegistry(stage.muster, putInstance({ service: 'worker', id: 'a' }, {}));
  const index = await curl(`http://127.0.0.1:${stage.proxy.port}/`);
  assert.ok(index.includes(`href="http://${local}/"`));
  assert.doesNotMatch(index, /worker/);
});

test('a GET is repeated if its instance dies between the head and the body, which uvicorn writes apart', async () => {
  for (const version of VERSIONS) {
    let requests = 0;
    const answer = ({ socket }: IncomingMessage, response: ServerResponse) => {
      if (requests++ === 0) socket.end('HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\n');
      else response.setHeader('content-length', 5).end('whole');
    };
    const host = await stage.serve(createServer(answer), createServer(answer));
    assert.deepEqual([(await stage.call(version, host)).body, requests], ['whole', 2]);
    assert.equal((await stage.call(version, host, { method: 'HEAD' })).headers['content-length'], '5');
  }
});

test('a 304 passes although it has the length of the body that it leaves out', async () => {
  for (const version of VERSIONS) {
    let requests = 0;
    const answer = (_: IncomingMessage, response: ServerResponse) => {
      requests++;
      response.writeHead(304, { 'content-length': 5, etag: '"a"' }).end();
    };
    const host = await stage.serve(createServer(answer), createServer(answer));
    const { status, headers, body } = await stage.call(version, host);
    assert.deepEqual([status, headers.etag, body, requests], [304, '"a"', '', 1]);
  }
});

test('an EventSource gets a stream that ends in place of a 503, so that it tries again', async () => {
  const options = { headers: { accept: 'text/event-stream' } };
  const { status, headers, body } = await call('HTTP/1.1', stage.proxy.port, 'absent.muster', options);
  assert.deepEqual([status, headers['content-type']], [200, 'text/event-stream']);
  assert.match(body, /^: \{.*"NO_INSTANCE".*\}\n$/);
});
