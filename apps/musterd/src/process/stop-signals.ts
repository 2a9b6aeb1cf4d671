import { SAME_SIGNAL_MS } from '@muster/base';

const LOOK_EVERY_MS = 500;

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
type StopSignal = (typeof STOP_SIGNALS)[number];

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
