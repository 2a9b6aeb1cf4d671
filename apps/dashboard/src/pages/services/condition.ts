/** Counts, explains and orders instances. */

import type { Instance, ServiceSummary } from '@muster/contract';
import { classifyInstance, isRunning, isServing, type StatusFacts } from '@muster/services';
import { number } from '../../ui/format.ts';

export const SEVERITY = { bad: 0, warn: 1, neutral: 2, good: 3 };

/** Says where the health comes from. */
export function explainHealth({ health, healthReason, verdict, malformed }: Instance): string {
  if (malformed) return 'Its key holds a value that is not an instance document.';
  if (verdict?.health === health) return `The registry's check: ${verdict.reason}`;
  if (healthReason) return `The instance reports: ${healthReason}`;
  return health === 'unknown' ? 'The instance reports no health.' : 'The instance gives no reason.';
}

/** Trouble comes first, and remote instances come last. */
export function sortedInstances(instances: readonly Instance[], find: (instance: Instance) => StatusFacts) {
  const rank = (instance: Instance) => {
    const evidence = find(instance);
    // An instance that is sick stays at the top while it is drained.
    if (instance.health === 'critical' || evidence.traffic?.failingShare) return -1;
    return SEVERITY[classifyInstance(instance, evidence).tone] - (evidence.traffic?.errors ? 0.5 : 0);
  };
  return instances.toSorted(
    (a, b) => Number(Boolean(a.cluster)) - Number(Boolean(b.cluster)) || rank(a) - rank(b),
  );
}

/** What is unusual about a service, the worst first, each with the number of instances. */
export function listFindings({ status, health }: ServiceSummary) {
  const all = [
    ['bad', 'critical', health.critical],
    ['bad', 'down', status.down],
    ['bad', 'malformed', status.malformed],
    ['warn', 'warning', health.warning],
    ['warn', 'draining', status.draining],
    ['neutral', 'maintenance', status.maintenance],
    ['neutral', 'starting', status.starting],
  ] as const;
  return all.flatMap(([tone, word, count]) => (count ? [{ tone, word, count }] : []));
}

/** Counts the serving instances, also those of other clusters. */
export const countCallable = ({ serving, remote }: ServiceSummary): number =>
  serving + (remote?.serving ?? 0);

/** Returns `2 of 3 running` for a service that works without taking calls, and `undefined` for any other. */
export function describeWorkers({ serving, running, instances }: ServiceSummary): string | undefined {
  return running && serving === 0 ? `${number(running)} of ${number(instances)} running` : undefined;
}

/** Counts as `GET /v1/services` does. */
export function summarizeService(name: string, all: readonly Instance[]): ServiceSummary {
  const { instances = [], remote } = Object.groupBy(all, ({ cluster }) => (cluster ? 'remote' : 'instances'));
  return {
    name,
    instances: instances.length,
    serving: instances.filter(isServing).length,
    ...(instances.some(isRunning) && { running: instances.filter(isRunning).length }),
    status: Object.fromEntries(
      countBy(instances, (instance) => (instance.malformed ? 'malformed' : instance.status)),
    ),
    health: Object.fromEntries(countBy(instances, (instance) => instance.health)),
    versions: Object.fromEntries(countBy(instances, (instance) => instance.version)),
    ...(remote && { remote: { instances: remote.length, serving: remote.filter(isServing).length } }),
  };
}

/** Counts the instances by a property, the most frequent value first. */
export function countBy(
  instances: readonly Instance[],
  getProperty: (instance: Instance) => string | undefined,
): [string, number][] {
  const counts = new Map<string, number>();
  for (const value of instances.map(getProperty)) if (value) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts].sort((a, b) => b[1] - a[1]);
}

/** The instance's address in its shortest form. */
export const formatAddress = ({ url, address }: Instance): string =>
  url?.replace(/^http:\/\/|\/$/g, '') ?? address ?? '';

export const nameInLane = ({ id, lane }: Instance): string => (lane ? `${id} in the lane ${lane}` : id);
