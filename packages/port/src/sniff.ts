import type { Socket } from 'node:net';

/** The start of HTTP/2's preface (RFC 9113, section 3.4). HTTP/1.1 has no method PRI. */
const PREFACE = Buffer.from('PRI ');

/** The record type with which every TLS connection begins. */
const TLS_HANDSHAKE = 0x16;

const EMPTY = Buffer.alloc(0);

export type Sniffed = 'http1' | 'http2' | 'tls' | 'late';

/**
 * Detects a connection's protocol from its first bytes, puts them back, and calls `done`. The result is `late` after
 * `timeoutMs`. If the connection ends first, `done` is not called.
 */
export function sniff(socket: Socket, timeoutMs: number, done: (what: Sniffed) => void): void {
  let lastRead: NodeJS.Immediate | undefined;
  // Timers run before I/O, so after a stall of this process the bytes may be waiting unread.
  const timer = setTimeout(() => {
    lastRead = setImmediate(finish, 'late');
  }, timeoutMs);
  let held: Buffer = EMPTY;
  const finish = (what: Sniffed): void => {
    cancelDeadline();
    socket.off('readable', look);
    socket.off('end', leave);
    socket.off('error', ignore);
    socket.off('close', cancelDeadline);
    if (held.length > 0) socket.unshift(held);
    done(what);
  };
  const look = (): void => {
    const bytes: Buffer | null = socket.read();
    if (bytes === null) return;
    held = held.length === 0 ? bytes : Buffer.concat([held, bytes]);
    const length = Math.min(held.length, PREFACE.length);
    if (held[0] === TLS_HANDSHAKE) finish('tls');
    else if (PREFACE.compare(held, 0, length, 0, length) !== 0) finish('http1');
    else if (length === PREFACE.length) finish('http2');
  };
  const cancelDeadline = (): void => {
    clearTimeout(timer);
    clearImmediate(lastRead);
  };
  // Bytes cannot be put back once the stream has ended.
  const leave = (): void => void socket.destroy();
  const ignore = (): void => {};
  socket.on('readable', look);
  socket.on('end', leave);
  socket.on('error', ignore);
  socket.on('close', cancelDeadline);
}
