/** Works out what a service's traffic rules mean for its instances and versions. */
import type { Instance } from '@muster/contract';
import {
  compileRoutes,
  computeShares,
  findCatchAll,
  findVersionTarget,
  isServing,
  preferLocal,
  type Shares,
  splitCatchAll,
} from '@muster/services';

/** A rollback leaves its version in the rules with the weight 0, and so does a share of 0 %. */
export const isRolledBack = ({ routes }: Shares, version: string): boolean =>
  findVersionTarget(splitCatchAll(routes).local, version)?.weight === 0;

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
