/**
 * Keeps a large body from filling the memory with chunks that have been sent. They lie outside V8's heap, and Node 24 lets
 * more than 60 MB of them pile up before it collects any.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** This is more than the buffers of a stream hold, because what survives two minor collections stays until a full one. */
const COLLECT_EVERY_BYTES = 8 * 2 ** 20;
let bytes = 0;
let collect: ((options: { type: 'minor' }) => void) | undefined;

export function countChunk(chunk: Buffer): void {
  if ((bytes += chunk.length) < COLLECT_EVERY_BYTES) return;
  bytes = 0;
  if (!collect) setFlagsFromString('--expose-gc');
  (collect ??= runInNewContext('globalThis.gc'))?.({ type: 'minor' });
}

export async function* countChunks(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  for await (const chunk of chunks) {
    countChunk(chunk);
    yield chunk;
  }
}
