import type { ServerConnection } from './server-connection.ts';

/** How long a new connection may take to send the request that it was opened for. */
const FIRST_REQUEST_MS = 200;
/** How long a client may take to acknowledge the ping that follows the notice. */
const ACKNOWLEDGE_MS = 1000;

/**
 * Closes a connection in two steps (RFC 9113, section 6.8). A single GOAWAY would refuse the requests that are on their
 * way. gRPC libraries repeat those, but nginx answers 502.
 */
export function shutDown(connection: ServerConnection): void {
  const announce = (): void => {
    connection.announceShutdown();
    // The acknowledgement arrives behind every request that the client sent before it saw the notice.
    connection.ping(onceWithin(ACKNOWLEDGE_MS, () => connection.drain()));
  };
  if (connection.hasHadStreams) announce();
  // A proxy may hold its first request back until it has our settings, and cannot send it after a GOAWAY.
  else connection.once('busy', onceWithin(FIRST_REQUEST_MS, announce));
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
