import { CONFIRMATION_MS, instanceIdentity, type KnownInstance } from '@muster/services';
import { readLane } from '../route/lane-headers.ts';
import type { RoutedRequest } from '../route/route.ts';

/** How long calls wait for an instance in each phase, from when the caller first sees the instance in that phase. */
export const PHASE_MS = {
  /** A supervisor has listed the instance, and will say if it fails. The instance may first wait for a migration. */
  announced: 600_000,
  /** The instance runs, but its check has not passed yet, and may never pass. */
  checking: 60_000,
  /** The instance drains and takes no calls, as it does when it must end before its successor starts. */
  restarting: 60_000,
  /** The instance has expired, and has been asked whether it still runs. */
  confirming: CONFIRMATION_MS,
  /** The instance has expired, and holds the question without an answer. A call that had reached it would wait as long for a response. */
  silent: 300_000,
} as const;
type Phase = keyof typeof PHASE_MS;

type Expected = {
  readonly instance: KnownInstance;
  readonly phase: Phase;
  /** When calls stop waiting for the instance. */
  readonly untilMs: number;
};

const NEVER = Number.NEGATIVE_INFINITY;

function findPhase({ status, url, health, weight, unconfirmed, silent }: KnownInstance): Phase | undefined {
  if (silent) return 'silent';
  if (unconfirmed) return 'confirming';
  if (status === 'starting') return url === undefined && health !== 'critical' ? 'announced' : 'checking';
  if (status === 'draining' && (weight === 0 || url === undefined)) return 'restarting';
  return undefined;
}

/** The instances of a service that cannot be called, but show that an instance will serve soon. */
export class ExpectedInstances {
  /** How often the last expected instance has gone down or left while it was starting. */
  failedStarts = 0;
  readonly #byIdentity = new Map<string, Expected>();
  /** The latest `untilMs` in each lane. It is computed when a call needs it. */
  #byLane: Map<string | undefined, number> | undefined;

  /** Takes an instance's latest registration. Returns whether that changes how long calls wait. */
  set(instance: KnownInstance, nowMs: number): boolean {
    const phase = findPhase(instance);
    if (!phase) return this.delete(instance, instance.status === 'down');

    const identity = instanceIdentity(instance);
    const known = this.#byIdentity.get(identity);
    if (known?.phase === phase && known.instance.createRevision === instance.createRevision) return false;

    this.#byIdentity.set(identity, { instance, phase, untilMs: nowMs + PHASE_MS[phase] });
    this.#byLane = undefined;
    return true;
  }

  /** Returns whether the instance was expected. */
  delete(instance: KnownInstance, hasEnded: boolean): boolean {
    const identity = instanceIdentity(instance);
    const known = this.#byIdentity.get(identity);
    if (!known) return false;

    this.#byIdentity.delete(identity);
    this.#byLane = undefined;
    if (hasEnded && known.instance.status === 'starting' && this.#byIdentity.size === 0) this.failedStarts++;
    return true;
  }

  /** Returns the time until which an ordinary instance, or one in the request's lane, is expected. That time may have passed. */
  findDeadlineMs(request: Pick<RoutedRequest, 'getHeader'>): number {
    this.#byLane ??= this.#groupByLane();
    const ordinaryMs = this.#byLane.get(undefined);
    const hasLanes = this.#byLane.size > (ordinaryMs === undefined ? 0 : 1);
    const lane = hasLanes ? readLane((name) => request.getHeader(name)) : undefined;
    return Math.max(ordinaryMs ?? NEVER, this.#byLane.get(lane) ?? NEVER);
  }

  #groupByLane(): Map<string | undefined, number> {
    const byLane = new Map<string | undefined, number>();
    for (const { instance, untilMs } of this.#byIdentity.values())
      byLane.set(instance.lane, Math.max(untilMs, byLane.get(instance.lane) ?? NEVER));
    return byLane;
  }
}
