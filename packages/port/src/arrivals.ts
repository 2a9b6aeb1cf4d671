/**
 * libuv takes one new connection off a port in each turn of the event loop. Where turns are full of work, hundreds of
 * connections that one client opens keep everybody else's from being taken for seconds. So deferred work lets some turns
 * pass while connections come in.
 */

/** Turns in a row that may pass. Each takes little more than what has come on open connections. */
const PASSED_MAX = 16;

const waiting: (() => void)[] = [];
/** Work passes this turn and so many more. */
let passing = 0;
let passed = 0;

/** A server was handed a new connection: more may wait behind it. */
export function connectionCame(): void {
  if (passed >= PASSED_MAX) return;
  if (passing === 0) setImmediate(endTurn);
  passing = 2;
}

function endTurn(): void {
  if (++passed >= PASSED_MAX) {
    passing = 0;
    // Work has the next turn for itself.
    setImmediate(() => setImmediate(goOn));
  } else if (--passing > 0) setImmediate(endTurn);
  else goOn();
}

function goOn(): void {
  passed = 0;
}

/** Runs `work` in a later turn, in the order of the calls, each with its promises before the next. */
export function deferWork(work: () => void): void {
  waiting.push(work);
  setImmediate(runNext);
}

function runNext(): void {
  if (passing > 0) setImmediate(runNext);
  else waiting.shift()?.();
}
