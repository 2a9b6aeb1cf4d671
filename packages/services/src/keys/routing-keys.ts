/** The keys of rules and lanes. They lie outside those of services, so that the permission to register does not cover them. */
import { utf8 } from '@muster/base';
import { isLaneName, isNamespace, isServiceName, parseLaneNamespace } from '@muster/contract';
import { instanceOfKey, REGISTRY_PREFIX } from './service-keys.ts';

/** Covers the keys below, and the namespaces of `toLaneNamespace`. */
export const ROUTING_PREFIX = `${REGISTRY_PREFIX}~`;

export type ServiceId = { readonly ns: string; readonly service: string };

export const toRulesKey = ({ ns, service }: ServiceId): Uint8Array =>
  utf8(`${ROUTING_PREFIX}rules/${ns}/${service}`);

/** Its value is `true` or `false`. */
export const toLanesKey = (ns: string): Uint8Array => utf8(`${ROUTING_PREFIX}lanes/${ns}`);

type RoutingKey =
  | { readonly kind: 'lanes'; readonly ns: string }
  | (ServiceId & { readonly kind: 'rules' })
  | (ServiceId & { readonly kind: 'instance'; readonly lane: string; readonly id: string });

export function parseRoutingKey(key: string): RoutingKey | undefined {
  if (!key.startsWith(ROUTING_PREFIX)) return undefined;
  const [kind = '', ns = '', service, more] = key.slice(ROUTING_PREFIX.length).split('/');
  if (kind === 'lanes') return isNamespace(ns) && service === undefined ? { kind, ns } : undefined;
  if (kind === 'rules')
    return isNamespace(ns) && service && isServiceName(service) && more === undefined
      ? { kind, ns, service }
      : undefined;
  const instance = instanceOfKey(key);
  if (!instance) return undefined;

  const { ns: own, lane = '' } = parseLaneNamespace(instance.namespace);
  if (!isLaneName(lane) || !isNamespace(own)) return undefined;
  return { kind: 'instance', ns: own, service: instance.service, lane, id: instance.id };
}
