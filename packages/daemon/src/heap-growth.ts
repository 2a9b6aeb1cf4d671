import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

/** A smaller heap grows as V8 likes, because collecting it more often would cost time and save little. */
const LARGE_BYTES = 256 * 1024 * 1024;
const GROWTH_PERCENT = 100;
const CHOSEN = /heap[-_]growing/;

/**
 * V8 lets the heap grow to as much as four times what survived the last full collection. Requests that fill the memory
 * budget would then leave gigabytes of garbage, so a large heap may only double. An operator's own
 * `--heap-growing-percent` turns this off.
 */
export function limitHeapGrowth(largeBytes = LARGE_BYTES): void {
  if (CHOSEN.test(`${process.execArgv}`)) return;
  let wasLarge = false;
  new PerformanceObserver(() => {
    const isLarge = getHeapStatistics().used_heap_size >= largeBytes;
    if (isLarge === wasLarge) return;
    wasLarge = isLarge;
    setFlagsFromString(`--heap-growing-percent=${isLarge ? GROWTH_PERCENT : 0}`);
  }).observe({ type: 'gc' });
}
