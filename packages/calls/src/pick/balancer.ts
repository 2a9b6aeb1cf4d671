import type { Chance, Clock } from '@muster/base';
import { instanceIdentity } from '@muster/contract';
import type { Subset } from '../route/route.ts';
import type { Instance } from '../source/source.ts';
import { pickLeastLoaded } from './least-loaded.ts';
import { pickLocality } from './locality.ts';
import { ERROR_RATE, type Outcome, Target } from './outlier-detection.ts';
import {
  buildPrioritySet,
  explainExclusion,
  PRIORITIES,
  type Priority,
  type PrioritySet,
} from './priority-set.ts';
import { pickByHash } from './rendezvous-hash.ts';
import { WeightedSet } from './weighted-set.ts';

type BalancerOptions = {
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly prng: Chance;
  /** The zone of this client. */
  readonly zone?: string | undefined;
};

/** What a request can be sent to. One over `http` may also go to an instance with an `https` URL. */
const URLS_FOR = { http: /^https?:/i, https: /^https:/i } as const;
export type Scheme = keyof typeof URLS_FOR;

export type ChoiceOptions = {
  /** Instances whose URLs do not fit are chosen only if no other can be, so that the caller can say what is wrong. */
  readonly scheme?: Scheme | undefined;
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity?: string | undefined;
  /** The instances that the request's route allows. Default: all. */
  readonly subset?: Subset | undefined;
  /** The instances that this request has already tried. */
  readonly not?: readonly Target[] | undefined;
};

/** Explains why each instance does or does not get requests. */
export type Explanation = {
  readonly instances: readonly {
    readonly instance: Instance;
    /** Whether the next request may go to this instance. */
    readonly called: boolean;
    readonly why: string;
    /** The number of unfinished requests from this client to the instance. */
    readonly inFlight: number;
    /** The moving average of the time until the headers of successful responses, as measured by this client. */
    readonly latencyMs: number | undefined;
  }[];
  /** The instance that was chosen last, and why. */
  readonly last: { readonly instance: Instance; readonly why: string } | undefined;
};

/**
 * The third stage of a call picks its instance. It draws two by weight and takes the one expected to respond sooner, preferring
 * the client's zone while that has capacity, and instances without errors. It needs nothing from the registry, so it also works
 * on a stale view. What it has observed of an instance counts in every subset.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #instances: readonly Instance[] = [];
  #targets = new Map<string, Target>();
  readonly #prioritySets = new Map<Scheme | undefined, PrioritySet>();
  #prioritySetsBySubset = new WeakMap<Subset, Map<Scheme | undefined, PrioritySet>>();
  /** `explain` describes the choices for the scheme and the subset of the last request. */
  #scheme: Scheme | undefined;
  #subset: Subset | undefined;
  #last: { readonly target: Target; readonly why: () => string } | undefined;

  constructor(options: BalancerOptions) {
    this.#options = options;
  }

  /** Chooses among the instances of a source. Returns `undefined` if none can be called, even as a last resort. */
  choose(
    instances: readonly Instance[],
    { scheme, affinity, subset, not }: ChoiceOptions = {},
    nowMs = this.#options.clock.nowMs(),
  ): Target | undefined {
    this.#scheme = scheme;
    this.#subset = subset;
    const priorities = this.#getPriorities(instances, nowMs);
    const among = not ? selectForRetry(priorities, not, nowMs) : priorities.first;
    if (!among) return undefined;
    const { priority, candidates } = among;
    // The candidates for a retry are the best that it has not tried, so it needs no others.
    const suspects = not ? undefined : priorities.groups.get('suspect');
    if (affinity !== undefined)
      return this.#chooseByAffinity(affinity, candidates, suspects, priority, nowMs);
    const usual = priority === 'serving' && !not ? pickLocality(priorities, this.#options.prng) : candidates;
    const target = this.#chooseByLoad(usual, describePriority(priority), nowMs);
    if (not || target.errorRate(nowMs) <= ERROR_RATE.tolerated) return target;
    const better = selectReliable([usual, priorities.groups.get('serving'), suspects], target, nowMs);
    return better
      ? this.#chooseByLoad(better, ` in place of ${target.instance.id}, which has errors`, nowMs)
      : target;
  }

  /** Records the outcome of a request that began at `sinceMs`. `latencyMs` is the time until its headers, if they came earlier. */
  record(
    target: Target,
    outcome: Outcome,
    sinceMs: number,
    latencyMs?: number,
    nowMs = this.#options.clock.nowMs(),
  ): void {
    if (target.record(outcome, sinceMs, nowMs, latencyMs ?? nowMs - sinceMs)) this.#clearPriorities();
  }

  explain(instances: readonly Instance[]): Explanation {
    const nowMs = this.#options.clock.nowMs();
    const priorities = this.#getPriorities(instances, nowMs);
    const groups = new Map<Target, Priority>();
    for (const [priority, { targets }] of priorities.groups)
      for (const target of targets) groups.set(target, priority);
    const first = priorities.first?.priority;
    return {
      instances: [...this.#targets.values()].map((target) => ({
        instance: target.instance,
        called: groups.has(target) && groups.get(target) === first,
        why:
          explainExclusion(target.instance) ??
          this.#describe(target, groups.get(target), priorities, nowMs) + describeExpiry(target.instance),
        inFlight: target.inFlight,
        latencyMs: target.latencyMs(nowMs),
      })),
      last: this.#last && { instance: this.#last.target.instance, why: this.#last.why() },
    };
  }

  #getPriorities(instances: readonly Instance[], nowMs: number): PrioritySet {
    if (instances !== this.#instances) this.#updateTargets(instances);
    const scheme = this.#scheme;
    const subset = this.#subset;
    const sets = subset
      ? (this.#prioritySetsBySubset.get(subset) ?? new Map<Scheme | undefined, PrioritySet>())
      : this.#prioritySets;
    const known = sets.get(scheme);
    if (known && nowMs < known.untilMs) return known;
    const all = [...this.#targets.values()].filter(({ instance }) => !subset || subset.includes(instance));
    const fitting = scheme ? all.filter(({ instance }) => URLS_FOR[scheme].test(instance.url ?? '')) : all;
    let priorities = buildPrioritySet(fitting, this.#options.zone, nowMs);
    if (priorities.groups.size === 0) priorities = buildPrioritySet(all, this.#options.zone, nowMs);
    sets.set(scheme, priorities);
    if (subset) this.#prioritySetsBySubset.set(subset, sets);
    return priorities;
  }

  #clearPriorities(): void {
    this.#prioritySets.clear();
    this.#prioritySetsBySubset = new WeakMap();
  }

  #updateTargets(instances: readonly Instance[]): void {
    const targets = new Map<string, Target>();
    for (const instance of instances) {
      const identity = instanceIdentity(instance);
      const known = this.#targets.get(identity);
      known?.update(instance);
      targets.set(identity, known ?? new Target(instance));
    }
    this.#instances = instances;
    this.#targets = targets;
    this.#clearPriorities();
  }

  /** A key moves only if its owner has been ejected, or would be if that were not limited to half. */
  #chooseByAffinity(
    affinity: string,
    candidates: WeightedSet,
    suspects: WeightedSet | undefined,
    priority: Priority,
    nowMs: number,
  ): Target {
    const first = pickByHash(affinity, candidates.targets) as Target;
    const better = first.isEjected(nowMs) ? selectReliable([candidates, suspects], first, nowMs) : undefined;
    const target = better ? (pickByHash(affinity, better.targets) as Target) : first;
    this.#last = { target, why: () => `affinity ${JSON.stringify(affinity)}${describePriority(priority)}` };
    return target;
  }

  #chooseByLoad(candidates: WeightedSet, remark: string, nowMs: number): Target {
    this.#last = pickLeastLoaded(candidates, this.#options.prng, remark, nowMs);
    return this.#last.target;
  }

  #describe(target: Target, priority: Priority | undefined, priorities: PrioritySet, nowMs: number): string {
    if (this.#subset && !this.#subset.includes(target.instance))
      return `outside the route to ${this.#subset.name}`;
    if (!priority) return `its url does not fit a request over ${this.#scheme}`;
    const ejectionReason = `${target.ejectionReason}, for ${Math.ceil((target.ejectedUntilMs - nowMs) / 1000)} s more`;
    if (priority === 'failing') return `left out after ${ejectionReason}`;
    if (priority !== 'serving') return `${priority}: called when no other is left`;
    if (target.isEjected(nowMs)) return `called less after ${ejectionReason}: half are left out already`;
    if (target.isStalled(nowMs)) return `called less while its ${target.inFlight} calls get no response`;
    const errorRate = target.errorRate(nowMs);
    if (errorRate > ERROR_RATE.reliable)
      return `called less after errors in ${Math.round(errorRate * 100)} % of its recent calls`;
    const { zone } = this.#options;
    if (!priorities.local || !priorities.remote) return 'serving';
    const percent = Math.round(priorities.localRatio * 100);
    return target.instance.zone === zone
      ? `serving, in the local zone, which gets ${percent} % of the calls`
      : `serving, in another zone: those get ${100 - percent} % of the calls`;
  }
}

/** A retry prefers any instance that neither fails nor is stalled. */
function selectForRetry(
  { groups }: PrioritySet,
  tried: readonly Target[],
  nowMs: number,
): PrioritySet['first'] {
  const failed = new Set(tried);
  for (const mayFail of [false, true]) {
    for (const priority of PRIORITIES) {
      const others = groups
        .get(priority)
        ?.targets.filter((one) => !failed.has(one) && (mayFail || one.errorRate(nowMs) < 1));
      if (others?.length) return { priority, candidates: new WeightedSet(others) };
    }
  }
  return undefined;
}

/** Returns the instances that have clearly fewer errors than `target`, from the first set that has any. */
function selectReliable(
  sets: readonly (WeightedSet | undefined)[],
  target: Target,
  nowMs: number,
): WeightedSet | undefined {
  const most = Math.min(ERROR_RATE.reliable, target.errorRate(nowMs) - ERROR_RATE.tolerated);
  for (const candidates of new Set(sets)) {
    const reliable = candidates?.targets.filter((one) => one.errorRate(nowMs) <= most);
    if (reliable?.length) return new WeightedSet(reliable);
  }
  return undefined;
}

function describeExpiry({ suspect, trusted }: Instance): string {
  if (!suspect) return '';
  const kept =
    '; it expired in the registry with most of its service, and is kept as a suspect while it answers';
  return trusted ? kept : '; it has expired in the registry';
}

const describePriority = (priority: Priority) => (priority === 'serving' ? '' : `, all of them ${priority}`);
