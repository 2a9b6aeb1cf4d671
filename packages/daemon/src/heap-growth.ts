import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** A full collection of more than this delays clients noticeably. */
const SMALL_BYTES = 80 * 1024 * 1024;
const LARGE_BYTES = 256 * 1024 * 1024;
/** How much the heap may grow between full collections. With 0, V8 chooses. */
const PERCENT = { calm: 25, large: 100, busy: 0 } as const;
/** Full collections are frequent if, on average, less than this many milliseconds per MiB of heap lie between them. */
const FREQUENT_MS_PER_MIB = 25;
/** The server then counts as busy for this long. */
const BUSY_MS = 60_000;
/** It does so at first too, because a changed flag makes V8 reject the cached code of modules that load later. */
const STARTING_MS = 2000;
const CHOSEN = /heap[-_]growing/;

/** Returns a function that is told of each collection, and returns the percentage by which the heap may grow. */
export function growthPolicy(largeBytes = LARGE_BYTES) {
  /** The times of the last two full collections. */
  let [earlierMs, lastMs] = [Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY];
  let busyUntilMs = STARTING_MS;
  return (atMs: number, isFull: boolean, usedBytes: number): number => {
    if (isFull) {
      if ((atMs - earlierMs) / 2 < (FREQUENT_MS_PER_MIB * usedBytes) / 2 ** 20) busyUntilMs = atMs + BUSY_MS;
      [earlierMs, lastMs] = [lastMs, atMs];
    }
    if (usedBytes >= largeBytes) return PERCENT.large;
    return atMs < busyUntilMs || usedBytes > SMALL_BYTES ? PERCENT.busy : PERCENT.calm;
  };
}

/**
 * V8 lets the heap grow to as much as four times what survived the last full collection. Requests that fill the memory
 * budget would then leave gigabytes of garbage, so a large heap may only double. A small one grows by a quarter, unless
 * that makes full collections frequent. An operator's own `--heap-growing-percent` turns this off.
 */
export function limitHeapGrowth(largeBytes?: number): void {
  if (CHOSEN.test(`${process.execArgv}`)) return;
  const percentAfter = growthPolicy(largeBytes);
  let current = 0;
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) {
      const { kind } = (entry as unknown as { detail: NodeGCPerformanceDetail }).detail;
      const isFull = kind === constants.NODE_PERFORMANCE_GC_MAJOR;
      const percent = percentAfter(entry.startTime, isFull, getHeapStatistics().used_heap_size);
      if (percent !== current) setFlagsFromString(`--heap-growing-percent=${percent}`);
      current = percent;
    }
  }).observe({ type: 'gc' });
}
