import type { Readable } from 'node:stream';
import { ByteCollector } from '@muster/base';

/** Shorter pieces are joined until they have this size. */
const PIECE_BYTES = 1024;

/**
 * Joins the short pieces of a request's body while nobody reads it. Node bounds only the bytes that it buffers, and
 * keeps about a hundred more for each piece, so 64 KiB in one-byte chunks would take megabytes.
 */
export function coalesceUnread(body: Readable): void {
  const { push } = body;
  let held: ByteCollector | undefined;
  const release = (): boolean => {
    if (held === undefined) return true;
    // The collector's own buffer may be mostly empty.
    const bytes = new Uint8Array(held.bytes);
    held = undefined;
    return push.call(body, bytes);
  };
  let listens = false;
  body.push = (piece: Buffer | null) => {
    if (piece === null || piece.length >= PIECE_BYTES || body.readableFlowing || body.readableLength === 0) {
      release();
      return push.call(body, piece);
    }
    if (!listens) body.on('resume', release);
    listens = true;
    held ??= new ByteCollector(2 * PIECE_BYTES);
    held.push(piece);
    return held.length < PIECE_BYTES || release();
  };
}
