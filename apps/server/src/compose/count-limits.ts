import { GRPC_LIMITS } from '@muster/etcd/grpc-server';
import { DEFAULT_WATCH_LIMITS } from '@muster/kv';
import { DEFAULT_LIMITS } from '@muster/member';
import { fitHeap, fitHeapEvenly, fitHeapSteeply, heapMib } from '@muster/process';

/** How many things of each kind clients may hold with a heap of `mib` MiB. These limits have no flags. */
export const countsFor = (mib: number) => ({
  grpcCalls: fitHeapSteeply(GRPC_LIMITS.calls, mib),
  watches: fitHeapSteeply(DEFAULT_WATCH_LIMITS.watchers, mib),
  waitingReads: fitHeap(DEFAULT_LIMITS.pendingReadsMax, mib),
  leases: fitHeapEvenly(DEFAULT_LIMITS.leasesMax, mib),
});

export const COUNTS = countsFor(heapMib());
