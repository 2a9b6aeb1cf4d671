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
/**
 * A turn this long did more than accept. It usually read the responses to earlier work, which can take all of
 * `PASSED_MS`, so its time does not count. In case all turns are long, `PASSED_TURNS` long ones are enough too.
 */
const LONG_TURN_MS = 1;

const waiting: (() => void)[] = [];
/** The number of turns still to skip. */
let passing = 0;
let passed = 0;
let longTurns = 0;
let shortTurnsMs = 0;
let turnBeganMs = 0;
/** The next turn is reserved for deferred work. */
let isWorkDue = false;

/** Call this for every accepted connection, since more may be waiting behind it. */
export function connectionCame(): void {
  if (isWorkDue) return;
  if (passing === 0) {
    turnBeganMs = performance.now();
    setImmediate(endTurn);
  }
  passing = 2;
}

function endTurn(): void {
  const turnMs = performance.now() - turnBeganMs;
  turnBeganMs += turnMs;
  if (turnMs < LONG_TURN_MS) shortTurnsMs += turnMs;
  else longTurns++;
  if (++passed >= PASSED_TURNS && (shortTurnsMs >= PASSED_MS || longTurns >= PASSED_TURNS)) {
    passing = 0;
    isWorkDue = true;
    setImmediate(() => setImmediate(goOn));
  } else if (--passing > 0) setImmediate(endTurn);
  else goOn();
}

function goOn(): void {
  passed = 0;
  longTurns = 0;
  shortTurnsMs = 0;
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
