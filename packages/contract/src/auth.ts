/** Refusals, scoped tokens, and what the access file declares (docs/internals/decisions/0043-scoped-tokens.md). */

import { orElse, utf8, utf8Text } from '@muster/base';
import {
  type AccessGrant,
  type BuiltInRole,
  isRuleUser,
  joinServiceName,
  splitServiceName,
  toRuleUser,
} from './access-names.ts';
import { CONFIG_PREFIX } from './config-keys.ts';
import { KvError } from './errors.ts';
import { parseLaneNamespace } from './lane-scope.ts';
import { isPrefixPattern } from './patterns.ts';
import { DEFAULT_NAMESPACE } from './resource-names.ts';

/** Whether the error asks for a login or a permission, which shows that the cluster itself is serving. */
export function isAuthError(thrown: unknown): boolean {
  const { code } = KvError.from(thrown);
  return code === 'USER_EMPTY' || code === 'PERMISSION_DENIED';
}

/** Resolves to `undefined` if the caller lacks the login or the permission for the call. */
export async function permitted<T>(asked: Promise<T>): Promise<T | undefined> {
  try {
    return await asked;
  } catch (thrown) {
    if (isAuthError(thrown)) return undefined;
    throw thrown;
  }
}

/** Resolves with `undefined` if the call fails with this code. */
export function unless<T>(code: KvError['code'], asked: Promise<T>): Promise<T | undefined> {
  return asked.catch((thrown) => (KvError.from(thrown).code === code ? undefined : Promise.reject(thrown)));
}

/** Explains NO_SPACE, with its remedy. */
export const NO_SPACE_REMEDY =
  'the store has reached --quota-backend-bytes (alarm NOSPACE): compact it, delete what is not needed, and run `musterd ctl alarm disarm`';

/** Explains why a logout fails for a certificate or an OIDC token. */
export const NO_PASSWORD_LOGIN =
  "only the token of a login by password can be ended: a certificate or an issuer's token stays valid until it expires";

/** Whether the store has refused the credentials (HTTP 401 or 403), as opposed to being unable to answer. */
export function isRefusal(thrown: unknown): boolean {
  const { http } = KvError.from(thrown).row;
  return http === 401 || http === 403;
}

const FORWARDING_HEADERS = [
  'forwarded',
  'via',
  'x-forwarded-client-cert',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-port',
  'x-forwarded-proto',
  'x-real-ip',
];

/** Whether a proxy has forwarded the request, so that the connection's certificate says nothing of the client. Names are in lower case. */
export function isForwarded(headers: Readonly<Record<string, unknown>>): boolean {
  return FORWARDING_HEADERS.some((name) => headers[name] !== undefined);
}

/** The JOSE header of every scoped token. Its type tells it from the JWT of a login (RFC 8725, section 3.11). */
export const SCOPED_TOKEN_HEADER = { alg: 'HS256', typ: 'scoped+jwt' } as const;

const ENCODED_HEADER = 'eyJhbGciOiJIUzI1NiIsInR5cCI6InNjb3BlZCtqd3QifQ.';

/** Whether a credential claims to be a scoped token. It may still be forged or expired. */
export const isScopedToken = (token: string | undefined): token is string =>
  token?.startsWith(ENCODED_HEADER) === true;

/** Gives a grant, or the login of a service, to the tokens whose `claim` is `value` or lists it. */
export type ClaimRule = AccessGrant & {
  readonly claim: string;
  readonly value: string;
  readonly service?: string;
};

export type OidcIssuer = {
  /** It must equal a token's `iss`. */
  readonly url: string;
  readonly audience: string;
  /** The authorities that sign the issuer's certificate, as PEM. */
  readonly ca?: string | undefined;
  readonly jwksUrl?: string | undefined;
  readonly scopes?: readonly string[] | undefined;
  /** A token ends this long after its `iat`, if that is before its `exp`. */
  readonly maxAgeSeconds: number;
  readonly rules: readonly ClaimRule[];
};

/** The part of the access file that users and roles cannot express. Of two documents, the higher `version` counts. */
export type AccessDocument = {
  readonly version: number;
  /** The names under `users`. */
  readonly users: readonly string[];
  /** The `calls` of each service's user, as `NAMESPACE/NAME`. It is absent if there are no services. */
  readonly calls?: Readonly<Record<string, readonly string[]>>;
  readonly issuers: readonly OidcIssuer[];
};

/**
 * The gRPC metadata that names an impersonated user, in percent-encoding. The token of such a call begins with the same text, so that a
 * server or a proxy that ignores the metadata refuses the call, and does not run it with the impersonator's permissions.
 */
export const IMPERSONATE_METADATA = 'muster-impersonate';

export const NO_ACCESS: AccessDocument = { version: 0, users: [], issuers: [] };

/** Whether the access file gives a user the roles of a person or a tool, rather than those of a service. */
export const isPerson = (user: string, access: AccessDocument): boolean =>
  isRuleUser(user) || access.users.includes(user);

export const encodeAccess = (document: AccessDocument): Uint8Array => utf8(JSON.stringify(document));

/** Returns the newest document among the permissions of `ACCESS_ROLE`. There are two while one replaces the other. */
export function decodeAccess(permissions: readonly { readonly key: Uint8Array }[]): AccessDocument {
  let newest = NO_ACCESS;
  for (const { key } of permissions) {
    const document = orElse(() => JSON.parse(utf8Text(key)), undefined);
    const isWhole = Array.isArray(document?.users) && Array.isArray(document.issuers);
    if (isWhole && document.version > newest.version) newest = document;
  }
  return newest;
}

/** Returns the users as whom a token may act: that of `matchRule`, and then those of its other rules with grants. */
export function matchUsers(rules: readonly ClaimRule[], claims: object): string[] {
  const granting = rules.filter((rule) => rule.grants && matchRule([rule], claims));
  return [...new Set([matchRule(rules, claims) ?? [], granting].flat().map(toRuleUser))];
}

/** Returns the matching rule that permits most. An operator may do all that a service may, and a viewer may not. */
export function matchRule(rules: readonly ClaimRule[], claims: object): ClaimRule | undefined {
  const matching = rules.filter(({ claim, value }) => readClaim(claims, claim).includes(value));
  for (const role of ['admin', 'operator', undefined, 'viewer']) {
    const rule = matching.find((candidate) => candidate.role === role && (role ?? candidate.service));
    if (rule) return rule;
  }
  return matching[0];
}

/** Returns a claim's values as text. A dot leads into an object, or belongs to a name, as in `kubernetes.io.namespace`. */
export function readClaim(claims: object, path: string): string[] {
  // Some issuers let people enter any address.
  const { email_verified: isVerified } = claims as { readonly email_verified?: unknown };
  if (path === 'email' && String(isVerified) !== 'true') return [];
  return Object.entries(claims).flatMap(([name, value]) => {
    if (name === path)
      return [value].flat().flatMap((item) => (typeof item === 'object' ? [] : String(item)));
    const leadsOn = path.startsWith(`${name}.`) && typeof value === 'object' && value !== null;
    return leadsOn ? readClaim(value, path.slice(name.length + 1)) : [];
  });
}

const SERVICE_KEY = /^\/muster\/([^/]+)\/services\/([^/]*)(\/.)?/;
const CHECK_KEY = /^\/muster(?:\/_health|-secrets)\/checks\/([^/]+)\/([^/]+)\//;
const CONFIG_KEY = /^config\/(?:@([^/]+)\/)?([^@]*[^@/])(?:@|$)/;
const SECRET_CONFIG_KEY = /^\/muster-secrets\/configs\/([^/]+)\/(.+)/;
const SHOWN_CHARS = 200;

/**
 * Returns the line of the access file that would let `user` read or write a key. `hasRole` says that the user is a person
 * rather than a service. Without a user, the line is about some service `NAME`.
 */
export function suggestAccessLine(
  access: 'read' | 'write',
  key: string,
  user?: string,
  hasRole = false,
): string {
  const shownKey = key.slice(0, SHOWN_CHARS);
  const [, namespace = DEFAULT_NAMESPACE, name, instance] = SERVICE_KEY.exec(shownKey) ?? [];
  const { ns, lane } = parseLaneNamespace(namespace);
  const configLine = suggestConfigLine(access, shownKey, user, hasRole);
  if (configLine) return configLine;

  const roleLine = suggestUserLine(`role: ${findLeastRole(access, key)}`, user);
  if (hasRole) return lane ? suggestGrantLine('lanes', ns, lane, user) : roleLine;

  const field = suggestField(access, shownKey, user);
  const line = field ? `services: { ${user ?? 'NAME'}: { ${field} } }` : roleLine;
  if (lane) return field && user ? line : suggestGrantLine('lanes', ns, lane);

  // A registration begins by reading its instance.
  const mayBeRegistering = access === 'write' || instance !== undefined;
  if (!name || !mayBeRegistering) return line;
  const owner = joinServiceName(ns, name);
  return `${line}. To register, log in as ${owner} instead, with services: { ${owner}: {} }`;
}

/** Returns the line with `config` or `publish` that permits the access, if the key is that of a layer or of a secret. */
function suggestConfigLine(
  access: 'read' | 'write',
  key: string,
  user: string | undefined,
  hasRole: boolean,
): string | undefined {
  const secret = SECRET_CONFIG_KEY.exec(key);
  const [, namespace = DEFAULT_NAMESPACE, name] = secret ?? CONFIG_KEY.exec(key) ?? [];
  if (name === undefined || (secret && (hasRole || access === 'write'))) return undefined;

  const { ns, lane } = parseLaneNamespace(namespace);
  const home = hasRole ? DEFAULT_NAMESPACE : splitServiceName(user ?? '').ns;
  const isOwn = lane === undefined && (ns === home || (ns === DEFAULT_NAMESPACE && access === 'read'));
  const names = `[${/^\w[\w./-]*$/.test(name) ? name : JSON.stringify(name)}]`;
  const scope = lane === undefined ? ns : `${ns}/${lane}`;
  const field = `${access === 'read' ? 'config' : 'publish'}: ${isOwn ? names : `{ ${scope}: ${names} }`}`;

  if (hasRole) return suggestUserLine(field, user);
  return `services: { ${user ?? 'NAME'}: { ${field} } }`;
}

function findLeastRole(access: 'read' | 'write', key: string): BuiltInRole {
  const isRegistry = key.startsWith('/muster/') || key.startsWith(CONFIG_PREFIX) || CHECK_KEY.test(key);
  if (!isRegistry) return 'admin';

  const isSecret = key.startsWith('/muster-');
  return access === 'read' && !isSecret ? 'viewer' : 'operator';
}

/** Returns the line of the access file that gives `user` a field, such as `role: admin`. */
export function suggestUserLine(field: string, user = 'NAME'): string {
  if (isRuleUser(user)) return `${field}, in a rule of the token's issuer`;
  return `users: { ${user}: { ${field} } }`;
}

/** Returns the line of the access file that gives `user` one lane, or the rollouts of one service. */
export const suggestGrantLine = (field: string, ns = DEFAULT_NAMESPACE, name = '', user?: string): string =>
  suggestUserLine(`${field}: [${joinServiceName(ns, name)}]`, user);

/** Returns the field of a service's line that would permit the access, if there is such a field. */
function suggestField(access: 'read' | 'write', key: string, user: string | undefined): string | undefined {
  const own = splitServiceName(user ?? '');
  const isOwn = (ns?: string, name?: string) => user === undefined || (ns === own.ns && name === own.name);

  const [, namespace, name] = SERVICE_KEY.exec(key) ?? [];
  if (namespace !== undefined) {
    const { ns, lane } = parseLaneNamespace(namespace);
    if (lane !== undefined) return isOwn(ns, name) ? `lanes: [${lane}]` : undefined;
    return access === 'read'
      ? suggestCallsField(ns, key.endsWith(`/services/${name}`) ? `${name}*` : `${name}`, own.ns)
      : undefined;
  }

  const [, checkedNs, checked] = CHECK_KEY.exec(key) ?? [];
  if (checked !== undefined) return isOwn(checkedNs, checked) ? 'checks: true' : undefined;

  return suggestKeyField(key);
}

function suggestCallsField(ns: string, pattern: string, home: string): string {
  const called = joinServiceName(ns, pattern, home);
  // YAML reads a bare asterisk as an alias.
  return isPrefixPattern(pattern) ? `calls: ["${called}"]` : `calls: [${called}]`;
}

function suggestKeyField(key: string): string | undefined {
  if (key.startsWith(CONFIG_PREFIX)) return undefined;

  const isWholeStore = key === '' || key === '\0';
  return isWholeStore || key.startsWith('/muster') ? undefined : `keys: [${JSON.stringify(key)}]`;
}
