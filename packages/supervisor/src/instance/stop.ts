/** The pure decisions of a stop: how long the signal is held back, which signal it is, and when SIGKILL follows. */
import { DEADLINES } from '../core/deadlines.ts';
import type { PortConnection, PortUsage } from '../core/host.ts';
import { type ServiceSpec, type Signal, speaksHttp, spellField } from '../core/service-spec.ts';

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
  /** The supervisor is the first process of a container, which is being stopped. */
  readonly stopsContainer?: boolean;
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

/** What a program's connections still need, from the most to the least. */
export type Demand =
  /** A request lacks its answer, or bytes still flow. */
  | 'owed'
  /** The system does not tell what the connections carry. */
  | 'unknown'
  /** The program has answered on every connection, and has been silent since. */
  | 'silent'
  | 'none';

export const UNKNOWN_USAGE: PortUsage = { isKnown: false, isListening: false, connections: [] };

/** `isAwaited` is what the supervisor's own proxy knows. */
export function classifyDemand(spec: ServiceSpec, usage: PortUsage, isAwaited: boolean): Demand {
  if (isAwaited || isFinishingRequests(usage)) return 'owed';

  // A client of HTTP that closes its side has given up. In other protocols it may have only ended its request.
  const open = usage.connections.filter(({ isHalfClosed }) => !isHalfClosed);
  if ((speaksHttp(spec) ? open : usage.connections).some(isBusy)) return 'owed';
  if (!usage.isKnown || open.some(({ quietMs }) => quietMs === undefined)) return 'unknown';
  return open.length > 0 ? 'silent' : 'none';
}

function isBusy({ isAnswered, quietMs }: PortConnection): boolean {
  return !isAnswered || (quietMs !== undefined && quietMs < DEADLINES.stop.idleMs);
}

/** A server that has closed its port has closed its idle connections too, so the others have requests. */
export function isFinishingRequests({ isListening, connections }: PortUsage): boolean {
  return !isListening && connections.some(({ isHalfClosed }) => !isHalfClosed);
}

/**
 * Returns the time at which a drained program gets its signal, if its connections stay as they are. The signal is held back because
 * a program without a handler for it would cut its requests in flight.
 */
export function findSignalTimeMs(
  spec: ServiceSpec,
  stop: Stop,
  { demand, isKnown }: { readonly demand: Demand; readonly isKnown: boolean },
  drain: DrainTimes,
): number {
  const atOnce = drain.endedAtMs;
  if (demand === 'none') return atOnce;
  if (spec.finishMs !== undefined) return drain.endedAtMs + spec.finishMs;
  if (demand === 'unknown' && !isKnown) return atOnce;
  if (demand === 'silent' && !speaksHttp(spec)) return atOnce;

  const { unansweredMs, silentMs } = DEADLINES.stopBy[stop.cause];
  const owedMs = stop.stopsContainer ? DEADLINES.stop.containerFinishMs : unansweredMs;
  const waitMs = demand === 'silent' ? silentMs : owedMs;
  return drain.beganAtMs + (spec.lingerMs ?? 0) + waitMs;
}

export function nameLeftovers({ command, name }: ServiceSpec): string {
  return `the processes that ${typeof command === 'string' ? name : command[0]} left running`;
}

/** Tells the user that the programs with these names were stopped while something was still owed on their connections. */
export function describeCut(names: readonly string[], spec: Pick<ServiceSpec, 'isFromFlags'> = {}): string {
  const advice = `${spellField(spec, 'finish')} gives them more time`;
  return `connections to ${names.join(', ')} were still in use at the stop, and may have been cut. ${advice}`;
}
