import type { SnapshotChunk } from '@muster/kv';

/** etcd sends this many bytes of the file per message. */
const PIECE_BYTES = 32 * 1024;

/** Splits the store's chunks into pieces of etcd's size. */
export async function* snapshotChunks(chunks: AsyncIterable<SnapshotChunk>): AsyncGenerator<SnapshotChunk> {
  for await (const chunk of chunks) {
    const { blob, remainingBytes } = chunk;
    for (let at = 0; at < blob.length; at += PIECE_BYTES) {
      const piece = blob.subarray(at, at + PIECE_BYTES);
      yield { ...chunk, blob: piece, remainingBytes: remainingBytes + blob.length - at - piece.length };
    }
  }
}
