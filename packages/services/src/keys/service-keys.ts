/**
 * The keys of registrations. `/muster/<namespace>/services/<service>/<id>` holds an instance's JSON document, and
 * `…/<id>/override` holds the fields that an operator has set for it.
 */

import { toSpan, utf8, utf8TextOrUndefined } from '@muster/base';
import { parsePrefix } from '@muster/contract';

/** The prefix of all namespaces, and of the registry's other keys. */
export const REGISTRY_PREFIX = '/muster/';
/** An id contains no slash, so this key cannot be mistaken for an instance's. */
export const OVERRIDE_SUFFIX = '/override';

/** Names and ids have the patterns of the REST API, so that an operator can address every instance that is called. */
const INSTANCE = /^\/muster\/([^/]+)\/services\/([A-Za-z0-9][\w.-]{0,127})\/([A-Za-z0-9][\w.:@-]{0,127})$/;

/** The key prefix of the services of a pattern. That of a single service ends in `/`, so that `user` never matches `user-admin`. */
export function servicesPrefix(namespace: string, pattern = '*'): string {
  return `/muster/${namespace}/services/${parsePrefix(pattern) ?? `${pattern}/`}`;
}

/** Parses an instance's key. Returns `undefined` for any other key. */
export function instanceOfKey(
  key: string,
): { readonly namespace: string; readonly service: string; readonly id: string } | undefined {
  const [, namespace, service, id] = INSTANCE.exec(key) ?? [];
  return namespace && service && id ? { namespace, service, id } : undefined;
}

export const isInstanceKey = (key: string): boolean => INSTANCE.test(key);

/** Parses a `servicesPrefix`, whose `name` is a pattern. Returns `undefined` for any other key. */
export function serviceOfPrefix(key: string): { readonly ns: string; readonly name: string } | undefined {
  const [, ns, name = '', slash] =
    /^\/muster\/([^/]+)\/services\/(?:([A-Za-z0-9][\w.-]*)(\/)?)?$/.exec(key) ?? [];
  return ns === undefined ? undefined : { ns, name: slash ? name : `${name}*` };
}

export const describeLanesOff = (namespace: string): string =>
  `lanes are off in the namespace ${namespace}; an operator allows them with: musterd ctl lane allow --namespace ${namespace}`;

/** The servers that may run health checks hold their election under this name. */
export const PROBER_ELECTION = '/muster/_health/prober';

export const NO_PROBER_WARNING =
  'no server runs health checks, so verdicts do not change and a new instance with a check gets no calls: ' +
  'start a member or gateway with --health-check-networks, such as --health-check-networks 10.0.0.0/8';

/** This key holds the state of an origin. Its importers hold their election under the same name. */
export const toOriginKey = (namespace: string, origin: string): string =>
  `/muster/~sync/${namespace}/${origin}`;

/** Names an instance by its namespace, service and id. */
export type InstanceId = { readonly ns: string; readonly service: string; readonly id: string };

/** The key of an instance's document. */
export function instanceKey({ ns, service, id }: InstanceId): Uint8Array {
  return utf8(`${servicesPrefix(ns, service)}${id}`);
}

/** The key that keeps an operator's override, even while the instance is not registered. */
export function overrideKey({ ns, service, id }: InstanceId): Uint8Array {
  return instanceKey({ ns, service, id: `${id}${OVERRIDE_SUFFIX}` });
}

/** The key range of the services of a pattern. */
export function serviceSpan(ns: string, pattern: string): { key: Uint8Array; rangeEnd: Uint8Array } {
  return toSpan(servicesPrefix(ns, pattern));
}

/** Returns `undefined` unless the key is that of an instance in `ns`. */
export function parseInstanceKey(key: Uint8Array, ns: string): Omit<InstanceId, 'ns'> | undefined {
  const name = instanceOfKey(utf8TextOrUndefined(key) ?? '');
  return name?.namespace === ns ? { service: name.service, id: name.id } : undefined;
}

/** Returns `undefined` unless the key is that of an override in `ns`. */
export function parseOverrideKey(key: Uint8Array, ns: string): Omit<InstanceId, 'ns'> | undefined {
  const text = utf8TextOrUndefined(key);
  return text?.endsWith(OVERRIDE_SUFFIX)
    ? parseInstanceKey(utf8(text.slice(0, -OVERRIDE_SUFFIX.length)), ns)
    : undefined;
}
