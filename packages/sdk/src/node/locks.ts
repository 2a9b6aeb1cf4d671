import { once } from 'node:events';
import type { CompetitionOptions } from '../locks/competition.ts';
import { createLocks, type LeaderOptions, type Locks, optionsAndRun, type Run } from '../locks/locks.ts';
import type { Client as CallingClient } from './calls/calls.ts';
import { withEither } from './either-signal.ts';
import { nodeClock } from './node-clock.ts';
import { beforeEnd, onShutdown } from './shutdown.ts';

/** A client of a Muster cluster. It connects on first use. */
export interface Client extends CallingClient, Locks {}

type Options = Omit<CompetitionOptions, 'client' | 'clock' | 'whileBusy'>;

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const TOLD_TO_STOP = 'this process was told to stop';

/** Adds locks and leaders to a client. */
export function withLocks(client: CallingClient, options: Options): Client {
  // Locks are released before the process exits, so that others need not wait for the ttl.
  const whileBusy = () =>
    beforeEnd(SIGNALS, async (cut) => {
      await Promise.race([closeLocks(TOLD_TO_STOP), cut.aborted || once(cut, 'abort')]);
    });
  const { close: closeLocks, ...locks } = createLocks({ ...options, client, clock: nodeClock, whileBusy });
  const { close } = client;
  const closeAll = async () => {
    await closeLocks();
    await close();
  };
  let closing: Promise<void> | undefined;
  const leader = async <T>(name: string, given: LeaderOptions | Run<T>, last?: Run<T>) => {
    const [what, run] = optionsAndRun('leader', given, last);
    return untilShutdown(what, (ending) => locks.leader(name, ending, run as Run<T>));
  };
  return Object.assign(client, { ...locks, leader, close: () => (closing ??= closeAll()) });
}

/** Resigns on a shutdown signal, so that the next leader need not wait for the ttl. */
async function untilShutdown<T>(
  options: LeaderOptions,
  lead: (options: LeaderOptions) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const led = withEither(stop.signal, options.signal, (signal) => lead({ ...options, signal }));
  // This hook does not wait. The hook that releases all locks gives the function time to return.
  const off = onShutdown(SIGNALS, async () => stop.abort(TOLD_TO_STOP));
  try {
    return await led;
  } finally {
    off();
  }
}
