/**
 * Tells which instances have a share of the catch-all route, for views. `computeShares` would bring semver and the schema of instances
 * into every web page, and more than double its script. A property test keeps the two in agreement.
 */
import { type InstanceFilter, LOCAL_CLUSTER, type RouteRule, type RouteTarget } from '@muster/contract';
import type { KnownInstance } from '../instance/instance.ts';
import { isServing } from '../instance/serving.ts';
import type { Shares } from './shares.ts';

/** Returns the serving instances with a share, in their order. The list is empty if the rules leave the choice to the priorities. */
export function listCalled<T extends KnownInstance>(
  { routes, canary }: Shares,
  instances: readonly T[],
): T[] {
  const targets = routes.find(takesAll)?.to ?? [];
  const weighted = targets.filter(({ weight }) => weight !== 0);
  const findAlone = (version: string | undefined) =>
    targets.find((target) => target.version === version && listConditions(target).join() === version);
  const canaryTarget = weighted.some((target) => target !== findAlone(canary)) && findAlone(canary);

  const selects = (target: RouteTarget, instance: T) => hasFilter(target) && passes(instance, target);
  const includes = (target: RouteTarget, instance: T): boolean => {
    const own = findAlone(instance.version);
    const isReserved =
      own && (own === canaryTarget || own.weight === 0) && instance.version !== target.version;
    if ((target.cluster ?? LOCAL_CLUSTER) === LOCAL_CLUSTER && (isReserved || instance.cluster)) return false;
    return hasFilter(target) ? passes(instance, target) : !targets.some((other) => selects(other, instance));
  };

  const serving = instances.filter(isServing);
  const hasUsual = weighted.some(
    (target) => target !== canaryTarget && serving.some((own) => includes(target, own)),
  );
  const hasStandby = !hasUsual && targets.some(({ version }) => version);
  return serving.filter(
    (instance) =>
      weighted.some((target) => includes(target, instance)) ||
      (hasStandby && !instance.cluster && !targets.some((target) => includes(target, instance))),
  );
}

/** A condition that only a newer server knows matches no request. */
const takesAll = ({ to: _, name: __, headers, pathPrefix = '/', ...others }: RouteRule): boolean =>
  pathPrefix === '/' && Object.keys({ ...headers, ...others }).length === 0;

/** Lists the values that a target asks for. */
const listConditions = ({ weight: _, metadata = {}, ...filter }: RouteTarget): unknown[] =>
  [Object.values(filter), Object.values(metadata)].flat();

const hasFilter = (target: RouteTarget): boolean => listConditions(target).flat().length > 0;

function passes(
  instance: KnownInstance,
  { version, tag = [], metadata = {}, ...fields }: InstanceFilter,
): boolean {
  const own: Record<string, unknown> = { cluster: LOCAL_CLUSTER, ...instance };
  return (
    Object.entries(fields).every(
      ([name, wanted]) => name === 'weight' || [wanted].flat().includes(own[name] as never),
    ) &&
    tag.every((wanted) => instance.tags.includes(wanted)) &&
    Object.entries(metadata).every(([name, value]) => instance.metadata[name] === value) &&
    (version === undefined || version === instance.version || isInRange(instance.version, version))
  );
}

const VERSION = /^(\^)?v?(\d+(?:\.\d+){0,3})(-[^+]+)?/;

/** A caret range fixes the numbers up to the first that is not 0. A prerelease is only in the range of a prerelease of its numbers. */
function isInRange(version = '', range: string): boolean {
  const [, isRange, least = '', leastLabel] = VERSION.exec(range) ?? [];
  const [, , numbers, label] = VERSION.exec(version) ?? [];
  if (!isRange || !numbers) return false;

  const pad = (text: string) => `${text}.0.0.0`.split('.', 4).map(Number);
  const [low, own] = [pad(least), pad(numbers)];
  const differsAt = low.findIndex((number, at) => number !== own[at]);
  if (label)
    return differsAt < 0 && !!leastLabel && label.localeCompare(leastLabel, 'en', { numeric: true }) >= 0;
  if (differsAt < 0) return true;

  const isFree = differsAt >= Math.min(3, least.split('.').length) || low.slice(0, differsAt).some(Boolean);
  return isFree && (own[differsAt] as number) > (low[differsAt] as number);
}
