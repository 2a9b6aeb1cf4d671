import type { WatchHandle } from '@muster/kv';

/** Returns a handle for a watch whose right is still being checked. `begin` must resolve even for a refused watch. */
export function lateWatch(begin: Promise<() => WatchHandle>): WatchHandle {
  let handle: WatchHandle | undefined;
  let over = false;
  let wantsProgress = false;
  void begin.then((start) => {
    if (over) return;
    handle = start();
    if (wantsProgress) handle.requestProgress();
  });
  return {
    cancel: () => {
      over = true;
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
