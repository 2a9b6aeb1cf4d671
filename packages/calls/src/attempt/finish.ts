/** What callers, proxies and servers do alike at a stop: work that is owed gets its time, and is cut visibly after that. */
import type { Socket } from 'node:net';

/** By default, a stop gives requests and connections this long to finish. */
export const DEFAULT_FINISH_MS = 30_000;

/** A supervisor gives a draining instance this `healthReason` before it stops the program under its clients, so that all proxies know. */
export const CUT_REASON = 'it is stopped while its connections are in use';

/** Closes a connection so that its peer gets an error. After an orderly close, the peer would take a part for the whole. */
export function resetSocket(socket: Socket): void {
  // A reset fails, and leaks the handle, while the system call for `end` is pending.
  const isShuttingDown = socket.writableEnded && socket.writableLength === 0 && !socket.writableFinished;
  if (socket.destroyed || isShuttingDown) return void socket.destroy();

  try {
    socket.resetAndDestroy();
  } catch {
    // Only plain TCP can be reset. In TLS, the lack of a closing alert shows the cut.
    socket.destroy();
  }
}
