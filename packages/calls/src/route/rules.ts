/** What traffic rules mean. Callers and the servers' adapters both use this, so that they divide the calls alike. */
import { pickByWeight } from '@muster/base';
import {
  compileConditions,
  computeSlowStart,
  describeTarget,
  type InstanceFilter,
  isCatchAll,
  isServing,
  preferLocal,
  type RequestHead,
  type RouteRule,
} from '@muster/contract';
import type { Instance } from '../source/source.ts';
import { instanceMatcher } from './instance-filter.ts';
import { ORDINARY, type Subset } from './route.ts';

/** `key` says what it selects, and so stays the same while shares change. */
export type CompiledTarget = Subset & { readonly key: string; readonly weight: number };

export type CompiledRoute = {
  readonly rule: RouteRule;
  matches(request: RequestHead): boolean;
  /** Those with a weight above 0. Each falls back to `all`. */
  readonly targets: readonly CompiledTarget[];
  /** The instances of all targets. It falls back to all ordinary instances. */
  readonly all: Subset;
};

/** Compiles routes that `parseRules` has accepted. A target has remote instances only if it names their cluster. */
export function compileRoutes(rules: readonly RouteRule[]): CompiledRoute[] {
  return rules.map((rule, at) => {
    const name = `route ${rule.name ?? at + 1}`;
    const tests = rule.to.map(({ weight: _, ...filter }) =>
      Object.values(filter).some((value) => Object.keys(value).length > 0)
        ? instanceMatcher(filter)
        : undefined,
    );
    const isLeftOver = (instance: Instance) => !tests.some((test) => test?.(instance));
    const includes = (instance: Instance) => targets.some((target) => target.includes(instance));
    // A few slow requests look like a stall, and must neither bring back a version that was rolled back, nor flood a canary.
    const all: Subset = { name, includes, fallback: ORDINARY, tolerates: 'stalls' };
    const half = rule.to.reduce((sum, { weight = 1 }) => sum + weight, 0) / 2;
    const targets: CompiledTarget[] = rule.to
      .map((target, at) => ({
        key: describeTarget(target),
        name: `${name}, to ${describeTarget(target)}`,
        weight: target.weight ?? 1,
        includes: (instance: Instance) =>
          ORDINARY.includes(instance) &&
          (instance.cluster === undefined || target.cluster !== undefined) &&
          (tests[at] ?? isLeftOver)(instance),
        fallback: all,
        ...((target.weight ?? 1) > half && { tolerates: 'stalls' as const }),
      }))
      .filter(({ weight }) => weight > 0);
    return { rule, matches: compileConditions(rule) ?? (() => true), targets, all };
  });
}

/** Returns the route of a client that sees no requests, such as one that uses DNS. */
export const findCatchAll = (routes: readonly CompiledRoute[] = []): CompiledRoute | undefined =>
  routes.find(({ rule }) => isCatchAll(rule));

/**
 * Returns each serving instance's share of a route's calls, which add up to 1. Within a target, `weigh` divides them. It returns
 * `undefined` if no target has such an instance, so that the instances of the best priority get their usual share. Pass the remote
 * instances too, because a target may name their cluster.
 */
export function computeShares<T extends Instance>(
  route: CompiledRoute | undefined,
  instances: readonly T[],
  weigh = (instance: T) => instance.weight,
): Map<T, number> | undefined {
  const serving = instances.filter(isServing);
  const sides = (route?.targets ?? [])
    .map(({ weight, includes }) => ({ weight, members: serving.filter(includes) }))
    .filter(({ members }) => members.length > 0);
  if (sides.length === 0) return undefined;
  const total = sides.reduce((sum, { weight }) => sum + weight, 0);
  const shares = new Map<T, number>();
  for (const { weight, members } of sides) {
    const sum = members.reduce((sum, one) => sum + weigh(one), 0);
    for (const one of members)
      shares.set(one, (shares.get(one) ?? 0) + (weight / total) * (weigh(one) / sum));
  }
  return shares;
}

/**
 * Picks by weight and by the catch-all route among the instances that have passed `filter` and get calls. A filter by status takes
 * the place of `up`. `draw` is a random number from 0 to 1.
 */
export function pickServing<T extends Instance>(
  instances: readonly T[],
  filter: InstanceFilter,
  rules: readonly RouteRule[],
  draw: number,
): T | undefined {
  const wallMs = Date.now();
  const weigh = (one: T) => one.weight * computeSlowStart(one, wallMs).part;
  const serving = instances.filter((one) => isServing(filter.status ? { ...one, status: 'up' } : one));
  const shares = computeShares(findCatchAll(compileRoutes(rules)), serving, weigh);
  const weighted = [...(shares?.keys() ?? preferLocal(serving))].map((one) => ({
    one,
    weight: shares?.get(one) ?? weigh(one),
  }));
  return pickByWeight(weighted, draw)?.one;
}
