/** The keys of rules and lanes. They lie outside those of services, so that the permission to register does not cover them. */
import { orElse, utf8, utf8Text } from '@muster/base';
import {
  DOCUMENT_BOUNDS,
  instanceOfKey,
  isLaneName,
  isNamespace,
  isServiceName,
  parseRules,
  passedBound,
  type Rollout,
  type Rules,
  type Shares,
} from '@muster/contract';
import { REGISTRY_PREFIX } from '../store/check-keys.ts';

/** Covers the keys below, and the namespaces of `toLaneNamespace`. */
export const ROUTING_PREFIX = `${REGISTRY_PREFIX}~`;

export type ServiceId = { readonly ns: string; readonly service: string };

/** A rollout and the routes that it has set change in one write. */
export type RulesDocument = Shares & {
  readonly affinity?: Rules['affinity'];
  readonly rollout?: Rollout | undefined;
  /** A promotion has left the route that takes every request, and it is removed when no other version is left. */
  readonly isPinned?: true | undefined;
};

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
  const [, lane = '', own = ''] = /^(.+?)\.(.+)$/.exec(kind) ?? [];
  if (!instance || !isLaneName(lane) || !isNamespace(own)) return undefined;
  return { kind: 'instance', ns: own, service: instance.service, lane, id: instance.id };
}

/** Returns `undefined` unless the routes are valid: a client may write anything there. */
export function decodeRules(value: Uint8Array): RulesDocument | undefined {
  return orElse(() => {
    const { routes, affinity, canary, rollout, isPinned } = JSON.parse(
      passedBound(value, DOCUMENT_BOUNDS) ? '' : utf8Text(value),
    );
    return {
      ...parseRules({ routes, affinity, canary }),
      rollout: isRollout(rollout) ? rollout : undefined,
      isPinned: isPinned === true || undefined,
    };
  }, undefined);
}

function isRollout(value: Partial<Rollout> | undefined): value is Rollout {
  const { version, state, reason, startedAt, changedAt, share, every, steps, accept = [] } = value ?? {};
  const hasTexts = [version, state, reason, startedAt, changedAt].every((field) => typeof field === 'string');
  return (
    hasTexts &&
    Array.isArray(accept) &&
    Array.isArray(steps) &&
    [share, every, ...steps].every(Number.isFinite)
  );
}
