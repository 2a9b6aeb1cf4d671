import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { Http2Frames } from './frames.ts';
import { shutDownSession } from './shutdown.ts';

/** A client that provokes replies from `Http2Frames` while this much output is unread is disconnected. */
const UNREAD_BYTES_MAX = 1024 * 1024;

/** How long a closing connection waits for the client to read the last frames and close. */
const LINGER_MS = 500;

/** The properties that handlers read from a session's socket. */
const SOCKET_PROPERTIES = [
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
  // Node creates the session and emits it before `emit` returns.
  server.prependOnceListener('session', lend);
  server.emit('connection', connection);
  server.off('session', lend);
  return () => connection.shutDown();
}

/**
 * Node wraps a plain stream in a socket of its own. A write after that socket's end, as when a response is aborted
 * while the client disconnects, throws an internal error that would end the process. This makes it report EPIPE like a
 * real socket.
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
 * Closes a connection so that the client receives the final frames, which give the reason. Destroying a socket with
 * unread input would send a reset, and the client would discard them.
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

/** The filtered stream that Node's HTTP/2 reads in place of the socket. */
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
      // Given `undefined`, Node would replace the code with NO_ERROR.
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

  /** Exposes the real socket's addresses and TLS state on the session's wrapper socket. */
  bind(session: ServerHttp2Session): void {
    this.#session = session;
    const socket = this.#socket as TLSSocket;
    // `session.socket` is a proxy, but `on` returns the socket behind it.
    const inner = session.socket.on('error', () => {});
    for (const name of SOCKET_PROPERTIES) {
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

  /** Never passes an error on. An error during a write makes Node's HTTP/2 start another write and abort the process. */
  override destroy(): this {
    return super.destroy();
  }

  override _destroy(_error: Error | null, done: (error?: Error | null) => void): void {
    clearTimeout(this.#late);
    endInOrder(this.#socket);
    done();
  }
}
