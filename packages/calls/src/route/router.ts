import { type Chance, setRecent } from '@muster/base';
import type { Routing } from '@muster/contract';
import {
  type CompiledRoute,
  type CompiledTarget,
  compileRoutes,
  findCatchAll,
  isServing as isInstanceServing,
  type KnownInstance,
  listServing,
  ORDINARY,
  type Subset,
  weighAmong,
} from '@muster/services';
import { hashText } from './hash.ts';
import { readLane } from './lane-headers.ts';
import type { Route, RoutedRequest } from './route.ts';
import { compileAffinity } from './session.ts';
import { compileVisits } from './visit.ts';

const SUBSETS_KEPT = 16;

/** Routes the requests of one service by the lane that each request names, and then by the service's rules. */
export class Router {
  readonly readSession: ReturnType<typeof compileAffinity> | undefined;
  /** Only a service whose catch-all route names versions has visits. */
  readonly readVisit: ReturnType<typeof compileVisits> | undefined;
  readonly #prng: Chance;
  readonly #routes: readonly CompiledRoute[];
  readonly #lanes = new Map<string, Subset>();
  readonly #otherVersions = new Map<string, Subset>();

  constructor({ service, routes, canary, affinity, lanes }: Routing, prng: Chance) {
    // A newer server may name a kind of affinity that this client does not know.
    this.readSession = affinity?.cookie || affinity?.header ? compileAffinity(affinity) : undefined;
    this.#prng = prng;
    this.#routes = compileRoutes({ routes, canary });

    const catchAll = findCatchAll(this.#routes);
    const namesVersions = catchAll?.rule.to.some(({ version }) => version);
    this.readVisit = catchAll && namesVersions ? compileVisits(service, catchAll, prng) : undefined;

    const fallback = catchAll?.all ?? ORDINARY;
    for (const { lane = '' } of lanes)
      this.#lanes.set(lane, {
        name: `lane ${lane}`,
        includes: (instance) => instance.lane === lane,
        fallback,
        // An ordinary instance's answer would hide from a developer that the instance in the lane fails.
        tolerates: 'anything',
      });
  }

  readonly route: Route = (request, isServing) => {
    const lane = this.#lanes.size > 0 && this.#lanes.get(readLane((name) => request.getHeader(name)) ?? '');
    if (lane && isServing(lane)) return lane;

    const route = this.#routes.find(({ matches }) => matches(request));
    if (!route) return undefined;
    const draw = (to?: readonly CompiledTarget[]) => this.#chooseTarget(to, isServing, request);
    const target = draw(route.targets) ?? draw(route.fallback?.targets);
    return draw(target?.targets) ?? target;
  };

  /** Returns the ordinary instances that have none of these instances' versions, whatever their shares. */
  selectOtherVersions(instances: readonly KnownInstance[]): Subset {
    const versions = new Set(instances.map(({ version }) => version));
    const name = `versions other than ${[...versions].sort().join(', ')}`;
    const subset = this.#otherVersions.get(name) ?? {
      name,
      includes: (instance: KnownInstance) => ORDINARY.includes(instance) && !versions.has(instance.version),
    };
    setRecent(this.#otherVersions, name, subset, SUBSETS_KEPT);
    return subset;
  }

  /** Whether a session may stay at `issuer` if its request was routed to `subset`. Lanes, conditions and the weight 0 bind it, but shares do not. */
  allows(issuer: KnownInstance, subset = ORDINARY): boolean {
    if (subset.includes(issuer)) return true;
    const isChosen = (target: Subset) => fallsBackTo(subset, target);
    const route = this.#routes.find(({ targets }) => targets.some(isChosen));
    if (!route || !ORDINARY.includes(issuer)) return false;

    const owners = this.#routes.filter(({ all }) => all.includes(issuer));
    if (owners.length > 0) return owners.includes(route);
    return route === findCatchAll(this.#routes) && !route.listed.some(({ includes }) => includes(issuer));
  }

  /** Adds the lanes and the routes to a balancer's explanation of each instance. */
  explain<T extends { readonly instance: KnownInstance; readonly called: boolean; readonly why: string }>(
    instances: readonly T[],
    isServing: (subset: Subset) => boolean,
  ): T[] {
    return instances.map((explanation) => {
      const ways = isInstanceServing(explanation.instance) && this.#listWays(explanation.instance, isServing);
      if (!ways) return explanation;
      const isRemote = explanation.instance.cluster !== undefined;
      if (ways.length === 0 && isRemote) return explanation;
      if (ways.length === 0)
        return { ...explanation, called: false, why: 'no route leads to it while others serve' };
      const isTarget = isRemote && this.#routes.some(({ all }) => all.includes(explanation.instance));
      return {
        ...explanation,
        called: explanation.called || isTarget,
        why: `${explanation.why}; in ${ways.join('; in ')}`,
      };
    });
  }

  /** Names the lane or the routes that lead to an instance. Returns `undefined` if only requests that match no route may reach the instance. */
  #listWays(instance: KnownInstance, isServing: (subset: Subset) => boolean): string[] | undefined {
    if (instance.lane !== undefined) return [`lane ${instance.lane}`];
    const last = findCatchAll(this.#routes);
    const hasInstance = (subset: Subset) => subset.includes(instance);
    const listParts = (target: CompiledTarget) => {
      const parts = listServing(target.targets ?? [], isServing);
      return parts.length > 0 ? parts : [target];
    };
    const ways = this.#routes.slice(0, last && this.#routes.indexOf(last) + 1).flatMap((route) => {
      const serving = listServing(route.targets, isServing);
      if (serving.length === 0 && !route.fallback)
        return `${route.all.name}, whose targets have no serving instance`;
      const weigh = (target: CompiledTarget) => weighAmong(target, serving, route.targets);
      const total = serving.reduce((sum, target) => sum + weigh(target), 0);
      return serving
        .filter((to) => listParts(to).some(hasInstance))
        .map((to) => `${to.name}, with ${Number(((100 * weigh(to)) / total).toFixed(2))} %`);
    });
    return last || ways.length > 0 ? ways : undefined;
  }

  #chooseTarget(
    targets: readonly CompiledTarget[] | undefined,
    isServing: (subset: Subset) => boolean,
    { affinity, visit }: RoutedRequest,
  ): CompiledTarget | undefined {
    if (!targets) return undefined;

    const serving = listServing(targets, isServing);
    const pinned = visit && serving.find(({ key }) => key === visit.pin);
    return pinned ?? this.#draw(serving, targets, affinity ?? visit?.id.toString());
  }

  /**
   * Draws a target by weight: each target gets an exponentially distributed time with its weight as the rate, and the shortest time
   * wins. With an affinity key, a hash replaces the random number (weighted rendezvous hashing). A key then moves only to a target
   * whose share has grown, whatever the order of the targets.
   */
  #draw(
    serving: readonly CompiledTarget[],
    all: readonly CompiledTarget[],
    affinity?: string,
  ): CompiledTarget | undefined {
    if (serving.length < 2) return serving[0];
    let first = serving[0];
    let soonest = Number.POSITIVE_INFINITY;
    for (const target of serving) {
      const draw =
        affinity === undefined ? this.#prng.float() : (hashText(`${target.key} ${affinity}`) >>> 0) / 2 ** 32;
      const time = -Math.log1p(-draw) / weighAmong(target, serving, all);
      if (time < soonest) {
        first = target;
        soonest = time;
      }
    }
    return first;
  }
}

/** Whether `target` is `subset`, or one of the subsets to which that falls back in turn. */
function fallsBackTo(subset: Subset | undefined, target: Subset): boolean {
  return subset !== undefined && (subset === target || fallsBackTo(subset.fallback, target));
}
