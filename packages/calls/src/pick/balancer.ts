import type { Chance, Clock } from '@muster/base';
import { classifyStatus, isError } from '@muster/contract';
import {
  computeSlowStart,
  explainExclusion,
  getPriority,
  instanceIdentity,
  type KnownInstance,
  ORDINARY,
  PRIORITIES,
  type Priority,
  type Subset,
} from '@muster/services';
import type { RequestKind } from '../route/operation.ts';
import { type Explanation, explainAvoidance, explainTarget } from './explanation.ts';
import { listStandIns, orderForRetry, RecoveryCalls } from './failover.ts';
import { FailureLog } from './failure-log.ts';
import { pickLeastLoaded } from './least-loaded.ts';
import { type AttemptResult, ERROR_RATE, isConnectFailure } from './outlier-detection.ts';
import { PriorityLevels } from './priority-levels.ts';
import type { PrioritySet } from './priority-set.ts';
import type { Scheme } from './scheme.ts';
import { Target } from './target.ts';
import type { Accepts, WeightedSet } from './weighted-set.ts';

type BalancerOptions = {
  readonly clock: Pick<Clock, 'nowMs' | 'wallMs'>;
  readonly prng: Chance;
  /** The zone of this client. */
  readonly zone?: string | undefined;
};

export type ChoiceOptions = {
  /** An instance whose URL does not fit the scheme is chosen only as a last resort, so that the call's error can name the mismatch. */
  readonly scheme?: Scheme | undefined;
  /** Requests with the same key go to the same instance while it is serving. */
  readonly affinity?: string | undefined;
  /** The instances that the request's route allows. Default: all instances that are in no lane. */
  readonly subset?: Subset | undefined;
  /** An instance whose errors or unanswered requests are all of another kind is not avoided. */
  readonly kind?: RequestKind | undefined;
  /** The instances that this request has already tried. */
  readonly not?: readonly Target[] | undefined;
  /** Limits a retry to the instances of other clusters. */
  readonly onlyRemote?: boolean | undefined;
};

/** An instance that was chosen, and why. `candidates` is the set from which it was drawn, if the set had other instances. */
export type TargetChoice = {
  readonly target: Target;
  readonly why: () => string;
  readonly candidates?: WeightedSet;
};

/** The weight of an instance in slow start is updated at most this often. */
const REWEIGH_MS = 100;
/** The weight of one latency in the average of the service. */
const LATENCY_WEIGHT = 0.1;

/** Two errors would make a caller avoid an instance that is trying a new configuration. So few prove nothing, and the configuration would pass. */
const TRIAL_ERRORS = 20;

const BEFORE_DRAINING = PRIORITIES.slice(0, PRIORITIES.indexOf('draining'));

const IN_LANES: Subset = { name: 'lanes', includes: ({ lane }) => lane !== undefined };

/**
 * The third stage of a call picks the instance. The balancer draws two instances by weight, and takes the instance that is expected to
 * respond sooner. It prefers instances without errors, and the client's zone while that zone has capacity. It needs nothing from the
 * registry, so it also works on a stale view. Its observations of an instance count in every subset.
 */
export class Balancer {
  readonly #options: BalancerOptions;
  readonly #targets = new Map<string, Target>();
  readonly #byHash = new Map<number, Target>();
  readonly #remote = new Set<Target>();
  readonly #recoveryCalls = new RecoveryCalls();
  /** The headers of a response tell nothing about its body, so each of the two has its own log. */
  readonly #failures = { head: new FailureLog(), body: new FailureLog() };
  readonly #levels: PriorityLevels;
  /** The scheme and the subset of the last request, which `explain` describes. */
  #scheme: Scheme | undefined;
  #subset = ORDINARY;
  /** The instances in slow start. */
  readonly #warming = new Set<Target>();
  #reweighAtMs = Number.POSITIVE_INFINITY;
  #logLatency: number | undefined;
  /** The ids of the instances that are trying a new configuration. */
  #onTrial: ReadonlySet<string> = new Set();
  last: TargetChoice | undefined;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#levels = new PriorityLevels(this.#targets, options.zone);
  }

  /** The number of instances, whether or not they can be called. */
  get size(): number {
    return this.#targets.size;
  }

  /** The geometric moving average of the time until the headers of successful responses, or 0 before the first. */
  get latencyMs(): number {
    return Math.expm1(this.#logLatency ?? 0);
  }

  /** Whether this instance has not been deleted. */
  has(target: Target): boolean {
    return this.#targets.get(target.identity) === target;
  }

  readonly get = (identity: string): Target | undefined => this.#targets.get(identity);

  /** Adds an instance, or updates the known instance with the same id. */
  set(instance: KnownInstance): void {
    const known = this.#targets.get(instanceIdentity(instance));
    const target = known ?? new Target(instance);
    if (known) known.update(instance);
    else this.#targets.set(target.identity, target);
    this.#byHash.set(target.hash, target);
    if (target.isRemote) this.#remote.add(target);
    else this.#remote.delete(target);

    if (!known) this.#markTrial(target);
    this.#weigh(target);
    this.#levels.logChange(target);
  }

  /** Names the instances that are trying a new configuration. */
  setTrial(ids: readonly string[]): void {
    this.#onTrial = new Set(ids);
    for (const target of this.#targets.values()) this.#markTrial(target);
  }

  #markTrial(target: Target): void {
    const { id, lane } = target.instance;
    target.isOnTrial = this.#onTrial.has(id) && lane === undefined && !target.isRemote;
    target.spareErrors = target.isOnTrial ? TRIAL_ERRORS : 0;
  }

  delete(identity: string): void {
    const target = this.#targets.get(identity);
    this.#targets.delete(identity);
    if (!target) return;
    this.#byHash.delete(target.hash);
    this.#remote.delete(target);
    this.#warming.delete(target);
    this.#levels.logChange(target);
  }

  /** Returns `undefined` if no instance can be called, even as a last resort. */
  choose(
    { scheme, affinity, kind, subset = ORDINARY, not, onlyRemote }: ChoiceOptions = {},
    nowMs = this.#options.clock.nowMs(),
  ): Target | undefined {
    this.#scheme = scheme;
    this.#subset = subset;
    if (not) return this.#chooseForRetry(subset, not, onlyRemote, affinity, nowMs);

    const priorities = this.#getPriorities(subset, scheme, nowMs);
    const first = this.#chooseFirst(priorities, affinity, kind, nowMs);
    if (!first || subset.tolerates === 'anything') return first;

    // A failing instance now and then yields a call, which shows whether the others fail too.
    const isDown = first.isDown(nowMs, kind);
    const mayCompare = first.detector.needsComparison && !(isDown && first.wasEjected);
    if (mayCompare && first.errorRate(nowMs, kind) > 0)
      return this.#compare(first, subset, affinity, kind, nowMs);

    // An instance that is down is replaced from a wider subset, except for a call that shows whether it has recovered.
    const target = isDown ? this.#widen(first, subset, affinity, nowMs) : first;
    const replacesEjected = target !== first && !first.isRemote && first.isEjected(nowMs);
    if (replacesEjected && this.#recoveryCalls.admit(first, nowMs)) return this.#try(first);
    if (this.#remote.size === 0) return target;

    // Another cluster takes the call only if that has found no replacement.
    const chosen = isDown && target === first ? this.#failOver(target, subset, affinity, nowMs) : target;
    return this.#tryFailback(chosen, priorities, nowMs) ?? chosen;
  }

  /** Now and then gives a call that has failed over to an ejected instance of the cluster that it has left. */
  #tryFailback(chosen: Target, priorities: PrioritySet, nowMs: number): Target | undefined {
    if (!chosen.isRemote && priorities.hasLocal) return undefined;

    const ejected = priorities.pickEjected(!chosen.isRemote, this.#options.prng);
    return ejected && this.#recoveryCalls.admit(ejected, nowMs) ? this.#try(ejected) : undefined;
  }

  #try(target: Target): Target {
    this.last = { target, why: () => 'a trial of whether calls can return to it' };
    return target;
  }

  /** Gives one call of an instance that keeps failing to the nearest instance that is not known to fail too, or else to an ejected one. */
  #compare(
    failing: Target,
    subset: Subset,
    affinity: string | undefined,
    kind: RequestKind | undefined,
    nowMs: number,
  ): Target {
    failing.detector.needsComparison = false;
    const preferences: Accepts[] = [
      (other) => !other.detector.lastFailure,
      (other) => other.detector.isUntriedBeside(failing.detector, 'success'),
      (other) => other.detector.isUntriedBeside(failing.detector, 'comparison'),
    ];
    // An instance that hangs has no failure until its first timeout.
    const tests = preferences.map((test) => (other: Target) => test(other) && !other.isStalled(nowMs, kind));
    const standIn = this.#search(subset, tests, listStandIns(failing.isRemote), affinity, nowMs);
    // An ejected instance may have recovered.
    const target = standIn ?? this.#search(subset, tests, ['failing'], affinity, nowMs);
    if (!target) return failing;

    // This choice has no `candidates`, so that load probes cannot give the call back to a failing instance.
    this.last = { target, why: () => `a comparison with ${failing.instance.id}, which keeps failing` };
    return target;
  }

  /** Chooses the instance that has issued a session, whatever its weight and its errors, unless it is out of service or ejected as down. */
  chooseIssuer(hash: number, allows: (instance: KnownInstance) => boolean, kind?: RequestKind) {
    const target = this.#byHash.get(hash);
    const nowMs = this.#options.clock.nowMs();
    if (!target || target.instance.health === 'critical' || !allows(target.instance)) return undefined;
    if (target.instance.unconfirmed || explainExclusion({ ...target.instance, weight: 1 })) return undefined;
    if (target.isEjected(nowMs) && target.isDown(nowMs, kind)) return undefined;
    this.last = { target, why: () => 'it has issued the session' };
    return target;
  }

  /** Replaces an instance that is down by a local instance of a wider subset. */
  #widen(target: Target, subset: Subset, affinity: string | undefined, nowMs: number): Target {
    // If the wider subsets are down as well, each subset keeps its share of the calls, so that no version looks worse than it is.
    for (let own = subset; own.fallback; own = own.fallback) {
      if (own.tolerates && !target.wasEjected) break;
      const { serving } = this.#getPriorities(own.fallback, this.#scheme, nowMs).groups;
      const remark = ` in place of ${target.instance.id}, which is down`;
      const other = this.#pick(serving, (candidate) => !candidate.isDown(nowMs), affinity, remark, nowMs);
      if (other) return other;
    }
    return target;
  }

  /** Replaces an instance that is down, if all instances of its cluster and priority are down too. It prefers a stalled to an ejected instance. */
  #failOver(down: Target, subset: Subset, affinity: string | undefined, nowMs: number): Target {
    const { last } = this;
    const tests: Accepts[] = [(candidate) => !candidate.isDown(nowMs)];
    if (down.isEjected(nowMs)) tests.push((candidate) => !candidate.isEjected(nowMs));
    const other = this.#search(subset, tests, listStandIns(down.isRemote), affinity, nowMs);
    if (!other) return down;

    const own = down.instance;
    const others = other.instance;
    if (
      other.detector.lastFailure ||
      own.cluster !== others.cluster ||
      getPriority(own) !== getPriority(others)
    )
      return other;
    // An equivalent instance is healthy, so the usual choice holds: affinity keys stay, and the first instance to recover does not attract all calls.
    this.last = last;
    return down;
  }

  /** Whether a subset has an instance that is more than a last resort. */
  isServing(subset: Subset, nowMs = this.#options.clock.nowMs()): boolean {
    const { serving, remote } = this.#getPriorities(subset, undefined, nowMs).groups;
    return serving.size > 0 || remote.size > 0;
  }

  /** Whether an instance works that would get a call before a draining one does. */
  hasAlternativeToDraining(nowMs = this.#options.clock.nowMs()): boolean {
    const { groups } = this.#getPriorities(ORDINARY, undefined, nowMs);
    const works = (target: Target) => !target.wasEjected && !target.isStalled(nowMs);
    return BEFORE_DRAINING.some((priority) => groups[priority].some(works));
  }

  #chooseFirst(
    priorities: PrioritySet,
    affinity: string | undefined,
    kind: RequestKind | undefined,
    nowMs: number,
  ): Target | undefined {
    const { first, groups, locality } = priorities;
    if (!first) return undefined;

    const usual = locality && affinity === undefined ? locality.pick(this.#options.prng) : groups[first];
    const target = this.#pick(usual, undefined, affinity, describePriority(first), nowMs) as Target;
    const errorRate = target.errorRate(nowMs, kind);
    // An affinity key moves only if its instance has been ejected, also if the limit on ejections keeps that instance in its level.
    if (affinity === undefined ? errorRate <= ERROR_RATE.tolerated : !target.isEjected(nowMs)) return target;

    const most = Math.min(ERROR_RATE.reliable, errorRate - ERROR_RATE.tolerated);
    const isReliable = (candidate: Target) =>
      candidate.spareErrors === 0 && candidate.errorRate(nowMs, kind) <= most;
    const remark = ` in place of ${target.instance.id}, which has errors`;
    const suspects = groups.remote.size > 0 ? [] : [groups.suspect];
    for (const candidates of new Set([usual, groups.serving, ...suspects])) {
      const better = this.#pick(candidates, isReliable, affinity, remark, nowMs);
      if (better) return better;
    }
    return target;
  }

  /** Records that a response has begun with good headers. */
  recordHead(target: Target, kind: RequestKind, nowMs: number): void {
    this.#failures.head.addSuccess(kind);
    target.detector.recordHead(nowMs);
  }

  /** Records the result of an attempt. `outlier-detection.ts` says what each status does to the instance. */
  record(target: Target, result: AttemptResult, nowMs = this.#options.clock.nowMs()): void {
    const { status, latencyMs, kind = {}, hasBegun } = result;
    const outcome = classifyStatus(status);
    if (target.spareErrors > 0 && isError(outcome) && status !== 'unreachable') {
      target.spareErrors--;
      return;
    }

    const log = this.#failures[hasBegun ? 'body' : 'head'];
    if (outcome === 'success' || outcome === 'clientError') log.addSuccess(kind);
    const isOwn = !isError(outcome) || isConnectFailure(status) || log.addFailure(target, kind);
    if (outcome === 'success' && latencyMs !== undefined && latencyMs >= 0) this.#addLatency(latencyMs);

    const hasEjectionChanged = target.record(result, nowMs, isOwn);
    if (!hasEjectionChanged) return;

    this.#levels.logChange(target);
    // In a common outage, an instance on trial must not be the only one that is left.
    if (this.#onTrial.size > 0 && target.ejection.count === 1 && !target.isOnTrial)
      for (const other of this.#targets.values()) other.spareErrors = 0;
    if (target.isRemote && isConnectFailure(status)) this.#recordBehindSameProxy(target, result, nowMs);
  }

  #addLatency(latencyMs: number): void {
    const sample = Math.log1p(latencyMs);
    this.#logLatency = sample + ((this.#logLatency ?? sample) - sample) * (1 - LATENCY_WEIGHT);
  }

  /** All instances behind the same edge proxy share its URL, so they become unreachable together. */
  #recordBehindSameProxy(target: Target, result: AttemptResult, nowMs: number): void {
    for (const other of this.#remote)
      if (other !== target && other.instance.url === target.instance.url && other.record(result, nowMs))
        this.#levels.logChange(other);
  }

  /** Explains up to `limit` instances, sorted by service and id, with the suspects last. */
  explain(limit = Number.POSITIVE_INFINITY): Explanation {
    const nowMs = this.#options.clock.nowMs();
    const ordinary = this.#getPriorities(ORDINARY, this.#scheme, nowMs);
    const inLanes = this.#getPriorities(IN_LANES, this.#scheme, nowMs);
    const findPriorities = ({ instance }: Target) => (instance.lane === undefined ? ordinary : inLanes);
    const { first, groups } = ordinary;
    const standIns = groups.remote.size > 0 ? listStandIns(first === 'remote') : [];
    const level =
      standIns.find((priority) => groups[priority].some((target) => !target.isDown(nowMs))) ?? first;

    const { size, latencyMs } = this;
    const service = {
      size,
      latencyMs,
      scheme: this.#scheme,
      zone: this.#options.zone,
      warming: this.#warming,
    };
    const targets: Target[] = [];
    for (const target of this.#targets.values()) {
      targets.push(target);
      if (targets.length >= limit) break;
    }
    const rank = ({ instance }: Target) => (instance.suspect ? 1 : 0);
    targets.sort((a, b) => rank(a) - rank(b) || (a.identity < b.identity ? -1 : 1));
    return {
      instances: targets.map((target) => ({
        instance: target.instance,
        called: level !== undefined && ordinary.getPriority(target) === level,
        why: explainTarget(target, { ...service, priorities: findPriorities(target) }, nowMs),
        inFlight: target.load.inFlight,
        latencyMs: target.latency.averageMs,
      })),
      last: this.last && {
        instance: this.last.target.instance,
        why: this.last.why(),
        ...(this.#subset !== ORDINARY && { route: this.#subset.name }),
      },
    };
  }

  /** Says why an instance gets fewer calls than its weight asks for, if it does. Client errors alone stay below the default of `tolerated`. */
  explainAvoidance(target: Target, tolerated: number = ERROR_RATE.reliable): string | undefined {
    const nowMs = this.#options.clock.nowMs();
    return this.has(target) ? explainAvoidance(target, this, tolerated, nowMs) : undefined;
  }

  #weigh(target: Target): void {
    const { clock } = this.#options;
    const { part, risesInMs } = computeSlowStart(target.instance, clock.wallMs());
    target.weight = target.instance.weight * part;
    if (part === 1) {
      this.#warming.delete(target);
      return;
    }

    this.#warming.add(target);
    this.#reweighAtMs = Math.min(this.#reweighAtMs, clock.nowMs() + Math.max(risesInMs, REWEIGH_MS));
  }

  #reweigh(): void {
    this.#reweighAtMs = Number.POSITIVE_INFINITY;
    for (const target of this.#warming) {
      const { weight } = target;
      this.#weigh(target);
      if (target.weight !== weight) this.#levels.logChange(target);
    }
  }

  #getPriorities(subset: Subset, scheme: Scheme | undefined, nowMs: number): PrioritySet {
    if (nowMs >= this.#reweighAtMs) this.#reweigh();

    const priorities = this.#levels.get(subset, scheme, nowMs);
    priorities.settle(nowMs);
    if (!scheme || priorities.hasLocal) return priorities;

    const all = this.#getPriorities(subset, undefined, nowMs);
    // A remote instance whose URL fits the scheme is no reason to leave the cluster, unless the request must be encrypted.
    return !priorities.first || (all.hasLocal && scheme !== 'https') ? all : priorities;
  }

  /** A retry prefers an instance that neither fails nor is stalled. Among equal instances, it prefers the request's own subset. */
  #chooseForRetry(
    subset: Subset,
    tried: readonly Target[],
    onlyRemote: boolean | undefined,
    affinity: string | undefined,
    nowMs: number,
  ): Target | undefined {
    const failed = new Set(tried);
    const isNew: Accepts = (candidate) => !failed.has(candidate);
    const tests: Accepts[] = [(candidate) => isNew(candidate) && candidate.errorRate(nowMs) < 1];
    // The burst of a failover can make all remote instances look stalled.
    if (this.#remote.size > 0) tests.push((candidate) => isNew(candidate) && !candidate.isEjected(nowMs));
    return this.#search(subset, [...tests, isNew], orderForRetry(tried, onlyRemote), affinity, nowMs);
  }

  /** Picks an instance that passes the earliest possible of `tests`. Ties are broken by `order`, and then in favour of the narrowest subset. */
  #search(
    subset: Subset,
    tests: readonly Accepts[],
    order: readonly Priority[],
    affinity: string | undefined,
    nowMs: number,
  ): Target | undefined {
    const levels: PrioritySet[] = [];
    for (let current: Subset | undefined = subset; current; current = current.fallback)
      levels.push(this.#getPriorities(current, this.#scheme, nowMs));

    for (const accepts of tests) {
      for (const priority of order)
        for (const { groups } of levels) {
          if (groups[priority].size === 0) continue;
          const target = this.#pick(groups[priority], accepts, affinity, describePriority(priority), nowMs);
          if (target) return target;
        }
    }
    return undefined;
  }

  /** Picks by affinity if the request has a key, and otherwise by load. `remark` becomes part of the reason for the choice. */
  #pick(
    candidates: WeightedSet,
    accepts: Accepts | undefined,
    affinity: string | undefined,
    remark: string,
    nowMs: number,
  ): Target | undefined {
    const owner = affinity === undefined ? undefined : candidates.pickByHash(affinity, accepts);
    const picked =
      affinity === undefined
        ? pickLeastLoaded(candidates, accepts, this.#options.prng, this.latencyMs, remark, nowMs)
        : owner && { target: owner, why: () => `affinity ${JSON.stringify(affinity)}${remark}` };
    if (picked) this.last = picked;
    return picked?.target;
  }
}

const describePriority = (priority: Priority) => (priority === 'serving' ? '' : `, all of them ${priority}`);
