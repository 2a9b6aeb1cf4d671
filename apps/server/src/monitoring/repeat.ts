import type { Clock } from '@muster/base';

/** Calls `run` every `periodMs`. Returns the function that stops it. */
export function repeat(clock: Clock, periodMs: number, run: () => void): () => void {
  let timer = clock.schedule(periodMs, function again() {
    timer = clock.schedule(periodMs, again);
    run();
  });
  return () => clock.cancel(timer);
}
