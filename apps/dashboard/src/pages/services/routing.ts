/** Reads a service's traffic rules and its rollout, and works out what they mean for its versions. */

import type { Instance, Rollout, Rules } from '@muster/contract';
import { getRollout, getRules } from '@muster/sdk/admin';
import {
  compileRoutes,
  computeShares,
  findCatchAll,
  isServing,
  preferLocal,
  type Shares,
} from '@muster/services';
import { getErrorStatus } from '../../api/errors.ts';
import { type Resource, usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';

export type Routing = Rules & { readonly rollout?: Rollout | undefined };

export function useRouting(ns: string, service: string): Resource<Routing> {
  const load = async (signal: AbortSignal): Promise<Routing> => {
    const rules = await json(getRules({ ns, service }), signal);
    // A rollout always leaves a route behind.
    if (rules.routes.length === 0) return rules;
    const rollout = await json(getRollout({ ns, service }), signal).catch((error) =>
      getErrorStatus(error) === 404 ? undefined : Promise.reject(error),
    );
    return { ...rules, rollout };
  };
  return usePolled(load, [ns, service]);
}

/** Returns the instances that get the calls which no route with a condition takes, each with its relative weight. */
export const weighInstances = (rules: Shares, instances: readonly Instance[]) =>
  computeShares(findCatchAll(compileRoutes(rules)), instances) ??
  new Map(preferLocal(instances.filter(isServing)).map((instance) => [instance, instance.weight]));

/** Returns each version's share, from 0 to 1, of the calls that no route with a condition takes. */
export function computeVersionShares(rules: Shares, instances: readonly Instance[]) {
  const weights = weighInstances(rules, instances);
  const total = [...weights.values()].reduce((sum, weight) => sum + weight, 0);
  const shares = new Map<string, number>();
  for (const [{ version = '' }, weight] of weights)
    shares.set(version, (shares.get(version) ?? 0) + weight / total);
  return shares;
}
