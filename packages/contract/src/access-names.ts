/**
 * What the name of a role or a user means. The store has only etcd's users and roles, so Muster tells their kinds by name.
 *
 * | role | meaning |
 * |---|---|
 * | `viewer`, `operator`, `root` | a built-in role; the access file calls the last one `admin` |
 * | `service:orders` | all that one service may do |
 * | `lane:alice`, `rollout:staging/orders` | the grant of one lane, or of the rollouts of one service |
 * | `config:default/orders`, `publish:staging/*` | the grant to read or to publish configurations in a namespace, or as `~alice.staging` in a lane |
 * | `muster-…` | a record that Muster keeps in a role, because only root can change a role |
 *
 * | user | meaning |
 * |---|---|
 * | `orders`, `staging/orders`, `alice` | a service or a person, as the access file names them |
 * | `role:viewer+lane:alice` | all holders of tokens to whom an issuer's rule gives these roles |
 * | `muster-gateway/orders` | a stand-alone gateway that calls etcd in the name of `orders` |
 */

import type { LaneScope } from './lane-scope.ts';
import { parseLaneNamespace, toLaneNamespace } from './lane-scope.ts';
import { DEFAULT_NAMESPACE, isNamespace, isServiceName } from './resource-names.ts';

const SERVICE_ROLE_PREFIX = 'service:';
const INTERNAL_ROLE_PREFIX = 'muster-';
const TOKEN_ROLE_PREFIX = 'muster-token-';
const ISSUER_ROLE_PREFIX = 'muster-token-issuer-';
const RULE_USER_PREFIX = 'role:';
const GATEWAY_USER_PREFIX = 'muster-gateway/';

/** The name of the role that may do everything, and of the user who must hold it. */
export const ROOT = 'root';

/** Nobody holds this role. The key in its permission is the `AccessDocument`. */
export const ACCESS_ROLE = 'muster-access';

/** Nobody holds this role, and every user may read it. The key in each permission is the fingerprint of a revoked public key. */
export const REVOKED_ROLE = 'muster-revoked';

/** Nobody holds this role. The key in each permission names a token that was logged out lately. */
export const LOGOUTS_ROLE = 'muster-logouts';

/** The roles as the access file names them. Each includes those before it. */
export const BUILT_IN_ROLES = ['viewer', 'operator', 'admin'] as const;
export type BuiltInRole = (typeof BUILT_IN_ROLES)[number];

const GRANT_KINDS = ['lane', 'rollout'] as const;
export type GrantKind = (typeof GRANT_KINDS)[number];

/** The right to read or to publish some configurations in a namespace, or in one of its lanes. */
export type ConfigGrant = LaneScope & {
  /** The field of the access file that gives it. */
  readonly kind: 'config' | 'publish';
  /** A name, or the beginning of names followed by a star. */
  readonly pattern: string;
};

const CONFIG_ROLE = /^(config|publish):([^/]+)\/(.+)$/;

/** What a user or a rule is given. */
export type AccessGrant = {
  /** The role that applies in all namespaces. */
  readonly role?: BuiltInRole;
  /** The store's roles for single lanes, rollouts and configurations, such as `lane:alice`. */
  readonly grants?: readonly string[];
};

/** Splits `NAME` or `NAMESPACE/NAME`. */
export function splitServiceName(text: string, ns = DEFAULT_NAMESPACE): { ns: string; name: string } {
  const slash = text.indexOf('/');
  return slash < 0 ? { ns, name: text } : { ns: text.slice(0, slash), name: text.slice(slash + 1) };
}

/** Returns `NAMESPACE/NAME`, or only `NAME` in the namespace `home`. A service's user is named in this way. */
export function joinServiceName(ns: string, name: string, home = DEFAULT_NAMESPACE): string {
  return ns === home ? name : `${ns}/${name}`;
}

/**
 * Returns the name under which a service's certificate serves: `orders.muster`, or `orders.staging.ns.muster`. TLS ignores case and gives
 * dots a meaning, so other characters than `a-z`, `0-9` and `-` are escaped: `shop.v1` has `shop_2ev1.muster`. No two services share a name.
 */
export function toServerName(ns: string, service: string): string {
  const toLabel = (text: string) =>
    text.replace(/[^a-z\d-]/g, (char) => `_${char.charCodeAt(0).toString(16)}`);
  return ns === DEFAULT_NAMESPACE
    ? `${toLabel(service)}.muster`
    : `${toLabel(service)}.${toLabel(ns)}.ns.muster`;
}

/** Returns the `toServerName` of the service whose user this would be, or `undefined` if no service can have this user. */
export function findServerName(user: string): string | undefined {
  const { ns, name } = splitServiceName(user);
  const isAdministrator = user === ROOT || user === 'admin';
  const isService = isNamespace(ns) && isServiceName(name) && joinServiceName(ns, name) === user;
  return isService && !isAdministrator ? toServerName(ns, name) : undefined;
}

/** Whether a host has the form of a `toServerName`, so that some service's certificate would be valid for it. */
export const isServerName = (host: string): boolean => /^[\w-]+(\.[\w-]+\.ns)?\.muster\.?$/i.test(host);

/** Returns the role that holds the permissions of a service's user. */
export const toServiceRole = (user: string): string => SERVICE_ROLE_PREFIX + user;

/** Returns the user whom a service's role is for, or `undefined` for a role of another kind. */
export const parseServiceRole = (role: string): string | undefined => stripPrefix(role, SERVICE_ROLE_PREFIX);

/** Returns the role that grants a lane, or a service's rollouts. `target` is `NAME` or `NAMESPACE/NAME`. */
export function toGrantRole(kind: GrantKind, target: string): string {
  const { ns, name } = splitServiceName(target);
  return `${kind}:${joinServiceName(ns, name)}`;
}

/** Returns the lane or the service that a role grants, or `undefined` for a role of another kind. */
export function parseGrantRole(role: string): { kind: GrantKind; ns: string; name: string } | undefined {
  for (const kind of GRANT_KINDS) {
    const target = stripPrefix(role, `${kind}:`);
    if (target !== undefined) return { kind, ...splitServiceName(target) };
  }
  return undefined;
}

/** The role always has the namespace, because the name of a configuration may have a slash. */
export function toConfigRole({ kind, ns, lane, pattern }: ConfigGrant): string {
  return `${kind}:${toLaneNamespace(ns, lane)}/${pattern}`;
}

/** Returns what a role grants of configurations, or `undefined` for a role of another kind. */
export function parseConfigRole(role: string): ConfigGrant | undefined {
  const [, kind, namespace, pattern] = CONFIG_ROLE.exec(role) ?? [];
  if (!namespace || !pattern) return undefined;
  return { kind: kind as ConfigGrant['kind'], ...parseLaneNamespace(namespace), pattern };
}

/** Whether a role is one that `AccessGrant.grants` can have. */
export const isGrantRole = (role: string): boolean => Boolean(parseGrantRole(role) ?? parseConfigRole(role));

/** Returns the store's roles for a grant. */
export function toStoreRoles({ role, grants = [] }: AccessGrant): readonly string[] {
  if (role === undefined) return grants;
  return [role === 'admin' ? ROOT : role, ...grants];
}

/** Whether the access file gives such a role to people and tools, under `users` or in a rule. */
export function isUserRole(role: string): boolean {
  return role === 'viewer' || role === 'operator' || role === ROOT || isGrantRole(role);
}

/** Whether a role is one of Muster's own records, which permit nothing. */
export const isInternalRole = (role: string): boolean => role.startsWith(INTERNAL_ROLE_PREFIX);

/** Whether a role is among the internal ones that are reserved for scoped tokens in front of etcd. */
export const isTokenRole = (role: string): boolean => role.startsWith(TOKEN_ROLE_PREFIX);

/** Returns the empty role that marks an issuer of scoped tokens. `id` is random, so a new user of the same name lacks the role. */
export const toIssuerRole = (id: string): string => ISSUER_ROLE_PREFIX + id;

export const isIssuerRole = (role: string): boolean => role.startsWith(ISSUER_ROLE_PREFIX);

/** Whether a role comes neither from an access file nor from Muster itself. */
export function isCustomRole(role: string): boolean {
  return !isUserRole(role) && !isInternalRole(role) && parseServiceRole(role) === undefined;
}

/** Returns a grant as one word, such as `viewer+lane:alice`. */
export function formatGrant({ role, grants = [] }: AccessGrant): string {
  return (role ? [role, ...grants] : grants).join('+');
}

/** Returns the user as whom a rule's tokens act. All people with equal grants share a user. */
export function toRuleUser(rule: AccessGrant & { readonly service?: string }): string {
  return rule.service ?? RULE_USER_PREFIX + formatGrant(rule);
}

/** Whether a user is one that people with equal grants share. */
export const isRuleUser = (user: string): boolean => user.startsWith(RULE_USER_PREFIX);

/** In front of etcd, a stand-alone gateway calls in a user's name by logging in as this second user, who has the same roles. */
export const toGatewayUser = (user: string): string => GATEWAY_USER_PREFIX + user;

export const isGatewayUser = (user: string): boolean => user.startsWith(GATEWAY_USER_PREFIX);

/** Returns the user for whom a gateway's second user stands. Any other name stays as it is. */
export const toClientUser = (user: string): string => stripPrefix(user, GATEWAY_USER_PREFIX) ?? user;

function stripPrefix(name: string, prefix: string): string | undefined {
  return name.startsWith(prefix) ? name.slice(prefix.length) : undefined;
}
