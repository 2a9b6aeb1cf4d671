import type { Log } from '@muster/base';
import { Counter, type Registry } from 'prom-client';

/**
 * Reports stalls of the event loop, caused for example by a long computation, a paused process or swapping. Returns the
 * function that takes the delay of each of the member's ticks. A timer of its own would be most of an idle member's work.
 */
export function monitorStalls(
  warnMs: number,
  log: Log<'warn'>,
  registry: Registry,
): (stalledMs: number) => void {
  const stalls = new Counter({
    name: 'muster_event_loop_stalls_total',
    help: 'Pauses of the event loop that were long enough to be logged.',
    registers: [registry],
  });
  const stalledSeconds = new Counter({
    name: 'muster_event_loop_stalled_seconds_total',
    help: 'Time spent in such pauses.',
    registers: [registry],
  });
  return (stalledMs) => {
    if (stalledMs < warnMs) return;
    stalls.inc();
    stalledSeconds.inc(stalledMs / 1000);
    log.warn({ stalledMs: Math.round(stalledMs) }, 'the event loop stood still');
  };
}
