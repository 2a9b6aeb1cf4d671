import type { Socket } from 'node:net';

/** The start of HTTP/2's preface (RFC 9113, section 3.4). HTTP/1.1 has no method PRI. */
const PREFACE = Buffer.from('PRI ');

/** The record type with which every TLS connection begins. */
const TLS_HANDSHAKE = 0x16;

/** Reading stops once this much is held. */
const HELD_BYTES_MAX = 16 * 1024;

const EMPTY = Buffer.alloc(0);

type Sniffed = 'http1' | 'http2' | 'tls' | 'late';

type SniffOptions = {
  readonly timeoutMs: number;
  /** Runs `work` now or in a later event-loop iteration. */
  readonly submit: (work: () => void) => void;
};

/**
 * Detects a connection's protocol from its first bytes, puts them back, and calls `done`. The result is `late` after
 * `timeoutMs`. If the connection ends first, `done` is not called.  Node delivers the first bytes of thousands of
 * connections in one event-loop iteration. They are taken before they enter the stream, because its events would cost
 * several times as much as the read itself.
 */
export function detectProtocol(
  socket: Socket,
  { timeoutMs, submit }: SniffOptions,
  done: (what: Sniffed) => void,
): void {
  let lastRead: NodeJS.Immediate | undefined;
  // Timers run before I/O, so after a stall of this process the bytes may be waiting unread.
  const timer = setTimeout(() => {
    lastRead = setImmediate(decide, 'late');
  }, timeoutMs);
  const { push } = socket;
  let held: Buffer = EMPTY;
  let isDecided = false;
  let hasEnded = false;
  const decide = (what: Sniffed | undefined): void => {
    if (what === undefined || isDecided) return;
    isDecided = true;
    submit(() => {
      cancelDeadline();
      socket.off('close', cancelDeadline);
      socket.push = push;
      if (held.length > 0) socket.push(held);
      if (hasEnded) socket.push(null);
      done(what);
    });
  };
  socket.push = (bytes: Buffer | null): boolean => {
    if (bytes !== null) held = held.length === 0 ? bytes : Buffer.concat([held, bytes]);
    else if (isDecided) hasEnded = true;
    else submit(() => socket.destroy());
    decide(sniffProtocol(held));
    return held.length < HELD_BYTES_MAX;
  };
  const cancelDeadline = (): void => {
    clearTimeout(timer);
    clearImmediate(lastRead);
  };
  socket.on('close', cancelDeadline);
}

/** Returns `undefined` if more bytes are needed. */
function sniffProtocol(first: Buffer): Sniffed | undefined {
  if (first[0] === TLS_HANDSHAKE) return 'tls';
  for (let i = 0; i < PREFACE.length; i++) {
    if (i === first.length) return undefined;
    if (first[i] !== PREFACE[i]) return 'http1';
  }
  return 'http2';
}
