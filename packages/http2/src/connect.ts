import { connect as connectTcp, isIP, type LookupFunction, type OnReadOpts } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { ClientConnection } from './client-connection.ts';
import { DEFAULT_LIMITS } from './default-limits.ts';
import { ROOM_BYTES } from './frame-writer.ts';
import { takeBuffer } from './memory/buffer-pool.ts';
import { lend } from './memory/loan.ts';

/** TCP checks a connection that has been silent for this long, which finds a host that is gone. */
const KEEP_ALIVE_MS = 30_000;

/** All connections read into this buffer, one at a time. A relay can write one read without waiting. */
let input: Buffer | undefined;

export type Http2Endpoint = {
  /** A name or an address, without the brackets of IPv6. */
  readonly host: string;
  readonly port: number;
  /** A Unix socket, which is dialled instead of the host and the port. */
  readonly socketPath?: string | undefined;
  /** Options of `tls.connect`. Without them, the connection speaks HTTP/2 with prior knowledge. */
  readonly tls?: ConnectionOptions | undefined;
  /** Replaces `dns.lookup`. */
  readonly lookup?: LookupFunction | undefined;
};

/** Begins to connect. The connection emits `ready` or `close` within `timeoutMs`. Throws if Node refuses the options. */
export function connectHttp2(
  { host, port, socketPath, tls, lookup }: Http2Endpoint,
  timeoutMs: number,
  resetsMax?: number,
): ClientConnection {
  input ??= takeBuffer(ROOM_BYTES);
  const onread: OnReadOpts = {
    buffer: input,
    callback(length, { buffer, byteOffset }) {
      lend(() => connection.read(Buffer.from(buffer, byteOffset, length)));
      return true;
    },
  };

  const address = { host, port, onread, ...(socketPath && { path: socketPath }), ...(lookup && { lookup }) };
  const servername = tls?.servername ?? (isIP(host) ? '' : host);
  // A command that speaks no TLS should not load it.
  const socket = tls
    ? process.getBuiltinModule('node:tls').connect({ ...tls, ...address, servername, ALPNProtocols: ['h2'] })
    : connectTcp(address);
  socket.setKeepAlive(true, KEEP_ALIVE_MS);

  // A write that waits for a handshake would fail first, with an error that has lost the code of the alert.
  socket.cork();
  socket.once(tls ? 'secureConnect' : 'connect', () => socket.uncork());

  const connection = new ClientConnection(
    socket,
    { ...DEFAULT_LIMITS, prefaceTimeoutMs: timeoutMs },
    resetsMax,
  );
  return connection;
}
