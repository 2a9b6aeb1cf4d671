import type { Server } from 'node:net';
import type { Duplex } from 'node:stream';
import { assert } from '@muster/base';

/** Removes Node's own listener and returns it, so that the caller can decide when it runs, and on which server. */
export function takeListener(server: Server, event: string): (stream: Duplex, on?: Server) => void {
  const [listener] = server.listeners(event);
  assert(listener !== undefined, () => `the server listens to ${event}`);
  server.removeAllListeners(event);
  return (stream, on = server) => void listener.call(on, stream);
}
