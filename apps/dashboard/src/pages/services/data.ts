/** Reads the registry. Only the page of a service loads instances, so the overview does not grow with them. */
import {
  type Instance,
  type InstanceList,
  isServiceName,
  type KeyPage,
  type ObserverList,
  type ServiceList,
  type ServiceSummary,
  servicesPrefix,
} from '@muster/contract';
import { clientFor } from '../../api/connection.ts';
import { getErrorStatus } from '../../api/errors.ts';
import { may, permissions, UNKNOWN } from '../../api/permissions.ts';
import { pause, type Resource, useLive, usePolled } from '../../api/resource.ts';
import { call, json } from '../../api/session.ts';
import { summarizeService } from './condition.ts';

/** A view that changes all the time is drawn at most this often. */
const REDRAW_MS = 300;
/** The overview makes no long poll, because its departures already hold one of a browser's six connections to a host. */
const POLL_MS = 500;
/** A user who may not read the whole namespace costs one request for each service. */
const SINGLE_SERVICES_MAX = 100;

const toServicePath = (service: string): string => `/v1/services/${encodeURIComponent(service)}`;

type Services = {
  readonly services: readonly ServiceSummary[];
  /** It is absent if the user may read only some services. */
  readonly etag?: string;
};

export function useServices(ns: string): Resource<Services> {
  const load = async (signal: AbortSignal, previous: Services | undefined): Promise<Services> => {
    const { etag } = previous ?? {};
    if (previous && !etag) await pause(2_000, signal);
    const headers = etag ? { 'if-none-match': etag } : {};
    try {
      const response = await call<ServiceList>({ path: '/v1/services', query: { ns }, headers }, signal);
      if (response.status === 304) return previous as Services;
      return { services: response.body.services, etag: response.header('etag') ?? '' };
    } catch (error) {
      const names = getErrorStatus(error) === 403 ? await findReadableServices(ns, signal) : undefined;
      if (names === undefined) throw error;
      const read = (name: string) =>
        json<InstanceList>({ path: `${toServicePath(name)}/instances`, query: { ns } }, signal);
      const lists = (await Promise.all(names.map(read))).filter(({ instances }) => instances.length > 0);
      return { services: lists.map(({ service, instances }) => summarizeService(service, instances)) };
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
  const names = (await Promise.all(prefixes.map(expand))).flat().map((one) => one.slice(root.length, -1));
  return [...new Set(names)].filter(isServiceName).sort().slice(0, SINGLE_SERVICES_MAX);
}

/** Follows all instances of a service over the socket. */
export function useInstances(ns: string, service: string): Resource<readonly Instance[]> {
  return useLive<readonly Instance[]>(
    async (report, signal) => {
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
