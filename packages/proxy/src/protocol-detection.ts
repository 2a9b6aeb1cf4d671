/** Detects from a connection's first bytes what the registration of its service leaves open. */
import type { Socket } from 'node:net';
import { PATIENCE_MS } from './http1.ts';

export type DetectedProtocol = 'http1' | 'http2' | 'tcp';

const PREFACE = 'PRI * HTTP/2.0';
/** The start of a request line. */
const HTTP1 = /^[\r\n]*(?:CONNECT |[!#$%&'*+.^`|~\w-]+ +(?:[/*]|https?:\/\/))/i;
/** A page chooses its method, which may be so long that the first packet ends before the path. */
const LONG_METHOD = /^[!#$%&'*+.^`|~\w-]{500}/;
/** A method, or a method and the beginning of `https://`. */
const MAY_BECOME_HTTP1 = /^(?:\r\n)*[A-Z][\w-]{0,62}(?: (?:h(?:t(?:t(?:ps?(?::\/?)?)?)?)?)?)?$/;
/** A method of any spelling, and perhaps more of its line. */
const UNFINISHED_LINE = /^[\r\n]*(?:[!#$%&'*+.^`|~\w-]+(?: [ -~\x80-\xff]*\r?)?)?$/;
const DETECTION_BYTES_MAX = 512;

/** Returns undefined while more bytes are needed. */
export function detectProtocol(bytes: Buffer): DetectedProtocol | undefined {
  const text = bytes.toString('latin1', 0, DETECTION_BYTES_MAX);

  if (text.startsWith(PREFACE)) return 'http2';
  if (PREFACE.startsWith(text)) return undefined;
  if (HTTP1.test(text) || LONG_METHOD.test(text)) return 'http1';
  if (text.length < DETECTION_BYTES_MAX && MAY_BECOME_HTTP1.test(text)) return undefined;
  return 'tcp';
}

/** Works like `detectProtocol` where HTTP is expected, so that a request line may arrive in any pieces. */
export function detectAfterFirstLine(bytes: Buffer): DetectedProtocol | undefined {
  const isUnfinished = bytes.length < DETECTION_BYTES_MAX && UNFINISHED_LINE.test(bytes.toString('latin1'));
  return isUnfinished ? undefined : detectProtocol(bytes);
}

/**
 * Calls `done` once the protocol is clear, with the socket paused and its bytes put back. A socket that ends or stalls earlier is destroyed.
 * Returns a function that stops the wait.
 */
export function awaitProtocol(
  socket: Socket,
  detect: typeof detectProtocol,
  done: (protocol: DetectedProtocol) => void,
): () => void {
  let seen: Buffer = Buffer.alloc(0);
  let timer: NodeJS.Timeout | undefined;

  const stop = () => {
    clearTimeout(timer);
    socket.pause();
    socket.off('data', take).off('end', end);
    if (seen.length > 0) socket.unshift(seen);
  };
  const take = (chunk: Buffer) => {
    seen = Buffer.concat([seen, chunk]);
    const protocol = detect(seen);
    if (!protocol) {
      timer ??= setTimeout(end, PATIENCE_MS).unref();
      return;
    }

    stop();
    done(protocol);
  };
  const end = () => {
    clearTimeout(timer);
    socket.destroy();
  };

  if (socket.readableEnded) end();
  socket.on('data', take).on('end', end);
  socket.resume();
  return stop;
}
