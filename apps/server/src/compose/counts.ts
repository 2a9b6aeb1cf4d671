import { DEFAULT_WATCH_LIMITS } from '@muster/kv';
import { DEFAULT_LIMITS } from '@muster/member';
import { fitHeap, fitHeapSteeply } from '@muster/port/heap';
import { GRPC_LIMITS } from '@muster/wire/server';

/** How many things of each kind clients may hold open with this process's heap. These limits have no flags. */
export const COUNTS = {
  grpcCalls: fitHeapSteeply(GRPC_LIMITS.calls),
  watches: fitHeapSteeply(DEFAULT_WATCH_LIMITS.watchers),
  waitingReads: fitHeap(DEFAULT_LIMITS.pendingReadsMax),
};
