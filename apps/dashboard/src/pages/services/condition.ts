/** Says in words how an instance or a service is doing, and orders them with trouble first. */
import { type Instance, isServing, type ServiceSummary } from '@muster/contract';
import type { Tone } from '../../ui/badge.tsx';

type Condition = { readonly tone: Tone; readonly word: string };

const SEVERITY: Readonly<Record<Tone, number>> = { bad: 0, warn: 1, neutral: 2, good: 3 };

/** The one word that matters most. An instance that gets no calls is never `good`. */
export function getCondition(instance: Instance): Condition {
  const { status, health, weight, malformed } = instance;
  if (malformed) return { tone: 'bad', word: 'malformed' };
  if (status === 'down') return { tone: 'bad', word: status };
  if (status !== 'up') return { tone: status === 'draining' ? 'warn' : 'neutral', word: status };
  if (health === 'critical') return { tone: 'bad', word: health };
  if (!isServing(instance)) return { tone: 'neutral', word: weight === 0 ? 'weight 0' : 'no address' };
  return health === 'warning' ? { tone: 'warn', word: health } : { tone: 'good', word: 'serving' };
}

/** Says where the health comes from. */
export function explainHealth({ health, healthReason, verdict, malformed }: Instance): string {
  if (malformed) return 'Its key holds a value that is not an instance document.';
  if (verdict?.health === health) return `The registry's check: ${verdict.reason}`;
  if (healthReason) return `The instance reports: ${healthReason}`;
  return health === 'unknown' ? 'The instance reports no health.' : 'The instance gives no reason.';
}

/** `failing` has the ids of those whose calls fail. Remote instances come last. */
export function sortedInstances(instances: readonly Instance[], failing: ReadonlySet<unknown>): Instance[] {
  // An instance that is sick stays at the top while it is drained.
  const rank = (instance: Instance) =>
    instance.health === 'critical' || failing.has(instance.id) ? 0 : SEVERITY[getCondition(instance).tone];
  return instances.toSorted(
    (a, b) => Number(Boolean(a.cluster)) - Number(Boolean(b.cluster)) || rank(a) - rank(b),
  );
}

/** What is unusual about a service, the worst first, each with the number of instances. */
export function listFindings({ status, health }: ServiceSummary): (Condition & { readonly count: number })[] {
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

export const isOnFallback = (service: ServiceSummary): boolean =>
  service.serving === 0 && countCallable(service) > 0;

export function toneOfService(service: ServiceSummary): Tone {
  // Many imported services are not meant to run here.
  if (service.instances === 0 && service.remote) return 'neutral';
  if (service.serving === 0) return 'bad';
  return listFindings(service)[0]?.tone ?? (service.serving < service.instances ? 'neutral' : 'good');
}

/** Among services with the same kind of trouble, the one with the smallest serving share comes first. */
export function sortedServices(services: readonly ServiceSummary[]): ServiceSummary[] {
  return services
    .map((service) => ({
      service,
      rank: 2 * SEVERITY[toneOfService(service)] + service.serving / (service.instances || 1),
    }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ service }) => service);
}

/** Counts as `GET /v1/services` does. */
export function summarizeService(name: string, all: readonly Instance[]): ServiceSummary {
  const { instances = [], remote } = Object.groupBy(all, ({ cluster }) => (cluster ? 'remote' : 'instances'));
  return {
    name,
    instances: instances.length,
    serving: instances.filter(isServing).length,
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
