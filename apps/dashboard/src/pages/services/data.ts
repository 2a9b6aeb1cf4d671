/** Reads the registry. Only the page of a service loads instances, so the overview does not grow with them. */
import {
  type CallList,
  type Instance,
  type InstanceList,
  isServiceName,
  type KeyPage,
  type ObserverList,
  type RegistryEvent,
  type ServiceList,
  type ServiceSummary,
  type Traffic,
  type TrafficBy,
} from '@muster/contract';
import { getTraffic, listEvents } from '@muster/sdk/admin';
import { needsEvents, servicesPrefix } from '@muster/services';
import { useMemo } from 'preact/hooks';
import { clientFor } from '../../api/connection.ts';
import { getErrorStatus } from '../../api/errors.ts';
import { isLeaderless } from '../../api/failover.ts';
import { may, permissions, UNKNOWN } from '../../api/permissions.ts';
import { pause, type Resource, useLive, usePolled } from '../../api/resource.ts';
import { call, json } from '../../api/session.ts';
import { summarizeService } from './condition.ts';
import { assessServices, type RatedRow } from './trouble.ts';

/** A view that changes all the time is drawn at most this often. */
const REDRAW_MS = 300;
/** The overview makes no long poll, which would hold one of a browser's six connections to a host. */
const POLL_MS = 500;
/** A user who may not read the whole namespace costs one request for each service. */
const SINGLE_SERVICES_MAX = 100;
/** The events of at most this many services are read, because each service costs a request. */
const HISTORIES_MAX = 25;
/** A service has no instance between a crashed instance and its successor. It keeps its row and its events for this long. */
const RESTART_GAP_MS = 5_000;

/** It is short, so that an incident shows soon, and is gone soon after its end. */
const RECENT = '30s';

const toServicePath = (service: string): string => `/v1/services/${encodeURIComponent(service)}`;

export type ServicesData = {
  readonly services: readonly ServiceSummary[];
  /** It is absent if the user may read only some services. */
  readonly etag?: string;
  /** All instances that such a user may read. */
  readonly instances?: readonly Instance[];
};

export function useServices(ns: string): Resource<ServicesData> {
  const load = async (signal: AbortSignal, previous: ServicesData | undefined): Promise<ServicesData> => {
    const { etag } = previous ?? {};
    if (previous && !etag) await pause(2_000, signal);
    const headers = etag ? { 'if-none-match': etag } : {};
    try {
      const response = await call<ServiceList>({ path: '/v1/services', query: { ns }, headers }, signal);
      if (response.status === 304) return previous as ServicesData;
      return { services: response.body.services, etag: response.header('etag') ?? '' };
    } catch (error) {
      const names = getErrorStatus(error) === 403 ? await findReadableServices(ns, signal) : undefined;
      if (names === undefined) throw error;
      const read = (name: string) =>
        json<InstanceList>({ path: `${toServicePath(name)}/instances`, query: { ns } }, signal);
      const lists = (await Promise.all(names.map(read))).filter(({ instances }) => instances.length > 0);
      const services = lists.map(({ service, instances }) => summarizeService(service, instances));
      return { services, instances: lists.flatMap(({ instances }) => instances) };
    }
  };
  const resource = usePolled(load, [ns], POLL_MS, [permissions.value]);
  // Until the roles are known, a refusal does not mean that nothing may be read.
  return permissions.value === UNKNOWN ? { data: resource.data } : resource;
}

/** Finds the services under the prefixes that the user may read, or `undefined` if there is no such prefix. */
async function findReadableServices(ns: string, signal: AbortSignal): Promise<string[] | undefined> {
  const root = servicesPrefix(ns);
  const prefixes = permissions
    .peek()
    .map(({ start }) => start)
    .filter((prefix) => prefix.startsWith(root) && may('read', { prefix }));
  if (prefixes.length === 0) return undefined;
  const expand = async (prefix: string) => {
    if (prefix.includes('/', root.length)) return [prefix];
    const query = { prefix, delimiter: '/', keysOnly: true, limit: SINGLE_SERVICES_MAX };
    return (await json<KeyPage>({ path: '/v1/kv', query }, signal)).prefixes ?? [];
  };
  const names = (await Promise.all(prefixes.map(expand)))
    .flat()
    .map((servicePrefix) => servicePrefix.slice(root.length, -1));
  return [...new Set(names)].filter(isServiceName).sort().slice(0, SINGLE_SERVICES_MAX);
}

/** Follows all instances of a service over the socket. A server without a leader starts no watch, but tells what it last knew. */
export function useInstances(ns: string, service: string): Resource<readonly Instance[]> {
  return useLive<readonly Instance[]>(
    async (report, signal) => {
      if (isLeaderless.peek()) {
        const request = { path: `${toServicePath(service)}/instances`, query: { ns } };
        return report({ data: (await json<InstanceList>(request, signal)).instances });
      }

      const view = await (await clientFor(ns)).services.discover(service, { signal });
      let timer: ReturnType<typeof setTimeout> | undefined;
      const show = () => {
        timer = undefined;
        report({
          data: view.all,
          error: view.stale ? new Error(`The watch is interrupted: ${view.stale.cause}.`) : undefined,
        });
      };
      const showSoon = () => (timer ??= setTimeout(show, REDRAW_MS));
      view.on('change', showSoon);
      view.on('stale', showSoon);
      signal.addEventListener('abort', () => void view.close());
      show();
    },
    [ns, service],
  );
}

/** Reports whether the callers of a service have seen its changes up to `revision`, or all so far. */
export function useObservers(ns: string, service: string, revision?: number): Resource<ObserverList> {
  const request = { path: `${toServicePath(service)}/observers`, query: { ns, revision } };
  const load = async (signal: AbortSignal, previous: ObserverList | undefined) => {
    // Only a drain that is under way is worth asking for often.
    if (previous && (revision === undefined || previous.waiting === 0)) await pause(1_500, signal);
    return json<ObserverList>(request, signal);
  };
  return usePolled(load, [ns, service, revision], 500);
}

export type RecentTraffic = { readonly rows: readonly RatedRow[]; readonly unknown: readonly string[] };

/** Reads the recent calls to a service, or to all. After a failure it has no data, because old rates would mislead. */
export function useTraffic(ns: string, by: TrafficBy, service?: string): Resource<RecentTraffic> {
  const load = async (signal: AbortSignal) => {
    const request = getTraffic({ ns, by, window: RECENT, ...(service && { service }) });
    const { rows, unknown, from, to } = await json(request, signal);
    const seconds = (Date.parse(to) - Date.parse(from)) / 1000;
    return { rows: rows.map((row) => ({ ...row, perSecond: row.calls / seconds })), unknown };
  };
  const resource = usePolled(load, [ns, by, service]);
  return resource.error ? { error: resource.error } : resource;
}

export const useTrafficPoints = (ns: string, service: string): Resource<Traffic> =>
  usePolled((signal) => json(getTraffic({ ns, service, points: true }), signal), [ns, service]);

/** Reads who calls a service, or any. That changes seldom, and the servers have to look at all their clients for it. */
export function useCalls(ns: string, service?: string): Resource<CallList> {
  const request = { path: '/v1/calls', query: { ns, service } };
  return usePolled((signal) => json<CallList>(request, signal), [ns, service], service ? 2_000 : 5_000);
}

/** Classifies services, all of a namespace or only `service`. `traffic` tells what is missing. */
export function useAssessed(
  ns: string,
  listed: readonly ServiceSummary[],
  calls: CallList | undefined,
  service?: string,
) {
  const traffic = useTraffic(ns, 'service', service);
  const isComplete = traffic.data?.unknown.length === 0;
  const reports = { rows: traffic.data?.rows ?? [], isComplete, calls: calls?.calls ?? [] };

  const crashSeenAtMs = useMemo(() => new Map<string, number>(), [ns]);
  for (const [name, atMs] of crashSeenAtMs)
    if (performance.now() - atMs > RESTART_GAP_MS) crashSeenAtMs.delete(name);
  const absent = [...crashSeenAtMs.keys()].filter((name) => !listed.some((row) => row.name === name));
  const summaries = [...listed, ...absent.map((name) => summarizeService(name, []))];

  const unsettled = assessServices(summaries, reports)
    .filter((row) => (needsEvents(row) || crashSeenAtMs.has(row.name)) && row.name === (service ?? row.name))
    .slice(0, HISTORIES_MAX);
  const load = async (signal: AbortSignal) => {
    const found = new Map<string, readonly RegistryEvent[]>();
    for (const { name } of unsettled)
      found.set(name, (await json(listEvents({ ns, service: name }), signal)).events);
    return found;
  };
  const states = unsettled.map(({ name, state }) => `${name} ${state}`);
  const histories = usePolled(load, [ns], 5_000, [states.join()]).data;

  const services = assessServices(summaries, { ...reports, histories });
  for (const { name, crash, instances } of services)
    if (crash && instances > 0) crashSeenAtMs.set(name, performance.now());
  return { services, traffic, isComplete };
}

/** Returns a function that finds what callers report of an instance. */
export function useEvidence(ns: string, service?: string) {
  const { data } = useTraffic(ns, 'instance', service);
  return useMemo(() => {
    const rows = new Map(data?.rows.map((row) => [`${row.service}/${row.instance}`, row]));
    const isComplete = data?.unknown.length === 0;
    return ({ service, id, lane }: Instance) =>
      lane
        ? { traffic: undefined, isComplete: false }
        : { traffic: rows.get(`${service}/${id}`), isComplete };
  }, [data]);
}

/** Reads the newest events. */
export function useEvents(query: { ns: string; service?: string; instance?: string; limit?: number }) {
  const load = async (signal: AbortSignal) => (await json(listEvents(query), signal)).events;
  return usePolled(load, Object.values(query));
}
