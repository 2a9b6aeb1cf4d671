/**
 * libuv accepts one connection per port in each event-loop iteration. When iterations are long, one client's burst of
 * connections delays everyone else's for seconds. Deferred work therefore skips some iterations while connections
 * arrive.
 */

/**
 * Deferred work gets an iteration again once it has skipped this many iterations and this much time. An iteration of
 * work takes several milliseconds, and accepting must get most of the time, or one client could keep the kernel's queue
 * full.
 */
const PASSED_ITERATIONS = 16;
const PASSED_MS = 10;
/**
 * An iteration this long did more than accept. It usually read the responses to earlier work, which can take all of
 * `PASSED_MS`, so its time does not count. In case all iterations are long, `PASSED_ITERATIONS` long ones are enough
 * too.
 */
const LONG_ITERATION_MS = 1;

const waiting: (() => void)[] = [];
/** The number of iterations still to skip. */
let passing = 0;
let passed = 0;
let longIterations = 0;
let shortIterationsMs = 0;
let iterationBeganMs = 0;
/** The next iteration is reserved for deferred work. */
let isWorkDue = false;

/** Call this for every accepted connection, since more may be waiting behind it. */
export function noteAccepted(): void {
  if (isWorkDue) return;
  if (passing === 0) {
    iterationBeganMs = performance.now();
    setImmediate(endIteration);
  }
  passing = 2;
}

function endIteration(): void {
  const iterationMs = performance.now() - iterationBeganMs;
  iterationBeganMs += iterationMs;
  if (iterationMs < LONG_ITERATION_MS) shortIterationsMs += iterationMs;
  else longIterations++;
  if (
    ++passed >= PASSED_ITERATIONS &&
    (shortIterationsMs >= PASSED_MS || longIterations >= PASSED_ITERATIONS)
  ) {
    passing = 0;
    isWorkDue = true;
    setImmediate(() => setImmediate(goOn));
  } else if (--passing > 0) setImmediate(endIteration);
  else goOn();
}

function goOn(): void {
  passed = 0;
  longIterations = 0;
  shortIterationsMs = 0;
  isWorkDue = false;
}

/**
 * Runs `work` in a later event-loop iteration, in call order. Each callback's microtasks run before the next callback.
 */
export function deferWork(work: () => void): void {
  waiting.push(work);
  setImmediate(runNext);
}

function runNext(): void {
  if (passing > 0) setImmediate(runNext);
  else waiting.shift()?.();
}
