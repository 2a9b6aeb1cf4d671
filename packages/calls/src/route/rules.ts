/** Compiles traffic rules into subsets and shares. Callers and the servers' adapters both use this file, so that they divide the calls alike. */
import { pickByWeight } from '@muster/base';
import {
  compileConditions,
  computeSlowStart,
  describeTarget,
  findVersionTarget,
  INSTANCE_FILTERS,
  type InstanceFilter,
  isCatchAll,
  isRemoteTarget,
  isServing,
  preferLocal,
  type RequestHead,
  type RouteRule,
  type RouteTarget,
  type Shares,
  sumWeights,
} from '@muster/contract';
import type { Instance } from '../source/source.ts';
import { instanceMatcher } from './instance-filter.ts';
import { ORDINARY, type Subset } from './route.ts';

/** A target's `key` describes the target's filters, so the key stays the same while shares change. */
export type CompiledTarget = Subset & {
  readonly key: string;
  readonly weight: number;
  /** Whether this is the catch-all route's target of the rules' `canary`, which inherits no share while another target serves. */
  readonly isCanary: boolean;
  /** The targets of the route's `fallback`, narrowed to this target. They divide its calls among the versions, if any is serving. */
  targets?: readonly CompiledTarget[] | undefined;
};

export type CompiledRoute = {
  readonly rule: RouteRule;
  matches(request: RequestHead): boolean;
  /** The targets with a weight above 0. Each target falls back to `all`. */
  readonly targets: readonly CompiledTarget[];
  /** The targets including those with the weight 0, such as a version that was rolled back. */
  readonly listed: readonly Subset[];
  /** The instances of all targets. This subset falls back to those of `fallback`, and then to all ordinary instances. */
  readonly all: Subset;
  /** The catch-all route, if it names versions. It takes this route's calls while no target is serving. */
  readonly fallback?: CompiledRoute | undefined;
};

/** Compiles routes that `parseRules` has accepted. A target has remote instances only if the target names their cluster. */
export function compileRoutes(rules: Shares): CompiledRoute[] {
  const { routes } = rules;
  const last = routes.findIndex(isCatchAll);
  const catchAll = routes[last];
  if (!catchAll?.to.some((to) => to.version)) return routes.map((rule, at) => compileRoute(rule, at));

  const canary = findCanary(catchAll, rules.canary);
  const fallback = compileRoute(catchAll, last, canary);
  return routes.map((rule, at) => (at === last ? fallback : compileRoute(rule, at, canary, fallback)));
}

/** The version whose share is a ceiling. */
type Canary = {
  readonly version: string;
  /** Its target in the catch-all route. */
  readonly target: RouteTarget;
  /** Whether the other targets have more than half of the weight. */
  readonly isMinority: boolean;
};

function findCanary({ to }: RouteRule, version: string | undefined): Canary | undefined {
  const target = version === undefined ? undefined : findVersionTarget(to, version);
  if (version === undefined || !target) return undefined;
  return { version, target, isMinority: (target.weight ?? 1) < sumWeights(to) / 2 };
}

/** Returns a fallback that leads to `subset`, but first to those of its instances that are not the canary's. */
function spareCanary(subset: Subset, canary: Canary | undefined): Subset {
  if (!canary) return subset;
  return {
    name: subset.name,
    includes: (instance) => instance.version !== canary.version && subset.includes(instance),
    fallback: subset,
    ...(canary.isMinority && { tolerates: 'stalls' as const }),
  };
}

/**
 * Returns `undefined` for a target without a filter, which takes the instances that no other target has.
 * A client may be older than its server, and a filter that it cannot test selects nothing.
 */
function compileFilter({ weight: _, ...filter }: RouteTarget): ((instance: Instance) => boolean) | undefined {
  if (Object.keys(filter).some((name) => !Object.hasOwn(INSTANCE_FILTERS, name))) return () => false;
  return Object.values(filter).some((value) => Object.keys(value).length > 0)
    ? instanceMatcher(filter)
    : undefined;
}

const hasExactVersion = ({ version = '' }: RouteTarget) => version !== '' && !version.startsWith('^');

function compileRoute(
  rule: RouteRule,
  index: number,
  canary?: Canary,
  fallback?: CompiledRoute,
): CompiledRoute {
  const name = `route ${rule.name ?? index + 1}`;
  const all: Subset = {
    name,
    includes: (instance) => targets.some((target) => target.includes(instance)),
    fallback: fallback ? spareCanary(fallback.all, canary) : ORDINARY,
    // A few slow requests look like a stall. A stall must neither bring back a version that was rolled back, nor flood a canary.
    tolerates: 'stalls',
  };

  const listed = compileTargets(rule, all, canary, fallback?.rule);
  const targets = listed.filter(({ weight }) => weight > 0);
  for (const target of targets) {
    if (!target.isPinned) target.targets = fallback && narrowShares(fallback.targets, target, canary);
  }

  const matches = compileConditions(rule) ?? (() => true);
  return { rule, matches, targets, listed, all, fallback };
}

/** Compiles every target of a route. `catchAll` is given for the other routes, if it names versions. */
function compileTargets(
  rule: RouteRule,
  all: Subset,
  canary?: Canary,
  catchAll?: RouteRule,
): CompiledTarget[] {
  const filters = rule.to.map(compileFilter);
  const isLeftOver = (instance: Instance) => !filters.some((filter) => filter?.(instance));
  const totalWeight = sumWeights(rule.to);
  const canPin = !isCatchAll(rule) && rule.to.length === 1;
  const fallback = spareCanary(all, canary);

  return rule.to.map((target, index) => {
    const key = describeTarget(target);
    const weight = target.weight ?? 1;
    const hasMostCalls = weight > totalWeight / 2;
    const passesFilter = filters[index] ?? isLeftOver;
    const reserved = catchAll ? listRolledBack(catchAll) : listReserved(rule, target, canary);
    return {
      key,
      name: `${all.name}, to ${key}`,
      weight,
      isCanary: target === canary?.target,
      includes: (instance) => isEligible(instance, target, reserved) && passesFilter(instance),
      fallback,
      isPinned: canPin && hasExactVersion(target),
      ...(hasMostCalls && { tolerates: 'stalls' as const }),
    };
  });
}

/** A remote instance needs a target that names a cluster, and one of a `reserved` version needs a target that names its version. */
function isEligible(instance: Instance, target: RouteTarget, reserved: readonly string[]): boolean {
  if (!ORDINARY.includes(instance)) return false;
  if (instance.cluster !== undefined && target.cluster === undefined) return false;
  return instance.version === target.version || !reserved.includes(instance.version ?? '');
}

/** Returns the versions to which the catch-all route gives the weight 0. */
function listRolledBack(catchAll: RouteRule): string[] {
  const withoutCalls = catchAll.to.filter(({ weight }) => weight === 0);
  return withoutCalls.flatMap(({ version }) => version || []);
}

/**
 * Returns the versions that a target of the catch-all route lacks unless it names them. A canary or a version that was rolled back
 * would otherwise get further calls from a target such as a zone. Other clusters have rollouts of their own.
 */
function listReserved(rule: RouteRule, target: RouteTarget, canary: Canary | undefined): string[] {
  if (!isCatchAll(rule) || isRemoteTarget(target)) return [];

  const versions = rule.to.flatMap(({ version }) => version ?? []);
  const isRolledBack = (version: string) => findVersionTarget(rule.to, version)?.weight === 0;
  return versions.filter((version) => version === canary?.version || isRolledBack(version));
}

/** Returns the parts of `target` that belong to each of the `shares`, which are the targets of the catch-all route. */
function narrowShares(
  shares: readonly CompiledTarget[],
  target: CompiledTarget,
  canary?: Canary,
): CompiledTarget[] {
  const fallback = spareCanary(target, canary);
  return shares.map((share) => ({
    ...share,
    name: target.name,
    includes: (instance) => target.includes(instance) && share.includes(instance),
    fallback,
  }));
}

/**
 * Returns the weight of a target among those of its route that are `serving`. The others inherit the share of a target that is not
 * serving. The canary's weight shrinks instead, so that its share stays the same.
 */
export function weighAmong(
  target: CompiledTarget,
  serving: readonly CompiledTarget[],
  all: readonly CompiledTarget[],
): number {
  if (!target.isCanary || serving.length === 1) return target.weight;

  const servingOthers = sumWeights(serving) - target.weight;
  const allOthers = sumWeights(all) - target.weight;
  return (target.weight * servingOthers) / allOthers;
}

/** Returns the first route that takes every request. Adapters that see no requests, such as DNS, follow only this route. */
export const findCatchAll = (routes: readonly CompiledRoute[] = []): CompiledRoute | undefined =>
  routes.find(({ rule }) => isCatchAll(rule));

/**
 * Returns each serving instance's share of a route's calls. The shares add up to 1, and `weigh` divides a target's share among the
 * target's instances. Returns `undefined` if no target has a serving instance, in which case the instances of the best priority get
 * their usual share. Pass the remote instances too, because a target may name their cluster.
 */
export function computeShares<T extends Instance>(
  route: Pick<CompiledRoute, 'targets' | 'fallback'> | undefined,
  instances: readonly T[],
  weigh = (instance: T) => instance.weight,
): Map<T, number> | undefined {
  const serving = instances.filter(isServing);
  const all = route?.targets ?? [];
  const served = all.filter(({ includes }) => serving.some(includes));
  if (served.length === 0) return route?.fallback && computeShares(route.fallback, serving, weigh);

  const sides = served.map((target) => ({
    weight: weighAmong(target, served, all),
    targets: target.targets ?? [],
    members: serving.filter(target.includes),
  }));
  const total = sumWeights(sides);
  const shares = new Map<T, number>();
  for (const { weight, targets, members } of sides) {
    const sum = members.reduce((sum, instance) => sum + weigh(instance), 0);
    const parts = computeShares({ targets }, members, weigh);
    for (const [instance, part] of parts ?? members.map((member) => [member, weigh(member) / sum] as const))
      shares.set(instance, (shares.get(instance) ?? 0) + (weight / total) * part);
  }
  return shares;
}

/**
 * Picks a serving instance by weight and by the catch-all route. `instances` must have passed `filter` already. If `filter` names
 * statuses, an instance need not be `up`. `draw` is a random number from 0 to 1.
 */
export function pickServing<T extends Instance>(
  instances: readonly T[],
  filter: InstanceFilter,
  rules: Shares,
  draw: number,
): T | undefined {
  const wallMs = Date.now();
  const weigh = (instance: T) => instance.weight * computeSlowStart(instance, wallMs).part;
  const serving = instances.filter((instance) =>
    isServing(filter.status ? { ...instance, status: 'up' } : instance),
  );

  const shares = computeShares(findCatchAll(compileRoutes(rules)), serving, weigh);
  const weighted = [...(shares?.keys() ?? preferLocal(serving))].map((instance) => ({
    instance,
    weight: shares?.get(instance) ?? weigh(instance),
  }));
  return pickByWeight(weighted, draw)?.instance;
}
