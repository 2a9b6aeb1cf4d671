import type { Clock } from '@muster/base';

/** A client is probed when it has been sending for this long without getting anything. */
const QUIET_MS = 5000;
/** The clock is read once for this much input. */
const CHECK_BYTES = 4096;
/** Parsing a piece costs at least as much as this many bytes, however short it is. */
const PIECE_BYTES = 8;

/**
 * Returns a listener for a stream's input, which calls `probe` if nothing is written in return. `probe` must write
 * something harmless. The end of a connection arrives behind all its input, which can take minutes to parse, whereas a
 * write to a client that has left soon fails.
 */
export function probeIfUnanswered(
  socket: { readonly bytesWritten: number },
  clock: Clock,
  probe: () => void,
): (piece: Uint8Array) => void {
  let bytes = 0;
  let written: number | undefined;
  let sinceMs = 0;
  return (piece) => {
    bytes += piece.length + PIECE_BYTES;
    if (bytes < CHECK_BYTES) return;
    bytes = 0;
    if (socket.bytesWritten !== written) {
      written = socket.bytesWritten;
      sinceMs = clock.nowMs();
    } else if (clock.nowMs() - sinceMs >= QUIET_MS) probe();
  };
}
