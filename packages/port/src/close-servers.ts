import { Server } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deferred } from '@muster/base';

/** For so long idle connections are kept when no new ones are taken any more. */
const LINGER_MS = 200;
/** How often connections that have turned idle are closed then. */
const SWEEP_MS = 10;

/** For so long those are taken that wait to be, at most. */
const TAKEN_MS = 200;
/** During a longer turn of the event loop, a client may well have connected unseen. */
const SHORT_TURN_MS = 0.1;

/**
 * Takes no more connections, and resolves when all are closed. Requests on the others are still answered, and end them. A
 * proxy that sends one just as its idle connection is closed cannot know what became of it, and has to let it fail: so those
 * are closed by `sweep` a moment later, when whoever is busy has been told to leave them.
 */
export async function closeServers(
  servers: readonly Server[],
  graceMs: number,
  sweep: () => void,
): Promise<void> {
  const closed = servers.map((server) => {
    const done = deferred<void>();
    // Node's HTTP servers would close what is idle at once.
    Server.prototype.close.call(server, () => done.resolve());
    return done.promise;
  });
  // Timers come before what has arrived is read: a request that came in a long turn would find its connection closed.
  const sweepSoon = () => setImmediate(sweep);
  let sweeping: NodeJS.Timeout | undefined;
  const lingering = setTimeout(
    () => {
      sweepSoon();
      // A connection whose request was running turns idle when it is answered, and Node then keeps it.
      sweeping = setInterval(sweepSoon, SWEEP_MS);
    },
    Math.min(LINGER_MS, graceMs),
  );
  await Promise.all(closed);
  clearTimeout(lingering);
  clearInterval(sweeping);
}

/**
 * Clients whose connections the kernel has taken have often sent a request, and closing the port would reset them. Node takes one
 * in each turn. To be called before the port refuses anybody.
 */
export async function takeWaiting(servers: readonly Server[]): Promise<void> {
  let quietTurns = 0;
  const came = () => {
    quietTurns = 0;
  };
  for (const server of servers) server.on('connection', came);
  // The first turn may be one that has looked for connections already.
  for (const endMs = performance.now() + TAKEN_MS; quietTurns < 2 && performance.now() < endMs; ) {
    quietTurns++;
    const startMs = performance.now();
    await nextTurn();
    if (performance.now() - startMs > SHORT_TURN_MS) quietTurns = Math.min(quietTurns, 1);
  }
  for (const server of servers) server.off('connection', came);
}
