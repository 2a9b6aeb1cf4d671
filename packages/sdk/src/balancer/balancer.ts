import type { Chance, Clock } from '@muster/base';
import { ERROR_RATE, LATENCY_TOLERANCE } from '../core/limits.ts';
import type { Instance } from '../services/service-view.ts';
import { instanceIdentity } from '../watch/item-shapes.ts';
import { exclusion, GROUPS, type Group, type Plan, planOf } from './priority-set.ts';
import { ownerOf } from './rendezvous-hash.ts';
import type { Candidate } from './retained-view.ts';
import { type Outcome, Target } from './target.ts';
import { Draw } from './weighted-set.ts';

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
 * Chooses an instance for each request. It draws two by weight and takes the one expected to respond sooner, preferring
 * the client's zone while that has capacity, and instances without errors. It needs nothing from the registry, so it also works on a stale view.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  #shown: readonly Candidate[] = [];
  #targets = new Map<string, Target>();
  readonly #plans = new Map<Scheme | undefined, Plan>();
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
    const plan = this.#planOf(instances, nowMs, scheme);
    const among = not ? drawForRetry(plan, not, nowMs) : plan.first;
    if (!among) return undefined;
    const { group, draw } = among;
    if (affinity !== undefined) return this.#owner(affinity, draw, plan, group, nowMs);
    const usual = group === 'serving' && !not ? this.#nearOrFar(plan) : draw;
    const target = this.#lessBusy(usual, remarkOn(group), nowMs);
    if (not || target.errorRate(nowMs) <= ERROR_RATE.tolerated) return target;
    const better = reliableOf([usual, plan.groups.get('serving'), plan.groups.get('suspect')], target, nowMs);
    return better
      ? this.#lessBusy(better, ` in place of ${target.instance.id}, which has errors`, nowMs)
      : target;
  }

  /** Records the outcome of a request that began at `sinceMs`. `latencyMs` is the time until its headers, if they came earlier. */
  heard(
    target: Target,
    outcome: Outcome,
    sinceMs: number,
    latencyMs?: number,
    nowMs = this.#options.clock.nowMs(),
  ): void {
    if (target.heard(outcome, sinceMs, nowMs, latencyMs ?? nowMs - sinceMs)) this.#plans.clear();
  }

  explain(instances: readonly Candidate[]): Explanation {
    const nowMs = this.#options.clock.nowMs();
    const plan = this.#planOf(instances, nowMs, this.#scheme);
    const groups = new Map<Target, Group>();
    for (const [group, { targets }] of plan.groups) for (const target of targets) groups.set(target, group);
    const first = plan.first?.group;
    return {
      instances: [...this.#targets.values()].map((target) => ({
        instance: target.instance,
        called: groups.has(target) && groups.get(target) === first,
        why:
          exclusion(target.instance) ??
          this.#standing(target, groups.get(target), plan, nowMs) + expiry(target.instance),
        inFlight: target.inFlight,
        latencyMs: target.latencyMs(nowMs),
      })),
      last: this.#last && { instance: this.#last.target.instance, why: this.#last.why() },
    };
  }

  #planOf(instances: readonly Candidate[], nowMs: number, scheme: Scheme | undefined): Plan {
    if (instances !== this.#shown) this.#show(instances);
    const known = this.#plans.get(scheme);
    if (known && nowMs < known.untilMs) return known;
    const all = [...this.#targets.values()];
    const fitting = scheme ? all.filter(({ instance }) => URLS_FOR[scheme].test(instance.url ?? '')) : all;
    let plan = planOf(fitting, this.#options.zone, nowMs);
    if (plan.groups.size === 0) plan = planOf(all, this.#options.zone, nowMs);
    this.#plans.set(scheme, plan);
    return plan;
  }

  #show(instances: readonly Candidate[]): void {
    const targets = new Map<string, Target>();
    for (const instance of instances) {
      const identity = instanceIdentity(instance);
      const known = this.#targets.get(identity);
      known?.update(instance);
      targets.set(identity, known ?? new Target(instance));
    }
    this.#shown = instances;
    this.#targets = targets;
    this.#plans.clear();
  }

  #nearOrFar({ near, far, nearPart }: Plan): Draw {
    const stays = far === undefined || (near !== undefined && this.#options.prng.float() < nearPart);
    return (stays ? near : far) as Draw;
  }

  /** A key moves only if its owner has been ejected, or would be if that were not limited to half. */
  #owner(affinity: string, draw: Draw, plan: Plan, group: Group, nowMs: number): Target {
    const first = ownerOf(affinity, draw.targets) as Target;
    const better = first.isFailing(nowMs)
      ? reliableOf([draw, plan.groups.get('suspect')], first, nowMs)
      : undefined;
    const target = better ? (ownerOf(affinity, better.targets) as Target) : first;
    this.#last = { target, why: () => `affinity ${JSON.stringify(affinity)}${remarkOn(group)}` };
    return target;
  }

  #lessBusy(draw: Draw, remark: string, nowMs: number): Target {
    const [first, second] = draw.two(this.#options.prng);
    if (!second) {
      this.#last = { target: first, why: () => `the only one${remark}` };
      return first;
    }
    const weight = draw.total / draw.targets.length;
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

  #standing(target: Target, group: Group | undefined, plan: Plan, nowMs: number): string {
    if (!group) return `its url does not fit a request over ${this.#scheme}`;
    const trouble = `${target.trouble}, for ${Math.ceil((target.failingUntilMs - nowMs) / 1000)} s more`;
    if (group === 'failing') return `left out after ${trouble}`;
    if (group !== 'serving') return `${group}: called when no other is left`;
    if (target.isFailing(nowMs)) return `called less after ${trouble}: half are left out already`;
    if (target.isStalled(nowMs)) return `called less while its ${target.inFlight} calls get no response`;
    const errorRate = target.errorRate(nowMs);
    if (errorRate > ERROR_RATE.reliable)
      return `called less after errors in ${Math.round(errorRate * 100)} % of its recent calls`;
    const { zone } = this.#options;
    if (!plan.near || !plan.far) return 'serving';
    const percent = Math.round(plan.nearPart * 100);
    return target.instance.zone === zone
      ? `serving, in the local zone, which gets ${percent} % of the calls`
      : `serving, in another zone: those get ${100 - percent} % of the calls`;
  }
}

/** A retry prefers any instance that neither fails nor is stalled. */
function drawForRetry({ groups }: Plan, tried: readonly Target[], nowMs: number): Plan['first'] {
  const failed = new Set(tried);
  for (const mayFail of [false, true]) {
    for (const group of GROUPS) {
      const others = groups
        .get(group)
        ?.targets.filter((one) => !failed.has(one) && (mayFail || one.errorRate(nowMs) < 1));
      if (others?.length) return { group, draw: new Draw(others) };
    }
  }
  return undefined;
}

/** Returns the instances that have clearly fewer errors than `target`, from the first draw that has any. */
function reliableOf(draws: readonly (Draw | undefined)[], target: Target, nowMs: number): Draw | undefined {
  const most = Math.min(ERROR_RATE.reliable, target.errorRate(nowMs) - ERROR_RATE.tolerated);
  for (const draw of new Set(draws)) {
    const reliable = draw?.targets.filter((one) => one.errorRate(nowMs) <= most);
    if (reliable?.length) return new Draw(reliable);
  }
  return undefined;
}

function expiry({ suspect, trusted }: Candidate): string {
  if (!suspect) return '';
  const kept =
    '; it expired in the registry with most of its service, and is kept as a suspect while it answers';
  return trusted ? kept : '; it has expired in the registry';
}

const remarkOn = (group: Group) => (group === 'serving' ? '' : `, all of them ${group}`);

/** Returns whether `one` is expected to respond before `other`. `weight` is the average weight of all candidates. */
function isSooner(one: Target, other: Target, weight: number, nowMs: number): boolean {
  if (one.isFailing(nowMs) !== other.isFailing(nowMs)) return other.isFailing(nowMs);
  const work = ({ inFlight, instance }: Target) => (inFlight * weight) / instance.weight + 1;
  const latency = one.isMeasured ? one.latencyMs(nowMs) : undefined;
  const otherLatency = other.isMeasured ? other.latencyMs(nowMs) : undefined;
  // Adding 1 makes differences below a millisecond irrelevant.
  const ratio = latency === undefined || otherLatency === undefined ? 1 : (latency + 1) / (otherLatency + 1);
  const isAlike = ratio <= LATENCY_TOLERANCE && ratio >= 1 / LATENCY_TOLERANCE;
  return work(one) * (isAlike ? 1 : ratio) < work(other);
}
