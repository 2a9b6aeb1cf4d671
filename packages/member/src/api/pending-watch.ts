import type { WatchHandle } from '@muster/kv';

/**
 * Returns a handle for a watch whose permission is still being checked. `begin` must resolve even for a refused watch.
 * Canceling sets `caller.over`, so that the check can stop.
 */
export function pendingWatch(begin: Promise<() => WatchHandle>, caller = { over: false }): WatchHandle {
  let handle: WatchHandle | undefined;
  let wantsProgress = false;
  void begin.then((start) => {
    if (caller.over) return;
    handle = start();
    if (wantsProgress) handle.requestProgress();
  });
  return {
    cancel: () => {
      caller.over = true;
      handle?.cancel();
    },
    resume: () => handle?.resume(),
    requestProgress: () => {
      wantsProgress = true;
      handle?.requestProgress();
    },
    get synced() {
      return handle?.synced ?? false;
    },
    get nextRevision() {
      return handle?.nextRevision ?? 0;
    },
  };
}
