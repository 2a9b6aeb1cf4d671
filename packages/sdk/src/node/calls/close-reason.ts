/** Proxies of WebSockets give an error's message to their own client as the reason for closing, which has a limit. */

/** RFC 6455, section 5.5. Libraries throw if a reason is longer. */
const CLOSE_REASON_BYTES_MAX = 123;

export const fitsCloseReason = (text: string): boolean => Buffer.byteLength(text) <= CLOSE_REASON_BYTES_MAX;

/** Returns the error, or else one with the same code and the start of its message, whose `cause` is the error. */
export function abridgeForCloseReason(error: Error): Error {
  if (fitsCloseReason(error.message)) return error;
  const [clause = ''] = error.message.split('; ');
  const { read } = new TextEncoder().encodeInto(clause, new Uint8Array(CLOSE_REASON_BYTES_MAX));
  // Several calls may share the error, so it stays as it is.
  const abridged = new Error(clause.slice(0, read), { cause: error });
  return Object.setPrototypeOf(
    Object.assign(abridged, error, { cause: error }),
    Object.getPrototypeOf(error),
  );
}
