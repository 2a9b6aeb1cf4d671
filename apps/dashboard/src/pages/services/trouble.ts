/** Gathers what `classifyService` needs, and orders the services by their states. */
import type { Call, Condition, RegistryEvent, ServiceSummary, TrafficRow } from '@muster/contract';
import { classifyService } from '@muster/contract';
import { SEVERITY, summarizeService } from './condition.ts';

export type RatedRow = TrafficRow & { readonly perSecond: number };

/** What is known besides the registrations. A part that could not be read is empty. */
type Reports = {
  readonly rows: readonly RatedRow[];
  readonly isComplete: boolean;
  readonly calls: readonly Call[];
  /** The events with which services have lost their last instance. */
  readonly outages?: ReadonlyMap<string, RegistryEvent | undefined> | undefined;
};

export type AssessedService = ReturnType<typeof assessServices>[number];

/** Adds the services that are called although they have no instance. Trouble comes first. */
export function assessServices(services: readonly ServiceSummary[], reports: Reports) {
  const { rows, isComplete, outages } = reports;
  const traffics = new Map(rows.map((row) => [row.service, row]));
  const calls = Map.groupBy(reports.calls, ({ to }) => to);
  const listed = new Set(['*', ...services.map(({ name }) => name)]);
  const gone = [...new Set([...calls.keys(), ...rows.flatMap((row) => (row.errors ? row.service : []))])]
    .filter((name) => !listed.has(name))
    .sort()
    .map((name) => summarizeService(name, []));
  const assessed = [...gone, ...services].map((service) => {
    const traffic = traffics.get(service.name);
    const outage = outages?.get(service.name);
    const callers = (calls.get(service.name) ?? []).flatMap(({ from, program }) => from ?? program ?? []);
    const wasStopped = outage && outage.type !== 'expired' && !/critical|down/.test(outage.to ?? '');
    const evidence = { traffic, isComplete, wasStopped, hasCallers: calls.has(service.name) };
    return { ...service, ...classifyService(service, evidence), traffic, callers, outage };
  });
  // The rank ignores the calls and their errors, so that rows do not swap places under the pointer.
  const rank = ({ tone, serving, instances }: ServiceSummary & Condition) =>
    2 * Math.min(SEVERITY[tone], SEVERITY.neutral) + serving / (instances || 1);
  return assessed.sort((a, b) => rank(a) - rank(b));
}

export const needsAttention = ({ tone }: Pick<Condition, 'tone'>) => tone === 'bad' || tone === 'warn';

function endsServing({ type, to = '' }: RegistryEvent): boolean {
  if (type === 'health') return to === 'critical';
  if (type === 'status') return to !== 'up';
  if (type === 'override') return /status=(?!up)|weight=0(?![.\d])/.test(to);
  return type === 'expired' || type === 'deregistered';
}

/**
 * Finds the event with which the last instance stopped serving, in the events of a service that has none, newest first. An
 * instance that fell sick and expired later counts from when it fell sick.
 */
export function findOutageStart(events: readonly RegistryEvent[]): RegistryEvent | undefined {
  const starts = [...Map.groupBy(events, ({ instance }) => instance).values()].flatMap((own) => {
    const served = own.findIndex((event) => !endsServing(event));
    return (served < 0 ? own.at(-1) : own[served - 1]) ?? [];
  });
  return events.find((event) => starts.includes(event));
}
