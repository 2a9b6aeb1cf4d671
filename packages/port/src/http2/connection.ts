import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { Http2Frames } from './frames.ts';
import { shutDownSession } from './shutdown.ts';

/** Of answers to frames that are none of Node's; who sends more of those and reads nothing is cut off. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** How long a connection that ends waits for its client to read the last frames and to end it, too. */
const LINGER_MS = 500;

/** What servers ask of the socket below a session. */
const OF_SOCKET = [
  'remoteAddress',
  'remotePort',
  'remoteFamily',
  'localAddress',
  'localPort',
  'localFamily',
  'bytesRead',
  'bytesWritten',
  'encrypted',
  'alpnProtocol',
  'authorized',
  'getPeerCertificate',
] as const;

/**
 * Hands a connection to Node's HTTP/2, with `Http2Frames` between the two. The client has `timeoutMs` for the preface and
 * the beginning of its settings. Returns a function that shuts the connection down gracefully.
 */
export function serveHttp2(server: Http2Server, socket: Socket, timeoutMs: number): () => void {
  const connection = new Http2Connection(socket, timeoutMs);
  const lend = (session: ServerHttp2Session) => connection.bind(session);
  // Node makes the session, and says so, before `emit` returns.
  server.prependOnceListener('session', lend);
  server.emit('connection', connection);
  server.off('session', lend);
  return () => connection.shutDown();
}

/**
 * Node puts a socket of its own above a stream that is none. Asked to write after its end, as when an answer is given up
 * while its client leaves, it throws what it takes for a mistake in Node, and that would end the process. A socket of the
 * network says that the pipe is broken, and the session goes by that.
 */
function refuseLateWrites(inner: object): void {
  for (const name of ['doWrite', 'doShutdown']) {
    const method: unknown = Reflect.get(inner, name);
    if (typeof method !== 'function') continue;
    Reflect.set(inner, name, (...args: unknown[]): unknown => {
      try {
        return Reflect.apply(method, inner, args);
      } catch {
        return -constants.errno.EPIPE;
      }
    });
  }
}

/**
 * Ends a connection so that its client gets what was written last, which says why it ends. A socket that is destroyed with
 * input unread sends a reset, and a client that receives one forgets what it had not read yet.
 */
function endInOrder(socket: Socket): void {
  if (socket.destroyed) return;
  const late = setTimeout(() => socket.destroy(), LINGER_MS);
  socket.on('close', () => clearTimeout(late));
  socket.removeAllListeners('data');
  socket.on('data', () => {});
  socket.resume();
  socket.end();
}

/** A socket as Node's HTTP/2 is to read it. */
class Http2Connection extends Duplex {
  readonly #socket: Socket;
  readonly #frames: Http2Frames;
  readonly #late: NodeJS.Timeout;
  #session: ServerHttp2Session | undefined;

  constructor(socket: Socket, timeoutMs: number) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#frames = new Http2Frames({
      pass: (bytes) => {
        if (!this.push(bytes)) socket.pause();
      },
      reply: (frame) => {
        if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy();
        else if (socket.writable) socket.write(frame);
      },
      // For `undefined`, Node would put an error of its own in place of both, which is none.
      refuse: (code) => void this.#session?.destroy(null as unknown as undefined, code),
      bytesSent: () => socket.bytesWritten,
      nowMs: () => performance.now(),
    });
    this.#late = setTimeout(() => socket.destroy(), timeoutMs);
    socket.setNoDelay();
    socket.on('data', (chunk: Buffer) => {
      this.#frames.push(chunk);
      if (this.#frames.begun) clearTimeout(this.#late);
    });
    socket.on('end', () => this.push(null));
    socket.on('error', () => {});
    socket.on('close', () => this.destroy());
  }

  /** Lends the session's own socket, which knows nothing of the network, what the real one says. */
  bind(session: ServerHttp2Session): void {
    this.#session = session;
    const socket = this.#socket as TLSSocket;
    // Listeners are added to the socket itself, which is returned; `session.socket` only stands for it.
    const inner = session.socket.on('error', () => {});
    for (const name of OF_SOCKET) {
      const get = () => {
        const value: unknown = socket[name];
        return typeof value === 'function' ? value.bind(socket) : value;
      };
      Object.defineProperty(inner, name, { get });
    }
    refuseLateWrites(inner);
    const ping = session.ping;
    session.ping = (...args: unknown[]) => {
      this.#frames.pingsSent++;
      return Reflect.apply(ping, session, args);
    };
  }

  shutDown(): void {
    if (this.#session === undefined) return;
    shutDownSession(this.#session, (frame) => {
      if (this.writable) this.write(frame);
    });
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.#socket.write(chunk, done);
  }

  override _writev(
    chunks: readonly { readonly chunk: Buffer }[],
    done: (error?: Error | null) => void,
  ): void {
    this.#socket.cork();
    for (const [i, { chunk }] of chunks.entries()) {
      if (i === chunks.length - 1) this.#socket.write(chunk, done);
      else this.#socket.write(chunk);
    }
    this.#socket.uncork();
  }

  override _final(done: () => void): void {
    this.#socket.end(done);
  }

  /**
   * Always without an error: told of one while a write is under way, Node's HTTP/2 begins another and ends the process with
   * a failed assertion. A connection that is gone is all that the session has to know.
   */
  override destroy(): this {
    return super.destroy();
  }

  override _destroy(_error: Error | null, done: (error?: Error | null) => void): void {
    clearTimeout(this.#late);
    endInOrder(this.#socket);
    done();
  }
}
