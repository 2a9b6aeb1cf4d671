/**
 * The runner loads this module before each test file. It ends the file's process when a test exceeds `TEST_LIMIT_MS`, or
 * when that much time passes without a test, and it says what the process waited for. Node's own timeout only marks the
 * test as failed, while the test's loops and sockets keep the process alive.
 */
import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import events from 'node:events';
import { writeSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { beforeEach } from 'node:test';
import { Worker } from 'node:worker_threads';

const limitMs = Number(process.env.TEST_LIMIT_MS);
// The programs and threads that a test starts inherit the flag that loads this module, but must not be watched.
delete process.env.TEST_LIMIT_MS;
if (limitMs > 0) watchTests();

function watchTests(): void {
  const awaitedEvents = trackAwaitedEvents();
  const children = trackChildren();
  const timer = new Worker(new URL('./watchdog-timer.mjs', import.meta.url), {
    workerData: limitMs,
    execArgv: [],
  });
  timer.on('message', () => {
    const resources = [...new Set(process.getActiveResourcesInfo())].join(', ');
    const waits = [...new Set(awaitedEvents.values())].map((wait) => `It waits for ${wait}\n`).join('');
    writeSync(2, `${waits}The process is kept alive by: ${resources}.\n`);
    // A child that has inherited the file's output would keep the runner waiting for the end of that output.
    for (const child of children) child.kill('SIGKILL');
    process.exit(1);
  });
  timer.unref();
  let count = 0;
  let running = 0;
  beforeEach(({ fullName, signal }) => {
    const id = count++;
    timer.postMessage({ id, name: fullName });
    // A test may wait for nothing but a timer that does not keep the process alive.
    if (running++ === 0) timer.ref();
    // The signal aborts however the test ends.
    signal.addEventListener('abort', () => {
      timer.postMessage({ id });
      if (--running === 0) timer.unref();
    });
  });
}

/** Returns the child processes that have not ended. */
function trackChildren(): ReadonlySet<ChildProcess> {
  const children = new Set<ChildProcess>();
  subscribe('child_process', (message) => {
    const { process: child } = message as { process: ChildProcess };
    children.add(child.once('close', () => children.delete(child)));
  });
  return children;
}

/** Returns the calls of `events.once` that have not settled, each with its event and its caller's place. */
function trackAwaitedEvents(): ReadonlyMap<unknown, string> {
  const pending = new Map<object, string>();
  const { once } = events;
  events.once = function awaitEvent(...args: Parameters<typeof once>) {
    const call = { stack: '' };
    Error.captureStackTrace(call, awaitEvent);
    const key = {};
    pending.set(key, `the event '${String(args[1])}' ${String(call.stack).split('\n')[1]?.trim()}`);
    const event = once(...args);
    return event.finally(() => pending.delete(key));
  } as typeof once;
  syncBuiltinESMExports();
  return pending;
}
