import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2, createServer, type ServerHttp2Stream } from 'node:http2';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { describe, it } from 'node:test';
import { HTTP2_PREFACE, http2Fields, http2Frame } from '../../../../test/support/http2-frames.ts';
import { serveHttp2 } from './connection.ts';

/** A server that says which authority it saw, and over which address. */
async function withServer(timeoutMs: number, run: (port: number) => Promise<void>): Promise<void> {
  const server = createServer();
  server.on('stream', (stream, headers) => {
    const address = stream.session?.socket.remoteAddress;
    stream.respond({ ':status': 200, seen: headers[':authority'], address }, { endStream: true });
  });
  const sockets: Socket[] = [];
  const tcp = createTcpServer((socket) => {
    sockets.push(socket);
    serveHttp2(server, socket, timeoutMs);
  }).listen(0, '127.0.0.1');
  await once(tcp, 'listening');
  try {
    await run((tcp.address() as AddressInfo).port);
  } finally {
    tcp.close();
    for (const socket of sockets) socket.destroy();
  }
}

describe('a connection of HTTP/2', () => {
  it('takes every authority that Go takes, for as long as it lasts', { timeout: 20_000 }, async () => {
    await withServer(1000, async (port) => {
      const session = connectHttp2(`http://127.0.0.1:${port}`);
      const ask = async (headers: Record<string, string>) => {
        const stream = session.request(headers);
        const [answer] = await once(stream, 'response');
        return answer as Record<string, string>;
      };
      // With so many other fields the table forgets the authority, and it is sent anew.
      for (let i = 0; i < 200; i++) {
        const answer = await ask({ ':authority': '#initially=[127.0.0.1:2379]', other: `${i}`.repeat(20) });
        assert.equal(answer.seen, '_initially=[127.0.0.1:2379]', `request ${i}`);
        assert.equal(answer.address, '127.0.0.1');
      }
      for (let code = 0x20; code < 0x7f; code++) {
        const authority = `a${String.fromCharCode(code)}b`;
        const { seen } = await ask({ ':authority': authority });
        assert.ok(seen === authority || seen === 'a_b', `${authority} became ${seen}`);
      }
      session.close();
    });
  });

  it('ends alone when writing to its client fails', async () => {
    const server = createServer();
    const socket = new Duplex({
      read() {},
      write: (_chunk, _encoding, done) => void setImmediate(done, new Error('write EPIPE')),
    });
    const closed = once(server, 'session').then(([session]) => once(session, 'close'));
    serveHttp2(server, Object.assign(socket, { setNoDelay() {} }) as unknown as Socket, 1000);
    socket.push(Buffer.concat([HTTP2_PREFACE, http2Frame(4, 0)]));
    await closed;
  });

  it('may be given up by its client with an answer under way', { timeout: 10_000 }, async () => {
    const server = createServer();
    const ending = Promise.withResolvers<void>();
    // A client that has ended and takes no more: the end of the answers stays on its way.
    const final = () => ending.resolve();
    const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done(), final });
    const opened = once(server, 'stream') as Promise<[ServerHttp2Stream]>;
    serveHttp2(server, Object.assign(socket, { setNoDelay() {} }) as unknown as Socket, 1000);
    const fields = http2Fields([
      [':method', 'POST'],
      [':scheme', 'http'],
      [':path', '/'],
      [':authority', 'a'],
    ]);
    socket.push(Buffer.concat([HTTP2_PREFACE, http2Frame(4, 0), http2Frame(1, 4, 1, fields)]));
    const [stream] = await opened;
    stream.respond({ ':status': 200 });
    socket.push(null);
    await ending.promise;
    stream.destroy();
    assert.equal(stream.destroyed, true);
    socket.destroy();
  });

  it('has its settings acknowledged before there is a request', { timeout: 10_000 }, async () => {
    await withServer(1000, async (port) => {
      const socket = connect(port, '127.0.0.1');
      socket.write(Buffer.concat([HTTP2_PREFACE, http2Frame(4, 0)]));
      let received = Buffer.alloc(0);
      while (!received.includes(http2Frame(4, 1))) {
        const [chunk] = (await once(socket, 'data')) as [Buffer];
        received = Buffer.concat([received, chunk]);
      }
      socket.destroy();
    });
  });

  it('says why it ends, and does not wait for a client that goes on', { timeout: 10_000 }, async () => {
    await withServer(1000, async (port) => {
      const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
      // No stream may depend on itself; with more behind it than is read at once, the end would be a reset.
      const mistake = http2Frame(2, 0, 1, Buffer.from([0, 0, 0, 1, 0]));
      const more = http2Frame(6, 0, 0, Buffer.alloc(8));
      const pings = Array.from({ length: 50_000 }, () => more);
      socket.write(Buffer.concat([HTTP2_PREFACE, http2Frame(4, 0), mistake, ...pings]));
      const received: Buffer[] = [];
      for await (const chunk of socket.iterator({ destroyOnReturn: false })) received.push(chunk);
      const all = Buffer.concat(received);
      let last = 0;
      for (let at = 0; at < all.length; at += 9 + all.readUIntBE(at, 3)) last = at;
      assert.equal(all[last + 3], 7, 'GOAWAY');
      assert.equal(all.readUInt32BE(last + 13), 1, 'PROTOCOL_ERROR');
      // What a client has under way does not turn into an error, and it has half a second to end, too.
      for (let i = 0; i < 3; i++) {
        await new Promise<void>((resolve, reject) => {
          socket.write(more, (error) => (error ? reject(error) : resolve()));
        });
      }
      const closed = new Promise((resolve) => socket.on('error', resolve));
      const writing = setInterval(() => socket.write(more), 10);
      await closed;
      clearInterval(writing);
    });
  });

  it('ends when a client widens its window and does nothing else', { timeout: 10_000 }, async () => {
    await withServer(1000, async (port) => {
      const socket = connect(port, '127.0.0.1');
      socket.on('error', () => {});
      const frames = Buffer.concat(Array(500).fill(http2Frame(8, 0, 0, Buffer.from([0, 0, 0, 1]))));
      socket.write(Buffer.concat([HTTP2_PREFACE, http2Frame(4, 0)]));
      const send = () => void (socket.writable && socket.write(frames, () => setImmediate(send)));
      send();
      let received = Buffer.alloc(0);
      for await (const chunk of socket) received = Buffer.concat([received.subarray(-64), chunk as Buffer]);
      // GOAWAY with ENHANCE_YOUR_CALM comes last.
      assert.equal(received.at(-14), 7);
      assert.equal(received.at(-1), 11);
    });
  });

  it('ends when its preface or settings do not come', { timeout: 10_000 }, async () => {
    await withServer(50, async (port) => {
      for (const beginning of [HTTP2_PREFACE.subarray(0, 10), HTTP2_PREFACE]) {
        const socket = connect(port, '127.0.0.1').resume();
        socket.write(beginning);
        await once(socket, 'close');
      }
    });
  });
});
