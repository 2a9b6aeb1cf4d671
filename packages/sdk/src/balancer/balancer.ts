import type { Chance, Clock } from '@muster/base';
import { ERROR_RATE, LATENCY_TOLERANCE } from '../core/limits.ts';
import type { Instance } from '../services/service-view.ts';
import { instanceIdentity } from '../watch/item-shapes.ts';
import { type Outcome, Target } from './outlier-detection.ts';
import { buildPrioritySet, exclusion, PRIORITIES, type Priority, type PrioritySet } from './priority-set.ts';
import { pickByHash } from './rendezvous-hash.ts';
import type { Candidate } from './retained-view.ts';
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
 * Chooses an instance for each request. It picks two by weight and takes the one expected to respond sooner, preferring
 * the client's zone while that has capacity, and instances without errors. It needs nothing from the registry, so it also works on a stale view.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #instances: readonly Candidate[] = [];
  #targets = new Map<string, Target>();
  readonly #prioritySets = new Map<Scheme | undefined, PrioritySet>();
  /** `explain` describes the choices for the scheme of the last request. */
  #scheme: Scheme | undefined;
  #last: { readonly target: Target; readonly why: () => string } | undefined;

  constructor(options: BalancerOptions) {
    this.#options = options;
  }

  /** Chooses among all instances of a view. Returns `undefined` if none can be called, even as a last resort. */
  choose(
    instances: readonly Candidate[],
    { scheme, affinity, not }: ChoiceOptions = {},
    nowMs = this.#options.clock.nowMs(),
  ): Target | undefined {
    this.#scheme = scheme;
    const priorities = this.#getPriorities(instances, nowMs, scheme);
    const among = not ? candidatesForRetry(priorities, not, nowMs) : priorities.first;
    if (!among) return undefined;
    const { priority, candidates } = among;
    if (affinity !== undefined)
      return this.#chooseByAffinity(affinity, candidates, priorities, priority, nowMs);
    const usual = priority === 'serving' && !not ? this.#chooseLocality(priorities) : candidates;
    const target = this.#leastLoaded(usual, remarkOn(priority), nowMs);
    if (not || target.errorRate(nowMs) <= ERROR_RATE.tolerated) return target;
    const better = selectReliable(
      [usual, priorities.groups.get('serving'), priorities.groups.get('suspect')],
      target,
      nowMs,
    );
    return better
      ? this.#leastLoaded(better, ` in place of ${target.instance.id}, which has errors`, nowMs)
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
    if (target.record(outcome, sinceMs, nowMs, latencyMs ?? nowMs - sinceMs)) this.#prioritySets.clear();
  }

  explain(instances: readonly Candidate[]): Explanation {
    const nowMs = this.#options.clock.nowMs();
    const priorities = this.#getPriorities(instances, nowMs, this.#scheme);
    const groups = new Map<Target, Priority>();
    for (const [priority, { targets }] of priorities.groups)
      for (const target of targets) groups.set(target, priority);
    const first = priorities.first?.priority;
    return {
      instances: [...this.#targets.values()].map((target) => ({
        instance: target.instance,
        called: groups.has(target) && groups.get(target) === first,
        why:
          exclusion(target.instance) ??
          this.#describe(target, groups.get(target), priorities, nowMs) + expiry(target.instance),
        inFlight: target.inFlight,
        latencyMs: target.latencyMs(nowMs),
      })),
      last: this.#last && { instance: this.#last.target.instance, why: this.#last.why() },
    };
  }

  #getPriorities(instances: readonly Candidate[], nowMs: number, scheme: Scheme | undefined): PrioritySet {
    if (instances !== this.#instances) this.#updateTargets(instances);
    const known = this.#prioritySets.get(scheme);
    if (known && nowMs < known.untilMs) return known;
    const all = [...this.#targets.values()];
    const fitting = scheme ? all.filter(({ instance }) => URLS_FOR[scheme].test(instance.url ?? '')) : all;
    let priorities = buildPrioritySet(fitting, this.#options.zone, nowMs);
    if (priorities.groups.size === 0) priorities = buildPrioritySet(all, this.#options.zone, nowMs);
    this.#prioritySets.set(scheme, priorities);
    return priorities;
  }

  #updateTargets(instances: readonly Candidate[]): void {
    const targets = new Map<string, Target>();
    for (const instance of instances) {
      const identity = instanceIdentity(instance);
      const known = this.#targets.get(identity);
      known?.update(instance);
      targets.set(identity, known ?? new Target(instance));
    }
    this.#instances = instances;
    this.#targets = targets;
    this.#prioritySets.clear();
  }

  #chooseLocality({ local, remote, localRatio }: PrioritySet): WeightedSet {
    const stays = remote === undefined || (local !== undefined && this.#options.prng.float() < localRatio);
    return (stays ? local : remote) as WeightedSet;
  }

  /** A key moves only if its owner has been ejected, or would be if that were not limited to half. */
  #chooseByAffinity(
    affinity: string,
    candidates: WeightedSet,
    priorities: PrioritySet,
    priority: Priority,
    nowMs: number,
  ): Target {
    const first = pickByHash(affinity, candidates.targets) as Target;
    const better = first.isEjected(nowMs)
      ? selectReliable([candidates, priorities.groups.get('suspect')], first, nowMs)
      : undefined;
    const target = better ? (pickByHash(affinity, better.targets) as Target) : first;
    this.#last = { target, why: () => `affinity ${JSON.stringify(affinity)}${remarkOn(priority)}` };
    return target;
  }

  #leastLoaded(candidates: WeightedSet, remark: string, nowMs: number): Target {
    const [first, second] = candidates.pickTwo(this.#options.prng);
    if (!second) {
      this.#last = { target: first, why: () => `the only one${remark}` };
      return first;
    }
    const weight = candidates.total / candidates.targets.length;
    const isSecond = isSooner(second, first, weight, nowMs);
    const target = isSecond ? second : first;
    const other = isSecond ? first : second;
    const busy = target.inFlight;
    const otherBusy = other.inFlight;
    const why = () =>
      `the less loaded of two drawn by weight${remark}, with ${busy} calls in flight; ${other.instance.id} had ${otherBusy}`;
    this.#last = { target, why };
    return target;
  }

  #describe(target: Target, priority: Priority | undefined, priorities: PrioritySet, nowMs: number): string {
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
function candidatesForRetry(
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

function expiry({ suspect, trusted }: Candidate): string {
  if (!suspect) return '';
  const kept =
    '; it expired in the registry with most of its service, and is kept as a suspect while it answers';
  return trusted ? kept : '; it has expired in the registry';
}

const remarkOn = (priority: Priority) => (priority === 'serving' ? '' : `, all of them ${priority}`);

/** Returns whether `one` is expected to respond before `other`. `weight` is the average weight of all candidates. */
function isSooner(one: Target, other: Target, weight: number, nowMs: number): boolean {
  if (one.isEjected(nowMs) !== other.isEjected(nowMs)) return other.isEjected(nowMs);
  const work = ({ inFlight, instance }: Target) => (inFlight * weight) / instance.weight + 1;
  const latency = one.isMeasured ? one.latencyMs(nowMs) : undefined;
  const otherLatency = other.isMeasured ? other.latencyMs(nowMs) : undefined;
  // Adding 1 makes differences below a millisecond irrelevant.
  const ratio = latency === undefined || otherLatency === undefined ? 1 : (latency + 1) / (otherLatency + 1);
  const isAlike = ratio <= LATENCY_TOLERANCE && ratio >= 1 / LATENCY_TOLERANCE;
  return work(one) * (isAlike ? 1 : ratio) < work(other);
}
