/** Reads a service's traffic rules and its rollout, and works out what they mean for its versions. */

import type { Instance, Rollout, Rules } from '@muster/contract';
import { getRollout, getRules } from '@muster/sdk/admin';
import {
  compileRoutes,
  computeShares,
  findCatchAll,
  isServing,
  preferLocal,
  type ServiceId,
  type Shares,
} from '@muster/services';
import { getErrorStatus } from '../../api/errors.ts';
import { type Resource, usePolled } from '../../api/resource.ts';
import { json } from '../../api/session.ts';

export type Routing = Rules & { readonly rollout?: Rollout | undefined };

export function useRouting(ns: string, service: string): Resource<Routing> {
  const name = { ns, service };
  const load = async (signal: AbortSignal) => addRollout(name, await json(getRules(name), signal), signal);
  return usePolled(load, [ns, service]);
}

/** Reads the latest rollout of the service that has these rules. */
export async function addRollout(name: ServiceId, rules: Rules, signal?: AbortSignal): Promise<Routing> {
  // A rollout always leaves a route behind.
  if (rules.routes.length === 0) return rules;
  const rollout = await json(getRollout(name), signal).catch((error) =>
    getErrorStatus(error) === 404 ? undefined : Promise.reject(error),
  );
  return { ...rules, rollout };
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
