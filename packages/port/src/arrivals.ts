/**
 * libuv accepts one connection per port in each turn of the event loop. When turns are long, one client's burst of
 * connections delays everyone else's for seconds. Deferred work therefore skips some turns while connections arrive.
 */

/** The most turns in a row that deferred work skips. */
const PASSED_MAX = 16;

const waiting: (() => void)[] = [];
/** The number of turns still to skip. */
let passing = 0;
let passed = 0;

/** Call this for every accepted connection, since more may be waiting behind it. */
export function connectionCame(): void {
  if (passed >= PASSED_MAX) return;
  if (passing === 0) setImmediate(endTurn);
  passing = 2;
}

function endTurn(): void {
  if (++passed >= PASSED_MAX) {
    passing = 0;
    // Reserve the next turn for deferred work.
    setImmediate(() => setImmediate(goOn));
  } else if (--passing > 0) setImmediate(endTurn);
  else goOn();
}

function goOn(): void {
  passed = 0;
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
