import { once } from 'node:events';
import { LockManager, type LockManagerOptions } from '../locks/lock-manager.ts';
import { createLocks, type LeaderOptions, type Locks, optionsAndRun, type Run } from '../locks/locks.ts';
import { withAnySignal } from './process/any-signal.ts';
import { nodeClock } from './process/node-clock.ts';
import { beforeEnd, interruptible, onShutdown, SHUTDOWN_REASON, SIGNALS } from './process/shutdown-hooks.ts';

/** Returns locks and leaders that are given up when the process is told to stop, and the manager that the client closes. */
export function createProcessLocks(options: Omit<LockManagerOptions, 'clock' | 'whileBusy'>) {
  // Locks are released before the process exits, so that others need not wait for the ttl.
  const whileBusy = () =>
    beforeEnd(SIGNALS, async (cut) => {
      await Promise.race([manager.close(SHUTDOWN_REASON), cut.aborted || once(cut, 'abort')]);
    });
  const manager = new LockManager({ ...options, clock: nodeClock, whileBusy });
  const locks = createLocks(manager);
  const leader = async <T>(name: string, given: LeaderOptions | Run<T>, last?: Run<T>) => {
    const [what, run] = optionsAndRun('leader', given, last);
    return untilShutdown(what, (ending) => locks.leader(name, ending, run as Run<T>));
  };
  // A call may be nested in the function of another lock, which is released only when that function returns.
  const holding = <K extends 'lock' | 'semaphore'>(kind: K) =>
    ((...given: unknown[]) =>
      interruptible(kind, Reflect.apply(locks[kind], locks, given), () => manager.isRunning)) as Locks[K];
  return { locks: { ...locks, lock: holding('lock'), semaphore: holding('semaphore'), leader }, manager };
}

/** Resigns on a shutdown signal, so that the next leader need not wait for the ttl. */
async function untilShutdown<T>(
  options: LeaderOptions,
  lead: (options: LeaderOptions) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const led = withAnySignal(stop.signal, options.signal, (signal) => lead({ ...options, signal }));
  // This hook does not wait. The hook that releases all locks gives the function time to return.
  const off = onShutdown(SIGNALS, async () => stop.abort(SHUTDOWN_REASON));
  try {
    return await led;
  } finally {
    off();
  }
}
