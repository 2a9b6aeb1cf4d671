/** Makes processes slow on any machine, by stopping them for a part of every few milliseconds. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { orElse } from '@muster/base';

const RUN_MS = 4;

/** Lets the processes run for `share` of the time, which is above 0 and at most 1, until the result is disposed of. */
export async function throttle(pids: readonly number[], share: number): Promise<AsyncDisposable> {
  if (!(share > 0 && share <= 1))
    throw new Error(`expected a share of the CPU above 0 and up to 1, got ${share}`);
  if (share === 1) return { async [Symbol.asyncDispose]() {} };
  // Another process sends the signals, because this one may be among those that are stopped.
  const child = fork(import.meta.filename, [share, ...pids].map(String), { execArgv: [], detached: true });
  await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
  return {
    async [Symbol.asyncDispose]() {
      child.disconnect();
      await once(child, 'exit');
    },
  };
}

if (import.meta.main) {
  const [share = 1, ...pids] = process.argv.slice(2).map(Number);
  const signal = (name: NodeJS.Signals) => {
    for (const pid of pids) orElse(() => process.kill(pid, name), false);
    return performance.now();
  };
  process.on('disconnect', () => {});
  // Whoever ends this process must not leave the others stopped.
  process.on('exit', () => signal('SIGCONT'));
  for (const name of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(name, () => process.exit(1));
  process.send?.('started');
  // Timers are late on a busy machine, so the pauses follow from the time that the processes really had.
  for (
    let [dueMs, resumedMs] = [performance.now(), performance.now()];
    process.connected;
    resumedMs = signal('SIGCONT')
  ) {
    await sleep(RUN_MS);
    dueMs += (signal('SIGSTOP') - resumedMs) / share;
    const pauseMs = dueMs - performance.now();
    if (pauseMs > 0) await sleep(pauseMs);
  }
}
