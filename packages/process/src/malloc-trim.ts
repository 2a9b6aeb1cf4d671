/**
 * Gives memory that `malloc` has freed back to the system. Buffers, LMDB's pages and the compilers' work all come from there, and
 * glibc keeps whatever lies below a block that is still in use.
 */
import { type Clock, orElse } from '@muster/base';

/** A collection frees its buffers in the background, so the trim follows it after at least this time. */
const PAUSE_MS_MIN = 1000;
const PAUSE_MS_MAX = 20_000;
/** A trim visits every free block. The pause is this many times as long as the last trim, which bounds the share of CPU time. */
const PAUSE_FACTOR = 300;

const GLIBC_FUNCTIONS = {
  malloc_trim: { arguments: ['u64'], return: 'i32' },
  mallopt: { arguments: ['i32', 'i32'], return: 'i32' },
} as const;
const M_TRIM_THRESHOLD = -1;
/** `malloc_trim` leaves the free end of each other thread's arena, which glibc would let grow to 64 MiB. */
const FREE_END_BYTES_MAX = 1024 * 1024;

/** Bounds the free ends of glibc's arenas, and returns its `malloc_trim`. Returns `undefined` with another C library. */
export function prepareMallocTrim(): (() => void) | undefined {
  if (process.platform !== 'linux') return undefined;
  const glibc = orElse(() => loadFfi().dlopen(null, GLIBC_FUNCTIONS), undefined);
  if (glibc === undefined) return undefined;

  glibc.functions.mallopt(M_TRIM_THRESHOLD, FREE_END_BYTES_MAX);
  return () => void glibc.functions.malloc_trim(0n);
}

/** Node would warn that the module is experimental, about which an operator can do nothing. */
function loadFfi(): typeof import('node:ffi') {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule('node:ffi');
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Returns the function to call after each garbage collection. `schedule` must not keep the process alive. */
export function paceTrims(
  trim: () => void,
  clock: Pick<Clock, 'nowMs'> & { schedule(delayMs: number, run: () => void): unknown },
): () => void {
  let pauseMs = PAUSE_MS_MIN;
  let isScheduled = false;

  const run = (): void => {
    isScheduled = false;
    const startMs = clock.nowMs();
    trim();
    const tookMs = clock.nowMs() - startMs;
    pauseMs = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * tookMs));
  };

  return () => {
    if (!isScheduled) clock.schedule(pauseMs, run);
    isScheduled = true;
  };
}
