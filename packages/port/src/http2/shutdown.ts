import type { ServerHttp2Session } from 'node:http2';

/** GOAWAY without an error and with the highest stream id: "send no more requests; those on their way are served". */
const NOTICE = Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0, 0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0]);
/** How long a new connection may take to send the request that it was opened for. */
const FIRST_REQUEST_MS = 200;
/** How long a client may take to acknowledge the ping that follows the notice. */
const ACKNOWLEDGE_MS = 1000;

/**
 * Closes a session in two steps (RFC 9113, section 6.8). `session.close()` alone refuses the requests that are on their way.
 * gRPC libraries repeat those, but nginx answers 502.
 *
 * The notice goes through `writeFrame` and so bypasses Node, which ignores new streams after any GOAWAY of its own.
 */
export function shutDownSession(session: ServerHttp2Session, writeFrame: (frame: Buffer) => void): void {
  const announce = (): void => {
    if (session.closed || session.destroyed) return;
    writeFrame(NOTICE);
    // The acknowledgement arrives behind every request that the client sent before it saw the notice.
    session.ping(onceWithin(ACKNOWLEDGE_MS, () => session.close()));
  };
  if (session.state.lastProcStreamID) announce();
  // A proxy may hold its first request back until it has our settings, and cannot send it after a GOAWAY.
  else session.once('stream', onceWithin(FIRST_REQUEST_MS, announce));
}

/** Runs `step` once: when the returned function is called, or after `ms`. Pending input is read first. */
function onceWithin(ms: number, step: () => void): () => void {
  let isDone = false;
  const run = (): void => {
    if (!isDone) setImmediate(step);
    isDone = true;
    clearTimeout(timer);
  };
  const timer = setTimeout(run, ms).unref();
  return run;
}
