/**
 * The keys of registrations. `/muster/<namespace>/services/<service>/<id>` holds an instance's JSON document, and
 * `…/<id>/override` holds the fields that an operator has set for it.
 */
import {
  INSTANCE_ID_PATTERN,
  LANE_NAME_PATTERN,
  NAMESPACE_PATTERN,
  SERVICE_NAME_PATTERN,
} from './gen/names.ts';

/** The prefix of all namespaces, and of the registry's other keys. */
export const REGISTRY_PREFIX = '/muster/';
export const DEFAULT_NAMESPACE = 'default';
/** An id contains no slash, so this key cannot be mistaken for an instance's. */
export const OVERRIDE_SUFFIX = '/override';

/** Names and ids have the patterns of the REST API, so that an operator can address every instance that is called. */
const INSTANCE = /^\/muster\/([^/]+)\/services\/([A-Za-z0-9][\w.-]{0,127})\/([A-Za-z0-9][\w.:@-]{0,127})$/;

/** Whether the REST API accepts this name for a namespace. */
export const isNamespace = (name: string): boolean => NAMESPACE_PATTERN.test(name);

/** Whether the REST API accepts this name for a service. */
export const isServiceName = (name: string): boolean => SERVICE_NAME_PATTERN.test(name);

/** Whether the REST API accepts this id for an instance. */
export const isInstanceId = (id: string): boolean => INSTANCE_ID_PATTERN.test(id);

/** The key prefix of a namespace or of one service. It ends in `/`, so that `user` never matches `user-admin`. */
export function servicesPrefix(namespace: string, service = ''): string {
  return `/muster/${namespace}/services/${service === '' ? '' : `${service}/`}`;
}

/** Parses an instance's key. Returns `undefined` for any other key. */
export function instanceOfKey(
  key: string,
): { readonly namespace: string; readonly service: string; readonly id: string } | undefined {
  const [, namespace, service, id] = INSTANCE.exec(key) ?? [];
  return namespace && service && id ? { namespace, service, id } : undefined;
}

/** Parses a `servicesPrefix`, where a whole namespace has the name `*`. Returns `undefined` for any other key. */
export function serviceOfPrefix(key: string): { readonly ns: string; readonly name: string } | undefined {
  const [, ns, name = '*'] = /^\/muster\/([^/]+)\/services\/(?:([A-Za-z0-9][\w.-]*)\/)?$/.exec(key) ?? [];
  return ns === undefined ? undefined : { ns, name };
}

/** A lane's name is a label of DNS, because `shop.alice.localhost` enters it. */
export const isLaneName = (name: string): boolean => LANE_NAME_PATTERN.test(name);

/**
 * Returns the namespace in whose keys the instances of a lane are kept. No request can name it, so no reader that is unaware of
 * lanes ever finds them, and one prefix is the permission for one lane.
 */
export const toLaneNamespace = (namespace: string, lane: string | undefined): string =>
  lane === undefined ? namespace : `~${lane}.${namespace}`;

export const describeLanesOff = (namespace: string): string =>
  `lanes are off in the namespace ${namespace}; an operator allows them with: musterd ctl lane allow --namespace ${namespace}`;

/** The servers that may run health checks hold their election under this name. */
export const PROBER_ELECTION = '/muster/_health/prober';

export const NO_PROBER_WARNING =
  'no server runs health checks, so verdicts do not change and a new instance with a check gets no calls: ' +
  'start a member or gateway with --health-check-networks, such as --health-check-networks 10.0.0.0/8';

/** As a filter, this name stands for the cluster's own instances. */
export const LOCAL_CLUSTER = 'local';

/** The name of an origin is a label of DNS, because `orders.eu.cluster.muster` asks for it. */
export const isOriginName = (name: unknown): name is string =>
  typeof name === 'string' && isLaneName(name) && name !== LOCAL_CLUSTER;

/** This key holds the state of an origin. Its importers hold their election under the same name. */
export const toOriginKey = (namespace: string, origin: string): string =>
  `/muster/~sync/${namespace}/${origin}`;
