import { Server } from 'node:net';
import { setImmediate as nextIteration } from 'node:timers/promises';

/** The least time that idle connections stay open after the server has stopped listening. */
const LINGER_MS = 200;
/** The interval at which idle connections are closed after that. */
const SWEEP_MS = 10;

/** The time limit for accepting a backlog that never empties. */
const BACKLOG_MS = 2000;
/** The time limit for waiting for a short iteration, which a busy process may never have. */
const CALM_MS = 200;
/** During a longer iteration of the event loop, a client may well have connected unseen. */
const SHORT_ITERATION_MS = 0.1;

/**
 * Stops listening and resolves when all connections are closed. `sweep` closes the idle ones, but only after a delay: a
 * proxy cannot retry a request that crosses the close, and by then responses have told busy proxies to stop reusing
 * their connections. A `lingerMs` above a proxy's own idle timeout leaves nothing to cross.
 */
export async function closeServers(
  servers: readonly Server[],
  graceMs: number,
  sweep: () => void,
  lingerMs = 0,
): Promise<void> {
  // The HTTP server's own `close` would close idle connections at once.
  const closed = servers.map((server) => new Promise((done) => Server.prototype.close.call(server, done)));
  // Timers run before I/O. Wait for the next read, so that a request that has just arrived is served.
  const sweepSoon = () => setImmediate(sweep);
  let sweeping: NodeJS.Timeout | undefined;
  const lingering = setTimeout(
    () => {
      sweepSoon();
      // Busy connections become idle later, and Node would keep them open.
      sweeping = setInterval(sweepSoon, SWEEP_MS);
    },
    Math.min(Math.max(LINGER_MS, lingerMs), graceMs),
  );
  await Promise.all(closed);
  clearTimeout(lingering);
  clearInterval(sweeping);
}

/**
 * Accepts connections until the kernel's backlog is empty. Closing the port would reset them, although their clients
 * may already have sent a request.
 */
export async function acceptBacklog(servers: readonly Server[]): Promise<void> {
  let quietIterations = 0;
  const came = () => {
    quietIterations = 0;
  };
  for (const server of servers) server.on('connection', came);
  // The first iteration may already be past its poll for connections, so two quiet iterations are needed.
  for (const beganMs = performance.now(); quietIterations < 2 && performance.now() - beganMs < BACKLOG_MS;) {
    quietIterations++;
    const startMs = performance.now();
    await nextIteration();
    const wasLong = performance.now() - startMs > SHORT_ITERATION_MS;
    if (wasLong && startMs - beganMs < CALM_MS) quietIterations = Math.min(quietIterations, 1);
  }
  for (const server of servers) server.off('connection', came);
}
