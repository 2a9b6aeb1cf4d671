/** Compiles traffic rules into subsets and shares. Callers and the servers' adapters both use this file, so that they divide the calls alike. */
import { pickByWeight } from '@muster/base';
import {
  compileConditions,
  computeSlowStart,
  describeTarget,
  INSTANCE_FILTERS,
  type InstanceFilter,
  isCatchAll,
  isServing,
  preferLocal,
  type RequestHead,
  type RouteRule,
  type RouteTarget,
} from '@muster/contract';
import type { Instance } from '../source/source.ts';
import { instanceMatcher } from './instance-filter.ts';
import { ORDINARY, type Subset } from './route.ts';

/** A target's `key` describes the target's filters, so the key stays the same while shares change. */
export type CompiledTarget = Subset & {
  readonly key: string;
  readonly weight: number;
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
export function compileRoutes(rules: readonly RouteRule[]): CompiledRoute[] {
  const last = rules.findIndex(isCatchAll);
  const fallback = rules[last]?.to.some((to) => to.version) ? compileRoute(rules[last], last) : undefined;
  return rules.map((rule, at) => (at === last && fallback) || compileRoute(rule, at, fallback));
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

function compileRoute(rule: RouteRule, index: number, fallback?: CompiledRoute): CompiledRoute {
  const name = `route ${rule.name ?? index + 1}`;
  const all: Subset = {
    name,
    includes: (instance) => targets.some((target) => target.includes(instance)),
    fallback: fallback?.all ?? ORDINARY,
    // A few slow requests look like a stall. A stall must neither bring back a version that was rolled back, nor flood a canary.
    tolerates: 'stalls',
  };

  const listed = compileTargets(rule, all, listRolledBack(fallback));
  const targets = listed.filter(({ weight }) => weight > 0);
  for (const target of targets) {
    if (!target.isPinned) target.targets = fallback?.targets.map((share) => narrowShare(share, target));
  }

  const matches = compileConditions(rule) ?? (() => true);
  return { rule, matches, targets, listed, all, fallback };
}

/** Compiles every target of a route. Only a target that names a version of `rolledBack` has that version's instances. */
function compileTargets(rule: RouteRule, all: Subset, rolledBack: readonly string[]): CompiledTarget[] {
  const filters = rule.to.map(compileFilter);
  const isLeftOver = (instance: Instance) => !filters.some((filter) => filter?.(instance));
  const totalWeight = rule.to.reduce((sum, { weight = 1 }) => sum + weight, 0);
  const canPin = !isCatchAll(rule) && rule.to.length === 1;

  return rule.to.map((target, index) => {
    const key = describeTarget(target);
    const weight = target.weight ?? 1;
    const hasMostCalls = weight > totalWeight / 2;
    const passesFilter = filters[index] ?? isLeftOver;
    return {
      key,
      name: `${all.name}, to ${key}`,
      weight,
      includes: (instance) => isEligible(instance, target, rolledBack) && passesFilter(instance),
      fallback: all,
      isPinned: canPin && hasExactVersion(target),
      ...(hasMostCalls && { tolerates: 'stalls' as const }),
    };
  });
}

/** A remote instance needs a target that names a cluster, and one that was rolled back needs a target that names its version. */
function isEligible(instance: Instance, target: RouteTarget, rolledBack: readonly string[]): boolean {
  if (!ORDINARY.includes(instance)) return false;
  if (instance.cluster !== undefined && target.cluster === undefined) return false;
  return instance.version === target.version || !rolledBack.includes(instance.version ?? '');
}

/** Returns the versions to which the catch-all route gives the weight 0. */
function listRolledBack(catchAll: CompiledRoute | undefined): string[] {
  const withoutCalls = catchAll?.rule.to.filter(({ weight }) => weight === 0) ?? [];
  return withoutCalls.flatMap(({ version }) => version || []);
}

/** Returns the part of `target` that also belongs to `share`, which is a target of the catch-all route. */
function narrowShare(share: CompiledTarget, target: CompiledTarget): CompiledTarget {
  return {
    ...share,
    name: target.name,
    includes: (instance) => target.includes(instance) && share.includes(instance),
    fallback: target,
  };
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
  const sides = (route?.targets ?? [])
    .map(({ weight, includes, targets = [] }) => ({ weight, targets, members: serving.filter(includes) }))
    .filter(({ members }) => members.length > 0);
  if (sides.length === 0) return route?.fallback && computeShares(route.fallback, serving, weigh);

  const total = sides.reduce((sum, { weight }) => sum + weight, 0);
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
  rules: readonly RouteRule[],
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
