import { KvError } from '@muster/contract';
import type { SnapshotChunk } from '@muster/kv';

/** How often the reader's speed is checked. */
const LOOK_MS = 10_000;
/** The bytes that must be read between two checks: 32 KiB per second. */
const LOOK_BYTES = 320 * 1024;
/**
 * How far a reader may fall behind. Socket buffers accept megabytes in bursts, minutes apart on a slow link, so a
 * smaller allowance would penalise a reader that is fast enough on average.
 */
const SLACK_BYTES = 8 * 1024 * 1024;

export type PacedChunks = AsyncIterableIterator<SnapshotChunk> & {
  return(): Promise<IteratorResult<SnapshotChunk>>;
};

/**
 * Passes `chunks` through while enforcing a minimum speed. If the reader is too slow, `chunks` is closed without
 * waiting for it, and its next read fails with `SNAPSHOT_TOO_SLOW`.
 */
export function withMinSpeed(chunks: AsyncGenerator<SnapshotChunk>): PacedChunks {
  let taken = 0;
  let slack = SLACK_BYTES;
  let waitsForReader = false;
  let tooSlow = false;
  let timer: NodeJS.Timeout | undefined;
  const look = (): void => {
    // A disk that keeps the reader waiting is not the reader's fault.
    if (!waitsForReader) return;
    slack = Math.min(slack + taken, SLACK_BYTES) - LOOK_BYTES;
    taken = 0;
    tooSlow = slack < 0;
    if (tooSlow) void end();
  };
  const end = (): Promise<IteratorResult<SnapshotChunk>> => {
    clearInterval(timer);
    return chunks.return(undefined);
  };
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      if (tooSlow) throw new KvError('SNAPSHOT_TOO_SLOW');
      waitsForReader = false;
      try {
        const result = await chunks.next();
        if (result.done) clearInterval(timer);
        else {
          taken += result.value.blob.length;
          timer ??= setInterval(look, LOOK_MS).unref();
        }
        return result;
      } catch (error) {
        clearInterval(timer);
        throw error;
      } finally {
        waitsForReader = true;
      }
    },
    return: end,
  };
}
