/** Assesses services by what their callers report, and finds out since when one has been unavailable. */
import type { Call, RegistryEvent, ServiceSummary, TrafficRow } from '@muster/contract';
import { countCallable, sortedServices, summarizeService, toneOfService } from './condition.ts';

/** Fewer errors than this may be chance, whatever their share. */
const ERRORS_MIN = 5;
/** Calls fail once their errors exceed this share by this number. */
const TOLERATED = { share: 0.05, errors: 2 };

export type RatedRow = TrafficRow & { readonly perSecond: number };

/** What is known of the recent calls. A part that could not be read is empty. */
export type Reports = {
  readonly byService: readonly RatedRow[];
  readonly byVersion: readonly RatedRow[];
  readonly calls: readonly Call[];
};

export type AssessedService = ServiceSummary & {
  readonly traffic: RatedRow | undefined;
  /** The versions that fail, the worst first. If none can be named, it has the service's own row. */
  readonly failing: readonly RatedRow[];
  readonly callers: readonly string[];
  /** Whether it has callers, but no instance for them. */
  readonly isDead: boolean;
};

/**
 * Returns the share of errors since calls began to fail, or 0 if they do not. Callers soon avoid a version that fails, so
 * in the whole window its earlier calls would hide the errors. This takes the stretch up to now with the most errors beyond
 * those that are tolerated, as a CUSUM test does. Good calls after a burst use that excess up.
 */
export function getErrorShare(row: TrafficRow): number {
  if (row.errors < ERRORS_MIN) return 0;
  let [calls, errors, share, most] = [0, 0, 0, TOLERATED.errors];
  for (const point of row.points?.toReversed() ?? [row]) {
    calls += point.calls;
    errors += point.errors;
    const excess = errors - TOLERATED.share * calls;
    if (excess > most) [share, most] = [errors / calls, excess];
    // The slot in which it began has good calls too, so it is left out once the later ones suffice.
    if (share > 0 && errors >= 2 * ERRORS_MIN) break;
  }
  return share;
}

export const isFailing = (row: TrafficRow): boolean => getErrorShare(row) > 0;

/** Adds the services that are called although they have no instance. The dead come first, and then those that fail. */
export function assessServices(services: readonly ServiceSummary[], reports: Reports): AssessedService[] {
  const traffics = new Map(reports.byService.map((row) => [row.service, row]));
  const failingVersions = reports.byVersion.filter((row) => row.version && isFailing(row));
  const versions = Map.groupBy(failingVersions, ({ service }) => service);
  const calls = Map.groupBy(reports.calls, ({ to }) => to);
  const isCalled = (name: string) => calls.has(name) || Boolean(traffics.get(name)?.errors);
  const listed = new Set(['*', ...services.map(({ name }) => name)]);
  const gone = [...new Set([...calls.keys(), ...traffics.keys()])]
    .filter((name) => !listed.has(name) && isCalled(name))
    .sort()
    .map((name) => summarizeService(name, []));
  const assessed = sortedServices([...gone, ...services]).map((service) => {
    const traffic = traffics.get(service.name);
    const failing = versions.get(service.name) ?? (traffic && isFailing(traffic) ? [traffic] : []);
    return {
      ...service,
      traffic,
      failing: failing.toSorted((a, b) => getErrorShare(b) - getErrorShare(a)),
      callers: (calls.get(service.name) ?? []).flatMap(({ from, program }) => from ?? program ?? []),
      isDead: countCallable(service) === 0 && isCalled(service.name),
    };
  });
  // The rank ignores the share of errors, so that rows do not swap places under the pointer.
  const rank = (service: AssessedService) =>
    service.isDead ? 0 : service.failing.length > 0 ? 1 : needsAttention(service) ? 2 : 3;
  return assessed.sort((a, b) => rank(a) - rank(b));
}

export const needsAttention = (service: AssessedService): boolean =>
  service.failing.length > 0 ||
  service.isDead ||
  toneOfService(service) === 'bad' ||
  (service.serving === 0 && service.callers.length > 0);

function endsServing({ type, to = '' }: RegistryEvent): boolean {
  if (type === 'health') return to === 'critical';
  if (type === 'status') return to !== 'up';
  if (type === 'override') return /status=(?!up)|weight=0(?![.\d])/.test(to);
  return type === 'expired' || type === 'deregistered';
}

/**
 * Finds the time at which the last instance stopped serving, in the events of a service that has none, newest first. An
 * instance that fell sick and expired later counts from when it fell sick.
 */
export function findOutageStart(events: readonly RegistryEvent[]): string | undefined {
  const starts = [...Map.groupBy(events, ({ instance }) => instance).values()].flatMap((own) => {
    const served = own.findIndex((event) => !endsServing(event));
    return (served < 0 ? own.at(-1) : own[served - 1])?.time ?? [];
  });
  return starts.sort().at(-1);
}
