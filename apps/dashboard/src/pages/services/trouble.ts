/** Gathers what `classifyService` needs, and orders the services by their states. */
import {
  type Call,
  isPrefixPattern,
  type RegistryEvent,
  type ServiceSummary,
  type TrafficRow,
} from '@muster/contract';
import { type Condition, classifyService, findCrash, findOutageStart, needsEvents } from '@muster/services';
import { SEVERITY, summarizeService } from './condition.ts';

export type RatedRow = TrafficRow & { readonly perSecond: number };

/** What is known besides the registrations. A part that could not be read is empty. */
type Reports = {
  readonly rows: readonly RatedRow[];
  readonly isComplete: boolean;
  readonly calls: readonly Call[];
  /** The latest events of the services that need them, newest first. */
  readonly histories?: ReadonlyMap<string, readonly RegistryEvent[]> | undefined;
};

export type AssessedService = ReturnType<typeof assessServices>[number];

/** Adds the services that are called although they have no instance. Trouble comes first. */
export function assessServices(services: readonly ServiceSummary[], reports: Reports) {
  const { rows, isComplete, histories } = reports;
  const traffics = new Map(rows.map((row) => [row.service, row]));
  const calls = Map.groupBy(reports.calls, ({ to }) => to);
  const listed = new Set(services.map(({ name }) => name));
  const gone = [...new Set([...calls.keys(), ...rows.flatMap((row) => (row.errors ? row.service : []))])]
    .filter((name) => !listed.has(name) && !isPrefixPattern(name))
    .sort()
    .map((name) => summarizeService(name, []));
  const assessed = [...gone, ...services].map((service) => {
    const traffic = traffics.get(service.name);
    const events = (needsEvents(service) && histories?.get(service.name)) || [];
    const outage = findOutageStart(events);
    const crash = findCrash(events);
    const callers = (calls.get(service.name) ?? []).flatMap(({ from, program }) => from ?? program ?? []);
    const wasStopped = outage && outage.type !== 'expired' && !/critical|down/.test(outage.to ?? '');
    const evidence = { traffic, isComplete, wasStopped, crash, hasCallers: calls.has(service.name) };
    return { ...service, ...classifyService(service, evidence), traffic, callers, outage, crash };
  });
  // The rank ignores the calls and their errors, so that rows do not swap places under the pointer.
  const rank = ({ tone, serving, running = 0, instances }: ServiceSummary & Condition) =>
    2 * Math.min(SEVERITY[tone], SEVERITY.neutral) + (serving + running) / (instances || 1);
  return assessed.sort((a, b) => rank(a) - rank(b));
}

export const needsAttention = ({ tone }: Pick<Condition, 'tone'>) => tone === 'bad' || tone === 'warn';
