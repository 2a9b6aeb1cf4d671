/** Reads the access file (docs/reference/access.md), and translates it into permissions on keys. */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { nearest, orElse, prefixEnd, utf8 } from '@muster/base';
import {
  type AccessGrant,
  BUILT_IN_ROLES,
  type BuiltInRole,
  type ClaimRule,
  CONFIG_PREFIX,
  type ConfigGrant,
  DEFAULT_NAMESPACE,
  type GrantKind,
  isGatewayUser,
  isLaneName,
  isLoopback,
  isNamespace,
  isRuleUser,
  isServiceName,
  isServicePattern,
  joinServiceName,
  type OidcIssuer,
  parseConfigRole,
  parseGrantRole,
  parsePrefix,
  parseSeconds,
  parseUrl,
  ROOT,
  splitServiceName,
  toConfigRole,
  toGrantRole,
  toLaneNamespace,
} from '@muster/contract';
import type { Permission, PermissionType } from '@muster/kv';
import {
  CHECK_INDEX_PREFIX,
  CHECK_SECRETS_PREFIX,
  REGISTRY_PREFIX,
  servicesPrefix,
  toOriginKey,
  toRulesKey,
} from '@muster/services';
import { refuseFile } from '../../process/failure.ts';
import { readInputFile } from '../../process/input-file.ts';
import { isMap, parseYamlFile } from '../../process/yaml-file.ts';
import { addLanes, isConfigPattern, permitConfigs, permitSecrets } from './config-permissions.ts';

export type AccessFile = {
  /** The permissions of each service, by the name of its user. */
  readonly services: ReadonlyMap<string, readonly Permission[]>;
  /** What each service calls, as `NAMESPACE/NAME`. */
  readonly calls: Readonly<Record<string, readonly string[]>>;
  readonly users: ReadonlyMap<string, AccessGrant>;
  readonly issuers: readonly OidcIssuer[];
};

/** A kubelet replaces a token within a day, however long it lasts. */
const MAX_AGE = '48h';

const permit = (type: PermissionType, prefix: string): Permission => ({
  type,
  key: utf8(prefix),
  rangeEnd: prefixEnd(utf8(prefix)),
});

/** `admin` is the store's role root. The headers of checks are secrets, which an operator may replace but not read. */
export const ROLE_PERMISSIONS: Readonly<Record<Exclude<BuiltInRole, 'admin'>, readonly Permission[]>> = {
  viewer: [permit('read', REGISTRY_PREFIX), permit('read', CONFIG_PREFIX)],
  operator: [
    permit('readwrite', REGISTRY_PREFIX),
    permit('readwrite', CONFIG_PREFIX),
    permit('write', CHECK_SECRETS_PREFIX),
  ],
};

const GRANT_FIELDS = ['role', 'lanes', 'rollouts', 'config', 'publish'];
const SERVICE_FIELDS = ['calls', 'config', 'publish', 'keys', 'lanes', 'checks', 'sync'];
const ANY_GRANT = 'role, lanes, rollouts, config or publish';

/** Returns the permissions of a role such as `lane:alice`, `rollout:staging/orders` or `publish:staging/*`. */
export function listGranted(role: string, { calls }: AccessFile): Permission[] {
  const configs = parseConfigRole(role);
  if (configs) return permitConfigs(configs);

  const granted = parseGrantRole(role);
  if (!granted) return [];

  const { kind, ns, name } = granted;
  if (kind === 'rollout')
    return [permitCall(`${ns}/${name}`), { type: 'readwrite', key: toRulesKey({ ns, service: name }) }];

  const called = Object.entries(calls).flatMap(([user, to]) => (splitServiceName(user).ns === ns ? to : []));
  const found = [`${ns}/*`, ...called.filter((service) => !service.startsWith(`${ns}/`))];
  return [permit('readwrite', servicesPrefix(toLaneNamespace(ns, name))), ...found.map(permitCall)];
}

function permitCall(called: string): Permission {
  const { ns, name } = splitServiceName(called);
  return permit('read', servicesPrefix(ns, name));
}

/** An item of `keys` is a prefix with or without its star. */
const toKeyPrefix = (text: string): string => parsePrefix(text) ?? text;

function isKeyPrefix(text: string): boolean {
  const prefix = toKeyPrefix(text);
  return !prefix.includes('*') && !prefix.startsWith('/muster') && !'/muster'.startsWith(prefix);
}

/** Returns the permissions that one line under `services` gives, and ignores its mistakes. */
export const permitService = (user: string, line: object): Permission[] =>
  new Reader('.').readService(user, line);

/** Throws a `CommandFailure`. */
export function readAccessFile(path: string): AccessFile {
  return parseAccessFile(readInputFile(path), path, dirname(path));
}

/** Throws a `CommandFailure` that lists what is wrong in the whole file. The files that it names are relative to `folder`. */
export function parseAccessFile(text: string, file: string, folder: string): AccessFile {
  const reader = new Reader(folder);
  const root = parseYamlFile(text, file);
  // An empty file would remove everything.
  if (!isMap(root))
    throw refuseFile(file, ['expected a map such as services: { orders: { calls: [payments] } }']);

  const fields = reader.readFields('the file', root, ['services', 'users', 'issuers']);
  const services = new Map(
    reader
      .readEntries('services', fields.services)
      .map(([name, line]) => [name, reader.readService(name, line)]),
  );
  const users = new Map(
    reader.readEntries('users', fields.users).map(([name, line]) => [name, reader.readUser(name, line)]),
  );
  for (const name of users.keys())
    if (services.has(name)) reader.problems.push(`users.${name}: that is the name of a service too`);

  const issuers = reader
    .readList('issuers', fields.issuers)
    .map((issuer, i) => reader.readIssuer(`issuers[${i}]`, issuer));
  checkIssuers(reader, issuers, services);

  if (reader.problems.length > 0) throw refuseFile(file, reader.problems);
  return { services, calls: reader.calls, users, issuers };
}

/** Notes the issuers that are listed twice, and the rules that name an unknown service. */
function checkIssuers(
  reader: Reader,
  issuers: readonly OidcIssuer[],
  services: AccessFile['services'],
): void {
  for (const [i, issuer] of issuers.entries()) {
    if (issuers.findIndex((other) => isSameIssuer(other, issuer)) < i)
      reader.problems.push(`issuers[${i}]: this url and audience are listed twice: put their rules together`);
    for (const [j, { service }] of issuer.rules.entries())
      if (service && !services.has(service))
        reader.problems.push(`issuers[${i}].rules[${j}].service: ${service} is not listed under services`);
  }
}

export const isSameIssuer = (a: OidcIssuer, b: OidcIssuer): boolean =>
  a.url === b.url && a.audience === b.audience;

/** Its methods note a problem and return something harmless, so that one run finds all problems. */
class Reader {
  readonly problems: string[] = [];
  readonly calls: Record<string, string[]> = {};
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  readService(user: string, line: unknown): Permission[] {
    const at = `services.${user}`;
    const { ns, name } = splitServiceName(user);
    this.#expect(
      at,
      isNamespace(ns) && isServiceName(name) && user === joinServiceName(ns, name),
      'a name such as orders, or staging/orders outside the default namespace',
    );
    this.#expect(at, !isGatewayUser(user), 'another namespace, because gateways name their users so');
    this.#expect(at, user !== ROOT, 'another name, because the user root may do everything');
    const fields = this.readFields(at, line, SERVICE_FIELDS);
    const readTexts = (field: string, isValid: (text: string) => boolean, expected: string) =>
      this.readList(`${at}.${field}`, fields[field]).map((item) =>
        this.#readText(`${at}.${field}`, item, expected, isValid),
      );
    const isCallable = (text: string) => {
      const called = splitServiceName(text);
      return isNamespace(called.ns) && isServicePattern(called.name);
    };
    const calls = readTexts(
      'calls',
      isCallable,
      'names of services, as NAME, NAMESPACE/NAME or a prefix such as "payments-*"',
    );
    this.calls[user] = calls.map((called) => (called.includes('/') ? called : `${ns}/${called}`)).sort();
    this.#expect(`${at}.checks`, typeof (fields.checks ?? false) === 'boolean', 'true or false');
    const imported = readTexts('sync', isServicePattern, 'services, or prefixes such as "payments-*"');
    const lanes = readTexts('lanes', isLaneName, 'names of lanes');
    const configs = addLanes(
      this.#readConfigGrants(at, fields, ns),
      lanes.map((lane) => ({ ns, lane })),
    );

    return [
      ...(fields.sync ? [permit('read', servicesPrefix(ns)), permit('readwrite', toOriginKey(ns, ''))] : []),
      ...this.calls[user].map(permitCall),
      ...configs.flatMap(permitConfigs),
      ...configs.filter(({ kind }) => kind === 'config').flatMap(permitSecrets),
      ...[undefined, ...lanes].map((lane) =>
        permit('readwrite', servicesPrefix(toLaneNamespace(ns, lane), name)),
      ),
      ...readTexts('keys', isKeyPrefix, 'prefixes of keys outside /muster, with a star only at the end').map(
        (text) => permit('readwrite', toKeyPrefix(text)),
      ),
      ...imported.map((service) => permit('readwrite', servicesPrefix(ns, service))),
      ...(fields.checks ? [CHECK_INDEX_PREFIX, CHECK_SECRETS_PREFIX] : []).map((prefix) =>
        permit('readwrite', `${prefix}${ns}/${name}/`),
      ),
    ];
  }

  readUser(name: string, line: unknown): AccessGrant {
    const at = `users.${name}`;
    this.#expect(
      at,
      name !== '' && !isRuleUser(name) && !isGatewayUser(name),
      'the common name of a certificate',
    );
    this.#expectExact(at, name);
    const grant = this.#readGrant(at, this.readFields(at, line, GRANT_FIELDS));
    this.#expect(at, Object.keys(grant).length > 0, ANY_GRANT);
    this.#expect(`${at}.role`, name !== ROOT || grant.role === 'admin', 'admin, which root always is');
    return grant;
  }

  readIssuer(at: string, line: unknown): OidcIssuer {
    const fields = this.readFields(at, line, [
      'url',
      'audience',
      'ca',
      'jwksUrl',
      'scopes',
      'maxAge',
      'rules',
    ]);
    const { ca, jwksUrl, scopes, maxAge = MAX_AGE } = fields;
    const isSafe = (text: string) =>
      parseUrl(text) !== undefined &&
      (text.startsWith('https://') || (text.startsWith('http://') && isLoopback(text)));
    const readUrl = (field: string) =>
      this.#readText(`${at}.${field}`, fields[field], 'an https URL', isSafe);
    const maxAgeSeconds = parseSeconds(String(maxAge)) ?? 0;
    this.#expect(`${at}.maxAge`, maxAgeSeconds > 0, 'a duration such as 12h');
    for (const field of ['url', 'audience', 'jwksUrl', 'scopes'])
      this.#expectExact(`${at}.${field}`, fields[field]);
    const rules = this.readList(`${at}.rules`, fields.rules).map((rule, i) =>
      this.#readRule(`${at}.rules[${i}]`, rule),
    );
    return {
      url: readUrl('url'),
      audience: this.#readText(
        `${at}.audience`,
        fields.audience,
        'the aud of the tokens that are meant for this registry',
      ),
      ...(ca !== undefined && { ca: this.#readAuthorities(`${at}.ca`, ca) }),
      ...(jwksUrl !== undefined && { jwksUrl: readUrl('jwksUrl') }),
      ...(scopes !== undefined && {
        scopes: this.readList(`${at}.scopes`, scopes).map((scope) =>
          this.#readText(`${at}.scopes`, scope, 'names of scopes'),
        ),
      }),
      maxAgeSeconds,
      rules,
    };
  }

  #readRule(at: string, line: unknown): ClaimRule {
    const fields = this.readFields(at, line, ['claim', 'value', 'service', ...GRANT_FIELDS]);
    const { claim, value, service } = fields;
    const grant = this.#readGrant(at, fields);
    const isEmpty = Object.keys(grant).length === 0;
    this.#expect(at, isEmpty !== (service === undefined), `either service, or ${ANY_GRANT}`);
    for (const field of ['claim', 'value']) this.#expectExact(`${at}.${field}`, fields[field]);
    const match = {
      claim: this.#readText(`${at}.claim`, claim, 'the name of a claim, such as sub or groups'),
      value: this.#readText(`${at}.value`, typeof value === 'boolean' ? String(value) : value, 'a text'),
    };
    if (service === undefined) return { ...match, ...grant };
    return { ...match, service: this.#readText(`${at}.service`, service, 'a name') };
  }

  #readGrant(at: string, fields: Readonly<Record<string, unknown>>): AccessGrant {
    const read = (kind: GrantKind, isName: (name: string) => boolean) => {
      const isValid = (text: string) =>
        isNamespace(splitServiceName(text).ns) && isName(splitServiceName(text).name);
      return this.readList(`${at}.${kind}s`, fields[`${kind}s`])
        .map((item) => this.#readText(`${at}.${kind}s`, item, 'names, as NAME or NAMESPACE/NAME', isValid))
        .map((name) => toGrantRole(kind, name));
    };
    const laneRoles = read('lane', isLaneName);
    const lanes = laneRoles
      .flatMap((role) => parseGrantRole(role) ?? [])
      .map(({ ns, name }) => ({ ns, lane: name }));
    const configRoles = addLanes(this.#readConfigGrants(at, fields, DEFAULT_NAMESPACE), lanes).map(
      toConfigRole,
    );

    const grants = [...new Set([...laneRoles, ...read('rollout', isServiceName), ...configRoles])].sort();
    const given = fields.role === undefined ? {} : { role: this.#readRole(`${at}.role`, fields.role) };
    // An admin lacks nothing, and the check for a lockout knows its tokens as the user role:admin.
    return grants.length === 0 || given.role === 'admin' ? given : { ...given, grants };
  }

  /** Reads `config` and `publish`. Each is a list for the namespace `home`, or a map of lists by `NAMESPACE` or `NAMESPACE/LANE`. */
  #readConfigGrants(at: string, fields: Readonly<Record<string, unknown>>, home: string): ConfigGrant[] {
    return (['config', 'publish'] as const).flatMap((kind) => {
      const given = fields[kind];
      if (!isMap(given))
        return this.#readPatterns(`${at}.${kind}`, given).map((pattern) => ({ kind, ns: home, pattern }));

      return Object.entries(given).flatMap(([scope, list]) => {
        const [ns = '', lane, ...rest] = scope.split('/');
        const isScope = isNamespace(ns) && (lane === undefined || isLaneName(lane)) && rest.length === 0;
        this.#expect(
          `${at}.${kind}`,
          isScope,
          `a NAMESPACE or a NAMESPACE/LANE, without a star, got ${JSON.stringify(scope)}`,
        );
        return this.#readPatterns(`${at}.${kind}.${scope}`, list).map((pattern) => ({
          kind,
          ns,
          lane,
          pattern,
        }));
      });
    });
  }

  #readPatterns(at: string, list: unknown): string[] {
    const expected = 'names of configurations, with a star only at the end, as in "tenants/*"';
    return this.readList(at, list).map((item) => this.#readText(at, item, expected, isConfigPattern));
  }

  #readRole(at: string, role: unknown): BuiltInRole {
    const isRole = (text: string) => BUILT_IN_ROLES.includes(text as BuiltInRole);
    return this.#readText(at, role, `one of ${BUILT_IN_ROLES.join(', ')}`, isRole) as BuiltInRole;
  }

  /** Only certificates are kept, in case the file has a private key too. */
  #readAuthorities(at: string, given: unknown): string {
    const text = this.#readText(at, given, 'a PEM file');
    const pem = text.includes('-----BEGIN')
      ? text
      : orElse(() => readFileSync(resolve(this.#folder, text), 'utf8'), '');
    const certificates = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
    const isValid =
      certificates.length > 0 &&
      certificates.every((certificate) => orElse(() => new X509Certificate(certificate), undefined));
    this.#expect(at, text === '' || isValid, "a readable PEM file of the issuer's authorities, or its text");
    return certificates.join('\n');
  }

  readFields(at: string, value: unknown, names: readonly string[]): Readonly<Record<string, unknown>> {
    const entries = this.readEntries(at, value, `a map with ${names.join(', ')}`);
    for (const [name] of entries) {
      const near = nearest(name, names);
      if (!names.includes(name))
        this.problems.push(
          `${at}: there is no field ${name}${near ? `; did you mean ${near}?` : `, only ${names.join(', ')}`}`,
        );
    }
    return Object.fromEntries(entries);
  }

  readEntries(at: string, value: unknown, expected = 'a map by name'): [string, unknown][] {
    this.#expect(at, isMap(value ?? {}), expected);
    return isMap(value) ? Object.entries(value) : [];
  }

  readList(at: string, value: unknown): readonly unknown[] {
    this.#expect(at, Array.isArray(value ?? []), 'a list, as in [a, b]');
    return Array.isArray(value) ? value : [];
  }

  #readText(at: string, value: unknown, expected: string, isValid = (_: string) => true): string {
    const isText = typeof value === 'string' && value !== '' && isValid(value);
    const advice = typeof value === 'number' ? ': put it in quotes' : '';
    this.#expect(at, isText, `${expected}, got ${JSON.stringify(value) ?? 'nothing'}${advice}`);
    return isText ? value : '';
  }

  /** A star would pass for a prefix in a field that is compared exactly, and then match nothing. */
  #expectExact(at: string, given: unknown): void {
    const hasStar = [given].flat().some((text) => typeof text === 'string' && text.includes('*'));
    this.#expect(at, !hasStar, `no star, because this field takes no prefix, got ${JSON.stringify(given)}`);
  }

  #expect(at: string, holds: boolean, expected: string): void {
    if (!holds) this.problems.push(`${at}: expected ${expected}`);
  }
}
