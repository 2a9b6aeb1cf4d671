/**
 * libuv accepts one connection per port in each turn of the event loop. When turns are long, one client's burst of
 * connections delays everyone else's for seconds. Deferred work therefore skips some turns while connections arrive.
 */

/**
 * Deferred work gets a turn again once it has skipped this many turns and this much time. A turn of work takes several
 * milliseconds, and accepting must get most of the time, or one client could keep the kernel's queue full.
 */
const PASSED_TURNS = 16;
const PASSED_MS = 10;

const waiting: (() => void)[] = [];
/** The number of turns still to skip. */
let passing = 0;
let passed = 0;
let sinceMs = 0;
/** The next turn is reserved for deferred work. */
let isWorkDue = false;

/** Call this for every accepted connection, since more may be waiting behind it. */
export function connectionCame(): void {
  if (isWorkDue) return;
  if (passing === 0) {
    sinceMs = performance.now();
    setImmediate(endTurn);
  }
  passing = 2;
}

function endTurn(): void {
  if (++passed >= PASSED_TURNS && performance.now() - sinceMs >= PASSED_MS) {
    passing = 0;
    isWorkDue = true;
    setImmediate(() => setImmediate(goOn));
  } else if (--passing > 0) setImmediate(endTurn);
  else goOn();
}

function goOn(): void {
  passed = 0;
  isWorkDue = false;
}

/** Runs `work` in a later turn, in call order. Each callback's microtasks run before the next callback. */
export function deferWork(work: () => void): void {
  waiting.push(work);
  setImmediate(runNext);
}

function runNext(): void {
  if (passing > 0) setImmediate(runNext);
  else waiting.shift()?.();
}
