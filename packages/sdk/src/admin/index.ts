/** An operator's calls. Each function only describes a request, which `send` makes with a client's login and failover. */
import {
  type ClusterState,
  type ClusterStatus,
  type EventList,
  type EventType,
  type Instance,
  type InstanceFilter,
  type InstanceList,
  type InstancePatch,
  type InstancePut,
  isPrefixPattern,
  type Lanes,
  type LanesPut,
  type RegistrationResult,
  type Rollout,
  type RolloutPatch,
  type RolloutStart,
  type Rules,
  type ServiceList,
  type SyncStatus,
  type Traffic,
  type TrafficBy,
} from '@muster/contract';
import type { ApiRequest } from './api-request.ts';

export type { ApiRequest, ApiResponse, Query } from './api-request.ts';
export { configs } from './configs.ts';
export { encodeQuery, encodeRequest, send } from './request.ts';

type InNamespace = {
  /** The namespace. Default: that of the client. */
  readonly ns?: string;
};

type ServiceName = InNamespace & {
  /** The name of the service. */
  readonly service: string;
};

type InstanceName = ServiceName & {
  /** The id of the instance within its service. */
  readonly id: string;
  /** The lane that the instance is in. Default: none. */
  readonly lane?: string | undefined;
};

function locateInstance({ service, id, ns, lane }: InstanceName) {
  const path = `/v1/services/${encodeURIComponent(service)}/instances/${encodeURIComponent(id)}`;
  return { path, query: { ns, lane } };
}

/** Reads one instance. It is refused with `NOT_FOUND` if the instance is not registered. */
export const getInstance = (instance: InstanceName): ApiRequest<Instance> => locateInstance(instance);

/** Overrides an instance's status or weight, even if it registers again. `null` clears a field, and a `reason` goes into the event. */
export function overrideInstance(instance: InstanceName, patch: InstancePatch): ApiRequest<Instance> {
  return { method: 'PATCH', ...locateInstance(instance), body: patch };
}

/** Clears the override of an instance, or only its `field`, whether or not the instance is registered. */
export function clearOverride(instance: InstanceName, field?: 'status'): ApiRequest<undefined> {
  const { path, query } = locateInstance(instance);
  return { method: 'DELETE', path: `${path}/override`, query: { ...query, field } };
}

/** Registers an instance once, and renews nothing, which suits a permanent instance. The status is 201 if the instance is new. */
export function putInstance(instance: InstanceName, body: InstancePut): ApiRequest<RegistrationResult> {
  return { method: 'PUT', ...locateInstance(instance), body };
}

/**
 * Deletes the registration of any instance. A program that still runs will register again. With `leaseId` it is refused with
 * `CONFLICT` unless the instance has that lease, which is `0` for a permanent instance.
 */
export function deregisterInstance(instance: InstanceName, leaseId?: string): ApiRequest<undefined> {
  const { path, query } = locateInstance(instance);
  return { method: 'DELETE', path, query: { ...query, leaseId } };
}

/** Deregisters an instance whether or not it is listed, so that callers which have kept it since it expired stop calling it. */
export function forceDeregisterInstance(instance: InstanceName): ApiRequest<undefined> {
  const { path, query } = locateInstance(instance);
  return { method: 'DELETE', path, query: { ...query, force: true } };
}

/** Lists the members and the leader, as the answering server sees them. */
export const listMembers = (): ApiRequest<ClusterState> => ({ path: '/v1/members' });

/** Reads each member's status, lag and metrics, and the cluster's alarms. The sample is up to a second old. */
export const getClusterStatus = (): ApiRequest<ClusterStatus> => ({ path: '/v1/members/status' });

/** The parameters of `GET /v1/events`. Durations are texts such as `1h`. */
type EventQuery = InNamespace & {
  /** Lists only the events of this service and its configurations. Default: all that the user may read. */
  service?: string | undefined;
  /** Lists only the events of instances with this id. Default: all. */
  instance?: string | undefined;
  /** Lists only events of these types. Default: all. */
  type?: readonly EventType[] | undefined;
  /** Lists only what operators have changed: overrides, rules, rollouts, configurations and removals. Default: false. */
  byOperator?: boolean | undefined;
  /** A period such as `1h` or `7d`, or a time such as `2026-12-31T20:00:00Z`. Default: all events that are kept. */
  since?: string | undefined;
  /** The largest number of events in the response, up to 1000. Default: 100. */
  limit?: number | undefined;
  /** The `next` of an earlier response, to get older events. By default the list begins with the newest. */
  before?: string | undefined;
  /** The `cursor` of an earlier response, to get only what was recorded since. By default older events are listed too. */
  after?: string | undefined;
  /** With `after`, how long to wait for an event, such as `30s` and at most `10m`. Default: no wait. */
  wait?: string | undefined;
};

/**
 * Lists what has happened, newest first. Pass a response's `next` as `before` for older events, and its `cursor` as `after`
 * to follow. With `wait`, give `send` a longer `timeout`.
 *
 * @example
 * const { body } = await send(muster, listEvents({ service: 'orders', since: '1h' }));
 */
export const listEvents = (query: EventQuery = {}): ApiRequest<EventList> => ({ path: '/v1/events', query });

type TrafficQuery = InNamespace & {
  /** The service that was called. Default: all services that the user may read. */
  service?: string;
  /** What a row stands for. Default: `version`. */
  by?: TrafficBy;
  /** How far to look back, such as `30s`. Default: `5m`, which is also the most. */
  window?: string;
  /** Adds a series over time to each of the first 20 rows. Default: false. */
  points?: boolean;
};

/**
 * Counts the calls of the last five minutes, with their errors and latency.
 *
 * @example
 * const { body } = await send(muster, getTraffic({ service: 'orders', by: 'version' }));
 */
export function getTraffic({ service, ...query }: TrafficQuery = {}): ApiRequest<Traffic> {
  return {
    path: `/v1${service === undefined ? '' : `/services/${encodeURIComponent(service)}`}/traffic`,
    query,
  };
}

const locate = ({ service, ns }: ServiceName, what: string) => ({
  path: `/v1/services/${encodeURIComponent(service)}/${what}`,
  query: { ns },
});

/** Counts the instances of each service. */
export const listServices = (
  query: InNamespace & {
    /** Lists only the services whose names begin so. Default: all services. */
    readonly prefix?: string | undefined;
  } = {},
): ApiRequest<ServiceList> => ({
  path: '/v1/services',
  query,
});

/**
 * Lists the instances that pass the filter, in the order of their services and ids. `service` may be a prefix such as `payments-*`,
 * except in a lane. An unknown service has none.
 */
export function listInstances(
  service: Omit<InstanceName, 'id'>,
  { metadata = {}, ...filter }: InstanceFilter = {},
): ApiRequest<InstanceList> {
  const { path, query } = locate(service, 'instances');
  const meta = Object.entries(metadata).map(([name, value]) => `${name}=${value}`);
  const selection = { ...query, lane: service.lane, ...filter, meta };
  if (!isPrefixPattern(service.service)) return { path, query: selection };
  return { path: '/v1/instances', query: { service: service.service, ...selection } };
}

/** Reads a service's traffic rules. */
export const getRules = (service: ServiceName): ApiRequest<Rules> => locate(service, 'rules');

/** Replaces a service's traffic rules. An empty list of routes without `affinity` removes them. */
export function putRules(
  service: ServiceName,
  body: Rules,
  options: {
    /** Why the operator makes the change, which its event shows. Default: none. */
    readonly reason?: string | undefined;
  } = {},
): ApiRequest<Rules> {
  const { path, query } = locate(service, 'rules');
  return {
    method: 'PUT',
    path,
    query: { ...query, ...options },
    body,
  };
}

/** Reads a service's latest rollout. It is refused with `NOT_FOUND` if there was none. */
export const getRollout = (service: ServiceName): ApiRequest<Rollout> => locate(service, 'rollout');

/**
 * Moves a service's calls to a version in steps, and back if that does worse, or if a step still waits `deadline` (10m) after `every`.
 *
 * @example
 * await send(muster, startRollout({ service: 'orders' }, { version: '2.4.0', steps: [5, 25, 50], every: '1m' }));
 */
export function startRollout(service: ServiceName, body: RolloutStart): ApiRequest<Rollout> {
  return {
    method: 'POST',
    ...locate(service, 'rollout'),
    body,
  };
}

/** Promotes a rollout's version, rolls it back, or sets its share. */
export function patchRollout(service: ServiceName, body: RolloutPatch): ApiRequest<Rollout> {
  return { method: 'PATCH', ...locate(service, 'rollout'), body };
}

type LanesQuery = InNamespace & {
  /** Adds `calls` and `lastReached` to each instance. Default: false. */
  traffic?: boolean;
};

/** Lists the instances in lanes, and whether the namespace allows lanes. `traffic` adds `calls` and `lastReached` to each instance. */
export function listLanes(query: LanesQuery = {}): ApiRequest<Lanes> {
  return { path: '/v1/lanes', query };
}

/** Allows or forbids lanes in a namespace. */
export function putLanes(body: LanesPut, query: InNamespace = {}): ApiRequest<LanesPut> {
  return { method: 'PUT', path: '/v1/lanes', query, body };
}

/** Lists the origins from which `musterd sync` imports instances, and since when each has been in its state. */
export const getSyncStatus = (query: InNamespace = {}): ApiRequest<SyncStatus> => ({
  path: '/v1/sync',
  query,
});
