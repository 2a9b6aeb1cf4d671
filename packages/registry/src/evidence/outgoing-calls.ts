/** Follows the calls that instances make. A wrong address or password may show nowhere else, as in a worker that nobody calls. */
import { setRecent } from '@muster/base';
import { classifyStatus, isError, type ReportRow } from '@muster/contract';
import { addCounters, type CallCounters, createCounters, toCounters } from '@muster/verdicts';
import type { PermittedReport, Reporter } from '../traffic/traffic-table.ts';

/** An instance is followed in its calls to at most this many services. */
const CALLED_MAX = 64;
/** An instance's recent calls to a service are those of its last few reports. */
const REPORTS_KEPT = 4;
/** The calls of a client that registers more instances, such as an importer, are not those of an instance. */
const REGISTERED_MAX = 16;
/** These client errors are the caller's fault if its settings hold its credentials. */
const DENIALS = new Set(['401', '403', 'UNAUTHENTICATED', 'PERMISSION_DENIED']);

/** The calls of one instance, under names such as `calls to billing`. */
export type CallsByService = ReadonlyMap<string, CallCounters>;

/** Gets the calls that an instance has just reported, and those before them. */
type Listener = (id: string, reported: CallsByService, recent: CallsByService) => void;

/** The last rows of one instance, by the service that it has called. */
type RecentRows = Map<string, readonly (readonly ReportRow[])[]>;

export class OutgoingCalls {
  readonly #recent = new WeakMap<Reporter, Map<string, RecentRows>>();

  /** Calls belong to an instance only if their client registers no other instance of its service. */
  add(
    { ns, rows, reporter }: PermittedReport,
    findListeners: (service: string) => readonly Listener[],
  ): void {
    const registered = reporter?.listInstances().filter(({ namespace }) => namespace === ns) ?? [];
    if (!reporter || registered.length > REGISTERED_MAX) return;

    const made = rows.filter(({ operation, calls }) => operation === undefined && calls > 0);
    if (made.length === 0) return;

    for (const [service, [instance, ...further]] of Map.groupBy(registered, (own) => own.service)) {
      if (!instance || further.length > 0) continue;

      const own = made.filter(({ from = service }) => from === service);
      const recent = this.#findRecent(reporter, service);
      for (const listener of findListeners(service))
        listener(instance.id, countCalls(own), countCalls([...recent.values()].flat(2)));
      for (const [called, latest] of Map.groupBy(own, (row) => row.service))
        setRecent(recent, called, [...(recent.get(called) ?? []), latest].slice(-REPORTS_KEPT), CALLED_MAX);
    }
  }

  #findRecent(reporter: Reporter, service: string): RecentRows {
    const byService = this.#recent.get(reporter) ?? new Map<string, RecentRows>();
    const recent = byService.get(service) ?? new Map();
    this.#recent.set(reporter, byService.set(service, recent));
    return recent;
  }
}

/** Only errors and denials are told from the other answers. */
function countCalls(rows: readonly ReportRow[]): CallsByService {
  const counts = new Map<string, CallCounters>();
  for (const { service, statuses = {} } of rows) {
    const name = `calls to ${service}`;
    const total = counts.get(name) ?? createCounters();
    counts.set(name, total);
    for (const [status, count] of Object.entries(statuses)) {
      const hasFailed = isError(classifyStatus(status)) || DENIALS.has(status);
      addCounters(total, toCounters({ statuses: { [hasFailed ? status : 'OK']: count } }));
    }
  }
  return counts;
}
