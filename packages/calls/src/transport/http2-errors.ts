/** Describes the failures of HTTP/2 with the codes that `attempt/failure.ts` classifies. */
import { type ClientConnection, type ClientStream, Http2Code } from '@muster/http2';

/** The code of the error for a request that the server has not processed (RFC 9113, 8.7). */
export const REFUSED_STREAM = 'REFUSED_STREAM';
/** The code of the error for a server that has accepted the connection, and then not sent its settings. */
export const NO_HTTP2 = 'NO_HTTP2';
/** A server of HTTP/1.1 may hang up at the preface, which gives one of these codes. */
const HANG_UPS: readonly unknown[] = ['ECONNRESET', 'EPIPE'];

export const createError = (code: string, message: string) => Object.assign(new Error(message), { code });

/** Says why a connection has closed before it was ready. */
export function explainConnectFailure({ hasTimedOut, socketError }: ClientConnection, origin: string): Error {
  if (hasTimedOut) return createError('UND_ERR_CONNECT_TIMEOUT', `${origin} does not answer`);
  if (socketError && !HANG_UPS.includes(socketError.code)) return socketError;
  return createError(NO_HTTP2, `${origin} does not speak HTTP/2`);
}

/** Says why a stream has closed before its response was complete. `rstCode` is the code of the instance's reset, which a proxy passes on. */
export function explainStreamFailure(stream: ClientStream, { violation }: ClientConnection): Error {
  if (stream.isRefused) return createError(REFUSED_STREAM, 'the instance has refused the stream');

  const error = createError('UND_ERR_SOCKET', describeEnd(stream, violation));
  // A client would take this code as leave to repeat a request whose response has begun.
  const rstCode = stream.peerResetCode === Http2Code.REFUSED_STREAM ? undefined : stream.peerResetCode;
  return Object.assign(error, { rstCode });
}

function describeEnd({ ownResetCode }: ClientStream, violation: string | undefined): string {
  if (violation) return `the instance has broken the rules of HTTP/2: ${violation}`;
  if (ownResetCode === undefined) return 'the instance has ended the stream';
  if (ownResetCode === Http2Code.ENHANCE_YOUR_CALM) return 'too many responses are waiting for their readers';
  return "the instance's response is malformed, or its headers exceed 64 KiB";
}
