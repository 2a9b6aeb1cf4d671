import type { WatchHandle } from '../api/etcd-api.ts';

/**
 * Returns a handle for a watch whose permission is still being checked. `begin` must resolve even for a refused watch.
 * Canceling sets `caller.aborted`, so that the check can stop.
 */
export function pendingWatch(begin: Promise<() => WatchHandle>, caller = { aborted: false }): WatchHandle {
  let handle: WatchHandle | undefined;
  let wantsProgress = false;
  void begin.then((start) => {
    if (caller.aborted) return;
    handle = start();
    if (wantsProgress) handle.requestProgress();
  });
  return {
    cancel: () => {
      caller.aborted = true;
      handle?.cancel();
    },
    resume: () => handle?.resume(),
    requestProgress: () => {
      wantsProgress = true;
      handle?.requestProgress();
    },
    get nextRevision() {
      return handle?.nextRevision ?? 0;
    },
  };
}
