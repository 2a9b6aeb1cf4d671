/** Compiles traffic rules into subsets and shares. Callers and the servers' adapters both use this file, so that they divide the calls alike. */
import { pickByWeight } from '@muster/base';
import type { InstanceFilter, RouteRule, RouteTarget } from '@muster/contract';
import type { KnownInstance } from '../instance/instance.ts';
import { instanceMatcher } from '../instance/instance-filter.ts';
import { INSTANCE_FILTERS } from '../instance/instance-schema.ts';
import { computeSlowStart, isServing, preferLocal } from '../instance/serving.ts';
import {
  compileConditions,
  describeTarget,
  findVersionTarget,
  isCatchAll,
  isRemoteTarget,
  type RequestHead,
  sumWeights,
} from './rules.ts';
import type { Shares } from './shares.ts';
import { ORDINARY, type Subset } from './subset.ts';

/** A target's `key` describes the target's filters, so the key stays the same while shares change. */
export type CompiledTarget = Subset & {
  readonly key: string;
  readonly weight: number;
  /**
   * The target of the rules' `canary` inherits no share while another target serves. A catch-all route that names versions also has a
   * `standby`, with the instances that the route does not mention. It takes the share of the `usual` targets while none of those serves.
   */
  readonly role: 'usual' | 'canary' | 'standby';
  /** The targets of the route's `fallback`, narrowed to this target. They divide its calls among the versions, if any is serving. */
  targets?: readonly CompiledTarget[] | undefined;
};

export type CompiledRoute = {
  readonly rule: RouteRule;
  matches(request: RequestHead): boolean;
  /** The targets with a weight above 0, and the standby. */
  readonly targets: readonly CompiledTarget[];
  /** The targets including those with the weight 0, such as a version that was rolled back. */
  readonly listed: readonly Subset[];
  /** The instances of all targets. This subset falls back to those of `fallback`, and then to all ordinary instances. */
  readonly all: Subset;
  /** Where the calls of a target go while its instances are down. It leads to `all`, but to the canary only as a last resort. */
  readonly overflow: Subset;
  /** The catch-all route, if it names versions. It takes this route's calls while no target is serving. */
  readonly fallback?: CompiledRoute | undefined;
};

/** Compiles routes that `parseRules` has accepted. A target has remote instances only if the target names their cluster. */
export function compileRoutes(rules: Shares): CompiledRoute[] {
  const { routes } = rules;
  const last = routes.findIndex(isCatchAll);
  const catchAll = routes[last];
  if (!catchAll || !namesVersions(catchAll)) return routes.map((rule, at) => compileRoute(rule, at));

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

  const share = (target.weight ?? 1) / sumWeights(to);
  return share < 1 ? { version, target, isMinority: share < 0.5 } : undefined;
}

/** Returns a fallback with the instances of `subset` that are not the canary's, which leads on to `next`. */
function spareCanary(subset: Pick<Subset, 'name' | 'includes'>, canary: Canary, next: Subset): Subset {
  return {
    name: subset.name,
    includes: (instance) => instance.version !== canary.version && subset.includes(instance),
    fallback: next,
    ...(canary.isMinority && { tolerates: 'stalls' as const }),
  };
}

/**
 * Returns `undefined` for a target without a filter, which takes the instances that no other target has.
 * A client may be older than its server, and a filter that it cannot test selects nothing.
 */
function compileFilter({
  weight: _,
  ...filter
}: RouteTarget): ((instance: KnownInstance) => boolean) | undefined {
  if (Object.keys(filter).some((name) => !Object.hasOwn(INSTANCE_FILTERS, name))) return () => false;
  return Object.values(filter).some((value) => Object.keys(value).length > 0)
    ? instanceMatcher(filter)
    : undefined;
}

const namesVersions = ({ to }: RouteRule) => to.some(({ version }) => version);
const isUsual = ({ role }: CompiledTarget) => role === 'usual';
const hasExactVersion = ({ version = '' }: RouteTarget) => version !== '' && !version.startsWith('^');

function compileRoute(
  rule: RouteRule,
  index: number,
  canary?: Canary,
  fallback?: CompiledRoute,
): CompiledRoute {
  const name = `route ${rule.name ?? index + 1}`;
  const hasStandby = !fallback && isCatchAll(rule) && namesVersions(rule);
  const unlisted: Subset = {
    name,
    includes: (instance) =>
      isEligible(instance, {}, []) && !listed.some(({ includes }) => includes(instance)),
    fallback: ORDINARY,
    tolerates: 'stalls',
  };
  const all: Subset = {
    name,
    includes: (instance) => weighted.some((target) => target.includes(instance)),
    fallback: fallback?.overflow ?? (hasStandby ? unlisted : ORDINARY),
    // A few slow requests look like a stall. A stall must neither bring back a version that was rolled back, nor flood a canary.
    tolerates: 'stalls',
  };
  const beforeCanary = canary && hasStandby ? spareCanary(unlisted, canary, all) : all;
  const overflow = canary ? spareCanary(all, canary, beforeCanary) : all;

  const listed = compileTargets(rule, overflow, canary, fallback?.rule);
  const weighted = listed.filter(({ weight }) => weight > 0);
  for (const target of weighted) {
    if (!target.isPinned) target.targets = fallback && narrowShares(fallback.targets, target, canary);
  }
  const targets = hasStandby ? [...weighted, toStandby(unlisted, weighted, overflow)] : weighted;

  const matches = compileConditions(rule) ?? (() => true);
  return { rule, matches, targets, listed, all, overflow, fallback };
}

function toStandby(unlisted: Subset, targets: readonly CompiledTarget[], fallback: Subset): CompiledTarget {
  const key = 'the other versions';
  const weight = sumWeights(targets.filter(isUsual));
  return { ...unlisted, key, name: `${unlisted.name}, to ${key}`, weight, role: 'standby', fallback };
}

/** Compiles every target of a route. `catchAll` is given for the other routes, if it names versions. */
function compileTargets(
  rule: RouteRule,
  fallback: Subset,
  canary?: Canary,
  catchAll?: RouteRule,
): CompiledTarget[] {
  const filters = rule.to.map(compileFilter);
  const isLeftOver = (instance: KnownInstance) => !filters.some((filter) => filter?.(instance));
  const totalWeight = sumWeights(rule.to);
  const canPin = !isCatchAll(rule) && rule.to.length === 1;

  return rule.to.map((target, index) => {
    const key = describeTarget(target);
    const weight = target.weight ?? 1;
    const hasMostCalls = weight > totalWeight / 2;
    const passesFilter = filters[index] ?? isLeftOver;
    const reserved = catchAll ? listRolledBack(catchAll) : listReserved(rule, target, canary);
    return {
      key,
      name: `${fallback.name}, to ${key}`,
      weight,
      role: target === canary?.target ? 'canary' : 'usual',
      includes: (instance) => isEligible(instance, target, reserved) && passesFilter(instance),
      fallback,
      isPinned: canPin && hasExactVersion(target),
      ...(hasMostCalls && { tolerates: 'stalls' as const }),
    };
  });
}

/** A remote instance needs a target that names a cluster, and one of a `reserved` version needs a target that names its version. */
function isEligible(instance: KnownInstance, target: RouteTarget, reserved: readonly string[]): boolean {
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
  const fallback = canary ? spareCanary(target, canary, target) : target;
  return shares.map((share) => ({
    ...share,
    name: target.name,
    includes: (instance) => target.includes(instance) && share.includes(instance),
    fallback,
  }));
}

/** Returns the targets of a route that get calls now. */
export function listServing(
  targets: readonly CompiledTarget[],
  serves: (target: CompiledTarget) => boolean,
): CompiledTarget[] {
  const serving = targets.filter((target) => target.role !== 'standby' && serves(target));
  if (serving.some(isUsual)) return serving;
  return targets.filter((target) => !isUsual(target) && serves(target));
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
  if (target.role !== 'canary' || serving.length === 1) return target.weight;

  const servingOthers = sumWeights(serving) - target.weight;
  const allOthers = sumWeights(all.filter(isUsual));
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
export function computeShares<T extends KnownInstance>(
  route: Pick<CompiledRoute, 'targets' | 'fallback'> | undefined,
  instances: readonly T[],
  weigh = (instance: T) => instance.weight,
): Map<T, number> | undefined {
  const serving = instances.filter(isServing);
  const all = route?.targets ?? [];
  const served = listServing(all, ({ includes }) => serving.some(includes));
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
 * statuses, an instance need not be `up`. `draw` is a random number from 0 to 1, and `wallMs` the time since 1970.
 */
export function pickServing<T extends KnownInstance>(
  instances: readonly T[],
  filter: InstanceFilter,
  rules: Shares,
  draw: number,
  wallMs: number,
): T | undefined {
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
