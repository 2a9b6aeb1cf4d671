/** Says in words why an instance does or does not get requests. */
import { explainExclusion, type KnownInstance } from '@muster/services';
import { ERROR_RATE } from './outlier-detection.ts';
import type { PrioritySet } from './priority-set.ts';
import type { Scheme } from './scheme.ts';
import type { Target } from './target.ts';

/** An instance is reported as slow if its latest calls all took this much longer than the average of its service. */
const SLOW = { times: 4, plusMs: 50 } as const;

/** Explains why each instance does or does not get requests. */
export type Explanation = {
  readonly instances: readonly {
    readonly instance: KnownInstance;
    /** Whether the next request outside the lanes may go to this instance. */
    readonly called: boolean;
    readonly why: string;
    /** The number of unfinished requests from this client to the instance. */
    readonly inFlight: number;
    /** The moving average of the time until the headers of successful responses, as measured by this client. */
    readonly latencyMs: number | undefined;
  }[];
  /** The instance that was chosen last, and why. `route` names the lane or the route that the request took, if any. */
  readonly last:
    | { readonly instance: KnownInstance; readonly why: string; readonly route?: string }
    | undefined;
};

/** What the balancer knows of the service as a whole. */
type ServiceFacts = {
  /** The number of instances. */
  readonly size: number;
  /** Their average latency, or 0 before the first response. */
  readonly latencyMs: number;
  /** The levels among which the instance is looked for. */
  readonly priorities: PrioritySet;
  /** The scheme of the last request. */
  readonly scheme: Scheme | undefined;
  /** The zone of this client. */
  readonly zone: string | undefined;
  /** The instances in slow start. */
  readonly warming: ReadonlySet<Target>;
};

export function explainTarget(target: Target, service: ServiceFacts, nowMs: number): string {
  const { instance } = target;
  return explainExclusion(instance) ?? describeUse(target, service, nowMs) + describeExpiry(instance);
}

/** See `Balancer.explainAvoidance`. */
export function explainAvoidance(
  target: Target,
  service: Pick<ServiceFacts, 'size' | 'latencyMs'>,
  tolerated: number,
  nowMs: number,
): string | undefined {
  if (target.instance.status !== 'up' || target.isUnused(nowMs)) return undefined;
  if (target.wasEjected) return `ejected after ${target.ejection.reason}`;
  if (target.isStalled(nowMs)) return `called less while its ${target.load.inFlight} calls get no response`;

  const errorRate = target.errorRate(nowMs);
  if (errorRate > tolerated)
    return `called less after errors in ${Math.round(errorRate * 100)} % of its recent calls`;

  const latencyMs = target.latency.averageMs ?? 0;
  const tookMs = Math.min(...target.latency.latestMs);
  const usualMs = service.latencyMs;
  const isSlow = usualMs > 0 && latencyMs > 2 * usualMs && tookMs > SLOW.times * usualMs + SLOW.plusMs;
  return isSlow && target.latency.isMeasured && service.size > 1
    ? `called less because it takes ${Math.round(tookMs)} ms`
    : undefined;
}

function describeUse(target: Target, service: ServiceFacts, nowMs: number): string {
  const { priorities, scheme, zone, warming } = service;
  const priority = priorities.getPriority(target);
  if (!priority) return `its url does not fit a request over ${scheme}`;
  const ejectionReason = `${target.ejection.reason}, for ${Math.ceil((target.ejection.untilMs - nowMs) / 1000)} s more`;
  if (priority === 'unconfirmed') return 'not called until it confirms that it is still at its address';
  if (priority.endsWith('failing')) return `left out after ${ejectionReason}`;
  if (priority !== 'serving' && priority !== 'remote') return `${priority}: called when no other is left`;
  if (target.isEjected(nowMs)) return `called less after ${ejectionReason}: half are left out already`;

  const avoidance = !target.wasEjected && explainAvoidance(target, service, ERROR_RATE.tolerated, nowMs);
  if (avoidance) return avoidance;
  if (target.isRemote)
    return `serving in the cluster ${target.instance.cluster}, as a fallback for the local ones`;
  if (warming.has(target))
    return `warming up, with ${Math.round((100 * target.weight) / target.instance.weight)} % of its weight`;

  if (!priorities.locality) return 'serving';
  const percent = Math.round(priorities.locality.localRatio * 100);
  return target.instance.zone === zone
    ? `serving, in the local zone, which gets ${percent} % of the calls`
    : `serving, in another zone: those get ${100 - percent} % of the calls`;
}

function describeExpiry({ suspect, trusted }: KnownInstance): string {
  if (!suspect) return '';
  const kept =
    '; it expired in the registry with most of its service, and is kept as a suspect while it answers';
  return trusted ? kept : '; it has expired in the registry';
}
