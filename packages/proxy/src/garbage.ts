/**
 * Keeps a large body from filling the memory with chunks that have been sent. The chunks lie outside V8's heap, and Node 24
 * lets more than 60 MB of chunks pile up before it collects any, so the proxy starts minor collections itself.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** The interval exceeds the buffers of a stream, because a chunk that survives two minor collections stays until a full collection. */
const COLLECT_EVERY_BYTES = 8 * 2 ** 20;
let bytes = 0;
let collect: ((options: { type: 'minor' }) => void) | undefined;

export function countChunk(chunk: Buffer): void {
  bytes += chunk.length;
  if (bytes < COLLECT_EVERY_BYTES) return;

  bytes = 0;
  collect ??= exposeCollector();
  collect?.({ type: 'minor' });
}

/** V8 gives the function `gc` only to contexts that are created after the flag was set. */
function exposeCollector(): typeof collect {
  setFlagsFromString('--expose-gc');
  return runInNewContext('globalThis.gc');
}

export async function* countChunks(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  for await (const chunk of chunks) {
    countChunk(chunk);
    yield chunk;
  }
}
