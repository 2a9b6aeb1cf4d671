import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** V8 doubles each half of its young generation. Beyond this capacity, a half is at 16 MiB and has grown enough. */
const ENOUGH_BYTES = 12 * 1024 * 1024;
const CHOSEN = /semi[-_]space/;

/**
 * Keeps the young generation at the 32 MiB of Node 22. Under load, Node 24 lets it grow to 128 MiB, a fifth of a
 * member's memory. V8 reads `--max-semi-space-size` only before the program starts, but it reads the growth factor
 * whenever it grows. An operator's own flags for the young generation turn this off.
 */
export function limitYoungGeneration(): void {
  if (CHOSEN.test(`${process.execArgv} ${process.env.NODE_OPTIONS}`)) return;
  let mayGrow = true;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    // V8 shrinks it again when the process is idle.
    const isSmall = young === undefined || young.space_used_size + young.space_available_size < ENOUGH_BYTES;
    if (isSmall === mayGrow) return;
    mayGrow = isSmall;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }).observe({ type: 'gc' });
}
