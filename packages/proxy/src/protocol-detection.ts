/** Detects a connection's protocol from its first bytes. */
import type { Socket } from 'node:net';

export type Protocol = 'http1' | 'http2' | 'tcp';

const PREFACE = 'PRI * HTTP/2.0';
/** The start of a request line. It must match a browser's requests, because plain TCP is passed on without the checks of `access.ts`. */
const HTTP1 = /^[\r\n]*(?:CONNECT |[!#$%&'*+.^`|~\w-]+ +(?:[/*]|https?:\/\/))/i;
/** A page chooses its method, which may be so long that the first packet ends before the path. */
const LONG_METHOD = /^[!#$%&'*+.^`|~\w-]{500}/;
/** A method, or a method and the beginning of `https://`. */
const MAY_BECOME_HTTP1 = /^(?:\r\n)*[A-Z][\w-]{0,62}(?: (?:h(?:t(?:t(?:ps?(?::\/?)?)?)?)?)?)?$/;
const DETECTION_BYTES_MAX = 512;

/** Returns undefined while more bytes are needed. */
export function detectProtocol(bytes: Buffer): Protocol | undefined {
  const text = bytes.toString('latin1', 0, DETECTION_BYTES_MAX);

  if (text.startsWith(PREFACE)) return 'http2';
  if (PREFACE.startsWith(text)) return undefined;
  if (HTTP1.test(text) || LONG_METHOD.test(text)) return 'http1';
  if (text.length < DETECTION_BYTES_MAX && MAY_BECOME_HTTP1.test(text)) return undefined;
  return 'tcp';
}

/**
 * Calls `done` once the protocol is clear, with the socket paused and its bytes put back. A socket that ends earlier is destroyed.
 * Returns a function that stops the wait.
 */
export function awaitProtocol(socket: Socket, done: (protocol: Protocol) => void): () => void {
  let seen: Buffer = Buffer.alloc(0);

  const stop = () => {
    socket.pause();
    socket.off('data', take).off('end', end);
    if (seen.length > 0) socket.unshift(seen);
  };
  const take = (chunk: Buffer) => {
    seen = Buffer.concat([seen, chunk]);
    const protocol = detectProtocol(seen);
    if (!protocol) return;

    stop();
    done(protocol);
  };
  const end = () => socket.destroy();

  socket.on('data', take).on('end', end);
  socket.resume();
  return stop;
}
