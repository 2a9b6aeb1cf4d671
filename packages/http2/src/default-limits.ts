import { MemoryBudget } from '@muster/admission';
import type { Http2ConnectionOptions } from './connection.ts';
import { WINDOW_DEFAULT } from './protocol.ts';

/** The limits of connections that carry other programs' calls, in the proxy and the SDK. All those of a process share one budget. */
export const DEFAULT_LIMITS: Omit<Http2ConnectionOptions, 'prefaceTimeoutMs'> = {
  streamWindow: { initial: WINDOW_DEFAULT, max: 2 ** 20 },
  dataBytesMin: 1,
  // Each of 10,000 calls may widen its window, and then reach a short deadline.
  streamFrameBurst: 20_000,
  // One call's long stack trace must not end the other calls that share its connection.
  fieldBlockBytesMax: 2 ** 20,
  budget: new MemoryBudget(512 * 2 ** 20),
  later(work) {
    const immediate = setImmediate(work);
    return () => clearImmediate(immediate);
  },
};
