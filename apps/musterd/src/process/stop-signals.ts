import { isatty } from 'node:tty';
import { SAME_SIGNAL_MS } from '@muster/base';

const LOOK_EVERY_MS = 500;

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
type StopSignal = (typeof STOP_SIGNALS)[number];

/** Returns a function that tells whether this process has lost the terminal that it has now. Under `nohup` it has none to lose. */
export function watchTerminal(): () => boolean {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  return () => terminals.some((fd) => !isatty(fd));
}

/** Unless they are ignored, SIGUSR1 opens Node's debugger to every local user, and the others end the process. */
export function ignoreUserSignals(): void {
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const) process.on(signal, () => {});
}

/**
 * Calls `stop` at the first signal, and `hurry` at later ones. It also calls `stop` when npm's shell exits, because a
 * signal sent only to npm ends that shell and never reaches this process. Signals that `isStop` rejects are ignored.
 */
export function onStop(
  stop: (signal: StopSignal) => void,
  hurry: (signal: StopSignal) => void,
  isStop = (_: StopSignal) => true,
): void {
  let since: number | undefined;
  const onSignal = (signal: StopSignal) => {
    if (!isStop(signal)) return;
    if (since === undefined) {
      since = performance.now();
      stop(signal);
    } else if (performance.now() - since > SAME_SIGNAL_MS) {
      hurry(signal);
    }
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
  if (process.env.npm_command === undefined) return;
  const shell = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === shell) return;
    clearInterval(timer);
    if (since === undefined) onSignal('SIGTERM');
  }, LOOK_EVERY_MS);
  timer.unref();
}
