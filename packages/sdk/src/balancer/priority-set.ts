/** Decides which instances may be called now, and in which order to fall back. */
import { isServing, parseUrl } from '@muster/contract';
import type { Instance } from '../services/service-view.ts';
import type { Candidate } from './retained-view.ts';
import type { Target } from './target.ts';
import { Draw } from './weighted-set.ts';

/** The groups in order of preference. A group is used only if the earlier ones have no instance left for the request. */
export const GROUPS = ['serving', 'suspect', 'critical', 'draining', 'failing'] as const;
export type Group = (typeof GROUPS)[number];

export type Plan = {
  readonly groups: ReadonlyMap<Group, Draw>;
  /** The most preferred group that has instances. */
  readonly first: { readonly group: Group; readonly draw: Draw } | undefined;
  /** `near` holds the serving instances in the client's zone, and `far` holds the other serving instances. */
  readonly near: Draw | undefined;
  readonly far: Draw | undefined;
  /** The fraction of requests that stays in the client's zone. */
  readonly nearPart: number;
  /** The plan expires at this time, when the next ejection ends. */
  readonly untilMs: number;
};

/** Returns why an instance cannot be called even as a last resort, or `undefined` if it can. */
export function exclusion({ status, weight, url }: Instance): string | undefined {
  if (status !== 'up' && status !== 'draining') return `its status is ${status}`;
  if (weight <= 0) return 'its weight is 0';
  if (url === undefined) return 'it has no url';
  // A direct write to the store bypasses the registry's validation.
  return parseUrl(url) ? undefined : `${url} is not a valid url`;
}

export function planOf(targets: readonly Target[], zone: string | undefined, nowMs: number): Plan {
  const callable = targets.filter(({ instance }) => exclusion(instance) === undefined);
  const failing = leftOut(callable, nowMs);
  const members = new Map<Group, Target[]>();
  for (const target of callable) {
    const group = failing.has(target) ? 'failing' : groupOf(target.instance);
    const others = members.get(group);
    if (others) others.push(target);
    else members.set(group, [target]);
  }
  const serving = members.get('serving') ?? [];
  // If more fail than can be left out, the weights of the zones no longer tell where requests succeed.
  const heedsZone = !serving.some((target) => target.isFailing(nowMs));
  const groups = new Map([...members].map(([group, them]) => [group, new Draw(them)]));
  const group = GROUPS.find((one) => groups.has(one));
  return {
    groups,
    first: group && { group, draw: groups.get(group) as Draw },
    ...zonesOf(serving, callable, heedsZone ? zone : undefined),
    untilMs: Math.min(...callable.filter((t) => t.isFailing(nowMs)).map((t) => t.failingUntilMs)),
  };
}

function groupOf(instance: Candidate): Group {
  if (instance.status === 'draining') return 'draining';
  if (!isServing(instance)) return 'critical';
  return instance.suspect && !instance.trusted ? 'suspect' : 'serving';
}

/**
 * Returns the ejected instances, preferring those whose ejection ends last. At most half are ejected: when more fail,
 * the cause is probably this client or a shared dependency.
 */
function leftOut(callable: readonly Target[], nowMs: number): ReadonlySet<Target> {
  const up = callable.filter(({ instance }) => instance.status === 'up');
  const failing = up.filter((target) => target.isFailing(nowMs));
  failing.sort((a, b) => b.failingUntilMs - a.failingUntilMs);
  return new Set(failing.slice(0, Math.floor(up.length / 2)));
}

/**
 * Assumes that clients are spread evenly over the zones. The client's zone gets all requests if it has its share of the
 * service's weight. Otherwise the excess spills over to the other zones.
 */
function zonesOf(
  serving: readonly Target[],
  callable: readonly Target[],
  zone: string | undefined,
): Pick<Plan, 'near' | 'far' | 'nearPart'> {
  const isNear = ({ instance }: Target) => zone !== undefined && instance.zone === zone;
  const near = new Draw(serving.filter(isNear));
  const far = new Draw(serving.filter((target) => !isNear(target)));
  if (near.targets.length === 0) return { near: undefined, far, nearPart: 0 };
  if (far.targets.length === 0) return { near, far: undefined, nearPart: 1 };
  const zones = new Set(callable.map(({ instance }) => instance.zone)).size;
  const nearPart = Math.min(1, (near.total / (near.total + far.total)) * zones);
  return { near, far, nearPart };
}
