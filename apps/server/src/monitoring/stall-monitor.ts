import type { Clock, Log } from '@muster/base';
import { Counter, type Registry } from 'prom-client';
import { repeat } from './repeat.ts';

const PERIOD_MS = 50;

/**
 * Reports stalls of the event loop, caused for example by a long computation, a paused process or swapping. Returns the
 * function that stops it.
 */
export function monitorStalls(
  clock: Clock,
  warnMs: number,
  log: Log<'warn'>,
  registry: Registry,
): () => void {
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
  let dueMs = clock.nowMs() + PERIOD_MS;
  return repeat(clock, PERIOD_MS, () => {
    const stalledMs = clock.nowMs() - dueMs;
    dueMs = clock.nowMs() + PERIOD_MS;
    if (stalledMs < warnMs) return;
    stalls.inc();
    stalledSeconds.inc(stalledMs / 1000);
    log.warn({ stalledMs: Math.round(stalledMs) }, 'the event loop stood still');
  });
}
