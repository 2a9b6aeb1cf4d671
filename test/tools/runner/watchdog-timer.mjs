// The watchdog keeps time in this thread, because a test may fake the timers or never return to the event loop.
import { writeSync } from 'node:fs';
import { workerData as limitMs, parentPort } from 'node:worker_threads';

/** The main thread gets this long to explain itself and to stop the programs that its tests have started. */
const EXIT_MS = 5_000;
/** A file has at least this long to load and to begin its first test. */
const LOADING_MS_MIN = 60_000;

/** The timer of each running test, by the test's id. */
const running = new Map();
let idle = startIdleTimer(Math.max(limitMs, LOADING_MS_MIN));

parentPort.on('message', ({ id, name }) => {
  clearTimeout(idle);
  if (name === undefined) {
    clearTimeout(running.get(id));
    running.delete(id);
  } else running.set(id, setTimeout(endProcess, limitMs, `The test "${name}" did not end`, limitMs));
  if (running.size === 0) idle = startIdleTimer(limitMs);
});

function startIdleTimer(delayMs) {
  return setTimeout(endProcess, delayMs, 'The file neither began a test nor ended', delayMs);
}

function endProcess(reason, afterMs) {
  writeSync(2, `${reason} within ${afterMs / 1000} s.\n`);
  parentPort.postMessage('exit');
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), EXIT_MS);
}
