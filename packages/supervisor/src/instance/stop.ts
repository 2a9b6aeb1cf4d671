/** The pure decisions of a stop: how long the signal is held back, which signal it is, and when SIGKILL follows. */
import { DEADLINES } from '../core/deadlines.ts';
import type { PortUsage } from '../core/host.ts';
import { type ServiceSpec, type Signal, speaksHttp } from '../core/service-spec.ts';

/** A request to stop an instance. */
export type Stop = {
  /** What has caused the stop. It selects a row of `DEADLINES.stopBy`. */
  readonly cause: keyof typeof DEADLINES.stopBy;
  /** The signal for a program without a `stopSignal` of its own. The default is SIGTERM. */
  readonly signal?: Signal;
  /** The registry stops too, so the drain does not wait for callers to acknowledge it. */
  readonly stopsRegistry?: boolean;
  /** A successor starts once this instance has ended, and calls are to wait for that successor. */
  readonly hasSuccessor?: boolean;
};

/** A terminal sends these signals to the whole process group, so shells and npm do not pass them on. */
export const TERMINAL_SIGNALS: readonly Signal[] = ['SIGINT', 'SIGQUIT', 'SIGHUP'];

export function chooseSignal(spec: ServiceSpec, stop: Stop): Signal {
  return spec.stopSignal ?? stop.signal ?? 'SIGTERM';
}

/**
 * Returns a program's grace period, which begins at its signal. SIGKILL follows, unless `isInterruptedBeforeKill`. The period is infinite
 * if the supervisor leaves the killing to its own supervisor.
 */
export function chooseGraceMs(spec: ServiceSpec, stop: Stop): number {
  return spec.graceMs ?? DEADLINES.stopBy[stop.cause].graceMs;
}

/**
 * Whether a program that has outlasted its grace period gets SIGINT and another one, before SIGKILL. At SIGTERM, PostgreSQL waits for
 * a long query even if its client has gone. At SIGINT it stops in order, and after SIGKILL it would run crash recovery.
 */
export function isInterruptedBeforeKill(spec: ServiceSpec, stop: Stop): boolean {
  const hasOwnSettings = spec.stopSignal !== undefined || spec.graceMs !== undefined;
  return !speaksHttp(spec) && !hasOwnSettings && chooseSignal(spec, stop) === 'SIGTERM';
}

/** Returns the grace period of the processes that a program has left behind. `stop` is absent if the program has ended by itself. */
export function chooseLeftoversGraceMs(spec: ServiceSpec, stop: Stop | undefined): number {
  const graceMs = stop ? chooseGraceMs(spec, stop) : spec.graceMs;
  return graceMs !== undefined && Number.isFinite(graceMs) ? graceMs : DEADLINES.stop.leftoversGraceMs;
}

/** When a drain has begun, and when the callers had turned away. */
type DrainTimes = { readonly beganAtMs: number; readonly endedAtMs: number };

/**
 * Returns the time at which a drained program gets its signal, if its connections stay as they are. The signal is held back because
 * a program without a handler for it would cut its requests in flight.
 */
export function findSignalTimeMs(spec: ServiceSpec, stop: Stop, usage: PortUsage, drain: DrainTimes): number {
  const atOnce = drain.endedAtMs;
  if (usage.isKnown && usage.connections.length === 0) return atOnce;
  if (spec.finishMs !== undefined) return drain.endedAtMs + spec.finishMs;
  if (!usage.isKnown) return atOnce;

  // In HTTP, an idle connection looks like a pause within a response. Only a user at the terminal is too impatient for that.
  const ignoresIdle = stop.cause === 'interrupt' || !speaksHttp(spec);
  if (ignoresIdle && areAllIdle(usage)) return atOnce;

  const waitMs = hasUnansweredRequest(spec, usage)
    ? DEADLINES.stopBy[stop.cause].unansweredMs
    : DEADLINES.stop.connectionMs;
  return drain.beganAtMs + (spec.lingerMs ?? 0) + waitMs;
}

/** Outside HTTP, a question without an answer may be a blocking read of a queue, which does not end by itself. */
export function hasUnansweredRequest(spec: ServiceSpec, usage: PortUsage): boolean {
  if (!speaksHttp(spec)) return false;
  return isFinishingRequests(usage) || usage.connections.some(({ isAnswered }) => !isAnswered);
}

/** A server that has closed its port has closed its idle connections too, so the others have requests. */
export function isFinishingRequests({ isListening, connections }: PortUsage): boolean {
  return !isListening && connections.length > 0;
}

function areAllIdle({ isListening, connections }: PortUsage): boolean {
  return (
    isListening &&
    connections.every(({ isAnswered, quietMs }) => isAnswered && quietMs >= DEADLINES.stop.idleMs)
  );
}
