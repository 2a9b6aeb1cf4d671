/** Changes how the catch-all route divides the local calls among versions. Rollouts and the console both use this file. */
import type { Instance, RouteRule, RouteTarget, Rules } from '@muster/contract';
import { describeTarget, findVersionTarget, isCatchAll, isRemoteTarget, sumWeights } from './rules.ts';

/** The members of the rules that decide the shares. */
export type Shares = {
  readonly routes: readonly RouteRule[];
  readonly canary?: Rules['canary'];
};

const REST = describeTarget({});

/** Returns the targets of the route that takes every request. Among the local ones, `cluster: local` alone becomes the rest. */
export function splitCatchAll(routes: readonly RouteRule[]): Record<'local' | 'remote', RouteTarget[]> {
  const to = routes.find(isCatchAll)?.to ?? [];
  const remote = to.filter(isRemoteTarget);
  const local = to.filter((target) => !isRemoteTarget(target)).map(({ cluster: _, ...target }) => target);
  return { local: [...new Map(local.map((target) => [describeTarget(target), target])).values()], remote };
}

/** Makes the weights add up to `share`. */
const scaleWeights = (targets: readonly RouteTarget[], share: number): RouteTarget[] =>
  targets.map(({ weight = 1, ...filter }) => ({
    ...filter,
    weight: weight && Number(((share * weight) / sumWeights(targets)).toPrecision(6)),
  }));

/**
 * Gives a version `share` per cent of the local calls as the canary, and the other local targets the rest in their old proportions.
 * With the service's local `instances`, the targets that have none lose their part, so that the rules say what the versions get.
 */
export function setVersionShare(
  routes: readonly RouteRule[],
  version: string,
  share: number,
  instances?: readonly Pick<Instance, 'version'>[],
): Rules {
  const listed = splitCatchAll(routes).local.filter((target) => target.version !== version);
  // Without targets, the old instances get calls only while the new version has none. Those that were rolled back come last even then.
  const rolledBack = listed.filter((target) => target.version && target.weight === 0);
  if (share === 100) return { routes: replaceCatchAll(routes, [...rolledBack, { version }]) };

  const others = instances ? dropVacant(listed, version, instances) : listed;
  const hasCalls = others.some(({ weight }) => weight !== 0);
  const old = hasCalls ? others : [...others.filter((target) => target.version), {}];

  const to = [...scaleWeights(old, 100 - share), { version, weight: share }];
  return { routes: replaceCatchAll(routes, to), ...(share > 0 && { canary: version }) };
}

/** Leaves out the targets of versions that have no instance, and the rest if no version is left for it. The weight 0 must outlast a restart, and stays. */
function dropVacant(
  targets: readonly RouteTarget[],
  canary: string,
  instances: readonly Pick<Instance, 'version'>[],
): RouteTarget[] {
  const versions = new Set(instances.map(({ version = '' }) => version));
  const isLeftOver = (version: string) => version !== canary && !findVersionTarget(targets, version);

  return targets.filter((target) => {
    const { version, weight } = target;
    if (weight === 0) return true;
    if (describeTarget(target) === REST) return [...versions].some(isLeftOver);
    return version === undefined || version.startsWith('^') || versions.has(version);
  });
}

/** Lets all local instances get calls again, whatever their versions. Other clusters and the routes with conditions keep theirs. */
export function clearShares(routes: readonly RouteRule[]): Rules {
  const isLast = routes.findIndex(isCatchAll) === routes.length - 1;
  const isNeedless = isLast && splitCatchAll(routes).remote.length === 0;
  return { routes: isNeedless ? routes.slice(0, -1) : replaceCatchAll(routes, [{}]) };
}

/** Gives other local targets to the route that takes every request, or adds such a route. Other clusters keep their shares. */
export function replaceCatchAll(routes: readonly RouteRule[], local: RouteTarget[]): RouteRule[] {
  const at = routes.findIndex(isCatchAll);
  const { remote } = splitCatchAll(routes);
  const share = 100 * (sumWeights(remote) / sumWeights(routes[at]?.to ?? [{}]));
  const to =
    remote.length > 0 ? [...scaleWeights(local, 100 - share), ...scaleWeights(remote, share)] : local;
  return at < 0 ? [...routes, { to }] : routes.with(at, { ...routes[at], to });
}
