/** Tells from a connection's first bytes what it speaks. */
import type { Socket } from 'node:net';

export type Protocol = 'http1' | 'http2' | 'tcp';

const PREFACE = 'PRI * HTTP/2.0';
/** This covers all that a browser can send, which must not get past the checks as plain bytes. */
const HTTP1 = /^(?:\r\n)*(?:CONNECT |[!#$%&'*+.^`|~\w-]+ (?:[/*]|https?:\/\/))/i;
const MAY_BECOME_HTTP1 = /^(?:\r\n)*[A-Z][\w-]*(?: (?:h(?:t(?:t(?:ps?(?::\/?)?)?)?)?)?)?$/;
const LOOKED_AT = 64;

function detectProtocol(bytes: Buffer): Protocol | undefined {
  const text = bytes.toString('latin1', 0, LOOKED_AT);
  if (text.startsWith(PREFACE)) return 'http2';
  if (PREFACE.startsWith(text)) return undefined;
  if (HTTP1.test(text)) return 'http1';
  return text.length < LOOKED_AT && MAY_BECOME_HTTP1.test(text) ? undefined : 'tcp';
}

/** Calls `done` with the socket paused and all its bytes unread, unless it ends first. The result stops the wait. */
export function awaitProtocol(socket: Socket, done: (protocol: Protocol) => void): () => void {
  let seen: Buffer = Buffer.alloc(0);
  const stop = () => {
    socket.pause().off('data', take).off('end', end);
    if (seen.length > 0) socket.unshift(seen);
  };
  const take = (chunk: Buffer) => {
    const protocol = detectProtocol((seen = Buffer.concat([seen, chunk])));
    if (!protocol) return;
    stop();
    done(protocol);
  };
  const end = () => socket.destroy();
  socket.on('data', take).on('end', end).resume();
  return stop;
}
