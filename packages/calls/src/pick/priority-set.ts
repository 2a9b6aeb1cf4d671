/** Decides which instances may be called now, and in which order to fall back. */
import { isServing, parseUrl } from '@muster/contract';
import type { Instance } from '../source/source.ts';
import { type Locality, splitByZone } from './locality.ts';
import type { Target } from './outlier-detection.ts';
import { WeightedSet } from './weighted-set.ts';

/** The priority levels, best first. A level is used only if the earlier ones have no instance left for the request. */
export const PRIORITIES = ['serving', 'suspect', 'critical', 'draining', 'failing'] as const;
export type Priority = (typeof PRIORITIES)[number];

export type PrioritySet = Locality & {
  readonly groups: ReadonlyMap<Priority, WeightedSet>;
  /** The highest priority level that has instances. */
  readonly first: { readonly priority: Priority; readonly candidates: WeightedSet } | undefined;
  /** The set expires at this time, when the next ejection ends. */
  readonly untilMs: number;
};

/** Returns why an instance cannot be called even as a last resort, or `undefined` if it can. */
export function explainExclusion({ status, weight, url }: Instance): string | undefined {
  if (status !== 'up' && status !== 'draining') return `its status is ${status}`;
  if (weight <= 0) return 'its weight is 0';
  if (url === undefined) return 'it has no url';
  // A direct write to the store bypasses the registry's validation.
  return parseUrl(url) ? undefined : `${url} is not a valid url`;
}

export function buildPrioritySet(
  targets: readonly Target[],
  zone: string | undefined,
  nowMs: number,
): PrioritySet {
  const callable = targets.filter(({ instance }) => explainExclusion(instance) === undefined);
  const failing = selectEjected(callable, nowMs);
  const members = new Map<Priority, Target[]>();
  for (const target of callable) {
    const priority = failing.has(target) ? 'failing' : getPriority(target.instance);
    const others = members.get(priority);
    if (others) others.push(target);
    else members.set(priority, [target]);
  }
  const serving = members.get('serving') ?? [];
  // If more fail than can be ejected, the weights of the zones no longer tell where requests succeed.
  const heedsZone = !serving.some((target) => target.isEjected(nowMs));
  const groups = new Map([...members].map(([priority, them]) => [priority, new WeightedSet(them)]));
  const priority = PRIORITIES.find((one) => groups.has(one));
  return {
    groups,
    first: priority && { priority, candidates: groups.get(priority) as WeightedSet },
    ...splitByZone(serving, callable, heedsZone ? zone : undefined),
    untilMs: Math.min(...callable.filter((t) => t.isEjected(nowMs)).map((t) => t.ejectedUntilMs)),
  };
}

function getPriority(instance: Instance): Priority {
  if (instance.status === 'draining') return 'draining';
  if (!isServing(instance)) return 'critical';
  return instance.suspect && !instance.trusted ? 'suspect' : 'serving';
}

/**
 * Returns the ejected instances, preferring those whose ejection ends last. At most half are ejected: when more fail,
 * the cause is probably this client or a shared dependency.
 */
function selectEjected(callable: readonly Target[], nowMs: number): ReadonlySet<Target> {
  const up = callable.filter(({ instance }) => instance.status === 'up');
  const failing = up.filter((target) => target.isEjected(nowMs));
  failing.sort((a, b) => b.ejectedUntilMs - a.ejectedUntilMs);
  return new Set(failing.slice(0, Math.floor(up.length / 2)));
}
