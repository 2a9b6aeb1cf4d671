/** Works out the changes of users and roles that make the store what an access file declares. */
import { equalBytes, hex } from '@muster/base';
import {
  ACCESS_ROLE,
  type AccessDocument,
  decodeAccess,
  encodeAccess,
  formatGrant,
  isCustomRole,
  isGrantRole,
  isInternalRole,
  isRuleUser,
  isTokenRole,
  isUserRole,
  parseServiceRole,
  ROOT,
  toRuleUser,
  toServiceRole,
  toStoreRoles,
} from '@muster/contract';
import type { EtcdApi, EtcdCallOptions, Permission } from '@muster/kv';
import { CommandFailure } from '../../process/failure.ts';
import { type AccessFile, isSameIssuer, listGranted, ROLE_PERMISSIONS } from './access-file.ts';
import { describeRange, wordPermissions, wordRoles } from './words.ts';

export type AuthState = {
  /** The roles of each user. */
  readonly users: ReadonlyMap<string, readonly string[]>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
};

type Change =
  | 'userAdd'
  | 'userDelete'
  | 'userGrantRole'
  | 'userRevokeRole'
  | 'roleAdd'
  | 'roleDelete'
  | 'roleGrantPermission'
  | 'roleRevokePermission';

/** The calls by which a plan changes a cluster, or a backup. */
export type AuthWriter = {
  readonly [Name in Change]: (...args: Parameters<EtcdApi[Name]>) => Promise<unknown>;
};

type Write = (api: AuthWriter, options: EtcdCallOptions) => Promise<unknown>;

/** What happens to one entry of the file. */
type AccessStep = {
  readonly kind: 'role' | 'service' | 'user' | 'issuer';
  readonly name: string;
  readonly result: 'created' | 'changed' | 'unchanged' | 'removed' | 'not removed';
  /** Each begins with `+` or `-`. They are in the file's words, as far as it has some for them. */
  readonly changes: readonly string[];
};

type AccessWarning = {
  /** A service has more roles than its line gives it, a user's calls count for nothing, or the file has left out root. */
  readonly kind: 'extra-roles' | 'ignored-calls' | 'root-stays';
  readonly text: string;
};

export type AccessPlan = {
  readonly steps: readonly AccessStep[];
  readonly warnings: readonly AccessWarning[];
  /** The users who have left the file and keep access, each with the roles that were given by hand. */
  readonly remaining: ReadonlyMap<string, readonly string[]>;
  /** In this order nobody lacks, at any moment, a permission that both the old and the new file give. */
  readonly writes: readonly Write[];
  /** The users who lose the role root. */
  readonly demoted: ReadonlySet<string>;
  readonly document: AccessDocument;
};

const identifyRange = ({ key, rangeEnd }: Permission): string =>
  `${hex(key)} ${hex(rangeEnd ?? new Uint8Array())}`;

/** The store keeps only the last of two permissions on one range, so those of different types become one. */
function mergeByRange(permissions: readonly Permission[]): Map<string, Permission> {
  const merged = new Map<string, Permission>();
  for (const permission of permissions) {
    const range = identifyRange(permission);
    const isMixed = (merged.get(range) ?? permission).type !== permission.type;
    merged.set(range, isMixed ? { ...permission, type: 'readwrite' } : permission);
  }
  return merged;
}

/** Throws a `CommandFailure` if a role that the file needs belongs to somebody else, or if a service would have the role root. */
export function planAccess(file: AccessFile, state: AuthState): AccessPlan {
  const before = decodeAccess(state.roles.get(ACCESS_ROLE) ?? []);
  const planner = new Planner(state);
  const planning = { file, state, before, planner };
  const grantees = [...file.users.values(), ...file.issuers.flatMap(({ rules }) => rules)];
  const grants = grantees.flatMap((grantee) => grantee.grants ?? []);

  const steps = [
    ...planRoles(planning, grants),
    ...planUsers(planning),
    ...planIssuers(planning),
    ...planUnlisted(planning),
  ];
  const document = buildDocument(planning);
  pruneRuleUsers(planning, document);
  steps.push(...pruneGrantRoles(planning, grants));
  const writes = planner.takeWrites();

  // The document comes last, so that a run that was cut short still knows what it has to remove.
  planDocument(planning, document);
  writes.push(...planner.takeWrites());

  return {
    steps,
    warnings: [...listWarnings(planning), ...planner.warnings],
    remaining: planner.remaining,
    writes,
    demoted: planner.demoted,
    document,
  };
}

type Planning = {
  /** What the store should become. */
  readonly file: AccessFile;
  /** The users and roles that the store has now. */
  readonly state: AuthState;
  /** The document of the file that was applied last. */
  readonly before: AccessDocument;
  /** Collects the writes of all steps. */
  readonly planner: Planner;
};

function toStep(
  kind: AccessStep['kind'],
  name: string,
  existed: boolean,
  changes: readonly string[],
): AccessStep {
  if (!existed) return { kind, name, result: 'created', changes };
  return { kind, name, result: changes.length > 0 ? 'changed' : 'unchanged', changes };
}

function planRoles({ file, state, before, planner }: Planning, grants: readonly string[]): AccessStep[] {
  const granted = Object.fromEntries(grants.map((role) => [role, listGranted(role, file)]));
  return Object.entries({ ...ROLE_PERMISSIONS, ...granted }).flatMap(([name, permissions]) => {
    const own = permissions.map(describeRange);
    if (
      before.version === 0 &&
      state.roles.get(name)?.some((permission) => !own.includes(describeRange(permission)))
    )
      throw new CommandFailure(
        `nothing was written, because the built-in role ${name} would replace one of yours: give its users another role, and delete it`,
      );
    const changes = planner.putRole(name, permissions);
    if (changes.length === 0) return [];
    // The name of a new role says what it permits.
    return state.roles.has(name) ? toStep('role', name, true, changes) : toStep('role', name, false, []);
  });
}

function planUsers({ file, state, before, planner }: Planning): AccessStep[] {
  const services = [...file.services].map(([name, permissions]) => {
    const role = toServiceRole(name);
    const wasUser = before.users.includes(name);
    if (state.users.get(name)?.includes(ROOT) && !wasUser)
      throw new CommandFailure(
        `nothing was written, because the service ${name} would log in as the user ${name}, who may do everything: give the service another name or a namespace, or take the role root from that user`,
      );
    const changes = [...planner.putRole(role, permissions), ...planner.putUser(name, [role], wasUser)];
    const existed = state.roles.has(role);
    const words = changes.length > 0 ? wordPermissions(name, state.roles.get(role) ?? [], permissions) : [];
    // Only a change by hand, such as a deleted user, has no words in the file.
    return toStep('service', name, existed, existed && words.length === 0 ? changes : words);
  });
  const users = [...file.users].map(([name, grant]) =>
    toStep('user', name, state.users.has(name), planner.putUser(name, toStoreRoles(grant), true)),
  );
  return [...services, ...users];
}

function planIssuers({ file, before, planner }: Planning): AccessStep[] {
  return file.issuers.map((issuer) => {
    const old = before.issuers.find((known) => isSameIssuer(known, issuer));
    const changes = compareLines(listLines(old), listLines(issuer));
    for (const rule of issuer.rules) {
      const user = toRuleUser(rule);
      if (!rule.service && planner.putUser(user, toStoreRoles(rule), false).length > 0)
        changes.push(`+user ${user}`);
    }
    return toStep('issuer', issuer.url, old !== undefined, changes);
  });
}

/** Removes the services, users and issuers of the former file that this one does not list. */
function planUnlisted(planning: Planning): AccessStep[] {
  const { file, state, before, planner } = planning;
  const unlisted = before.users.filter((name) => !file.services.has(name) && !file.users.has(name));
  if (unlisted.includes(ROOT))
    planner.warnings.push({
      kind: 'root-stays',
      text: 'root stays, because no file can remove it: user passwd root ends the use of its password',
    });
  const users = unlisted.filter((name) => name !== ROOT);
  const issuers = before.issuers.filter((old) => !file.issuers.some((issuer) => isSameIssuer(issuer, old)));
  const services = [...state.roles.keys()]
    .flatMap((role) => parseServiceRole(role) ?? [])
    .filter((name) => !file.services.has(name));
  const toUserRemoval = (kind: AccessStep['kind'], name: string, changes: readonly string[]): AccessStep =>
    planner.remaining.has(name)
      ? { kind, name, result: 'not removed', changes }
      : toRemoval(kind, name, changes);
  return [
    ...services.map((name) => toUserRemoval('service', name, deleteService(planning, name))),
    ...users.map((name) => toUserRemoval('user', name, planner.deleteUser(name))),
    ...issuers.map(({ url }) => toRemoval('issuer', url, [])),
  ];
}

function toRemoval(kind: AccessStep['kind'], name: string, changes: readonly string[]): AccessStep {
  return { kind, name, result: 'removed', changes };
}

function deleteService({ file, state, planner }: Planning, name: string): string[] {
  const role = toServiceRole(name);
  const ofUser = file.users.has(name) ? [] : planner.deleteUser(name, (held) => held === role);
  // The empty role tells the next run that the user still has to go.
  if (planner.remaining.has(name)) planner.putRole(role, []);
  else planner.deleteRole(role);
  return [...wordPermissions(name, state.roles.get(role) ?? [], []), ...ofUser];
}

function pruneRuleUsers({ state, planner }: Planning, document: AccessDocument): void {
  const needed = document.issuers.flatMap(({ rules }) => rules.map(toRuleUser));
  for (const name of state.users.keys())
    if (isRuleUser(name) && !needed.includes(name)) planner.deleteUser(name);
}

function pruneGrantRoles({ state, planner }: Planning, grants: readonly string[]): AccessStep[] {
  const unused = [...state.roles.keys()].filter((role) => isGrantRole(role) && !grants.includes(role));
  for (const role of unused) planner.deleteRole(role);
  return unused.map((role) => toRemoval('role', role, []));
}

/** Returns the new document, which still has the version of the old one. A user who could not be removed stays in it for the next run. */
function buildDocument({ file, before, planner }: Planning): AccessDocument {
  const remaining = before.users.filter((name) => planner.remaining.has(name));
  const calls = Object.entries(file.calls).sort();
  return {
    version: before.version,
    users: [...file.users.keys(), ...remaining].sort(),
    ...(calls.length > 0 && { calls: Object.fromEntries(calls) }),
    issuers: file.issuers,
  };
}

function planDocument({ before, planner }: Planning, document: AccessDocument): void {
  const isSame = before.version > 0 && equalBytes(encodeAccess(document), encodeAccess(before));
  const version = isSame ? before.version : before.version + 1;
  planner.putRole(ACCESS_ROLE, [{ type: 'read', key: encodeAccess({ ...document, version }) }]);
}

function listWarnings({ file, state, before }: Planning): AccessWarning[] {
  return [...state.users].flatMap(([name, roles]): AccessWarning | [] => {
    if (
      roles.some(isCustomRole) &&
      file.services.size > 0 &&
      !file.services.has(name) &&
      !file.users.has(name)
    )
      return {
        kind: 'ignored-calls',
        text: `drains and rollouts ignore the calls of ${name}: if it calls services, list it under services`,
      };
    const others = (file.services.has(name) ? roles : [])
      .filter((role) => role !== toServiceRole(name) && !isInternalRole(role))
      .filter((role) => !before.users.includes(name) || !isUserRole(role));
    if (others.length === 0) return [];
    return {
      kind: 'extra-roles',
      text: `${name} may do more than its line says, by the role ${others.join(' and ')}: user revoke-role takes that away`,
    };
  });
}

function listLines(issuer: AccessDocument['issuers'][number] | undefined): string[] {
  const { url: _, rules = [], ca, ...settings } = issuer ?? {};
  return [
    ...Object.entries(settings).map(([name, value]) => `${name} ${value}`),
    ...(ca ? [`ca …${ca.replace(/-----.*?-----|\s/g, '').slice(-12)}`] : []),
    ...rules.map((rule) => `${rule.claim}=${rule.value} is ${rule.service ?? formatGrant(rule)}`),
  ];
}

const compareLines = (old: readonly string[], now: readonly string[]): string[] => [
  ...now.filter((line) => !old.includes(line)).map((line) => `+${line}`),
  ...old.filter((line) => !now.includes(line)).map((line) => `-${line}`),
];

/** etcd changes the type of only the first range that begins with a key. Any other would keep its former type too. */
function sharesKey(permission: Permission, others: readonly Permission[]): boolean {
  const range = identifyRange(permission);
  return others.some((other) => equalBytes(other.key, permission.key) && identifyRange(other) !== range);
}

function toGrant(name: string, permission: Permission): Write {
  return (api, options) => api.roleGrantPermission({ name, permission }, options);
}

function toRevocation(role: string, { type: _, ...range }: Permission): Write {
  return (api, options) => api.roleRevokePermission({ role, ...range }, options);
}

/** Collects writes. A method that returns lines tells in them what it has planned. */
class Planner {
  readonly #additions: Write[] = [];
  readonly #removals: Write[] = [];
  readonly demoted = new Set<string>();
  readonly warnings: AccessWarning[] = [];
  readonly remaining = new Map<string, readonly string[]>();
  readonly #users: Map<string, readonly string[]>;
  readonly #roles: Map<string, readonly Permission[]>;

  constructor({ users, roles }: AuthState) {
    this.#users = new Map(users);
    this.#roles = new Map(roles);
  }

  /** Returns the writes since the last call, with those that grant before those that revoke. */
  takeWrites(): Write[] {
    return [...this.#additions.splice(0), ...this.#removals.splice(0)];
  }

  putRole(name: string, permissions: readonly Permission[]): string[] {
    const held = this.#roles.get(name);
    const wanted = mergeByRange(permissions);
    const has = mergeByRange(held ?? []);
    const missing = [...wanted.values()].filter(
      (permission) => has.get(identifyRange(permission))?.type !== permission.type,
    );
    const surplus = (held ?? []).filter((permission) => !wanted.has(identifyRange(permission)));
    this.#roles.set(name, permissions);
    if (!held) this.#additions.push((api, options) => api.roleAdd({ name }, options));

    const ranges = [...has.values(), ...missing];
    for (const permission of missing) {
      const mustRevokeFirst = has.has(identifyRange(permission)) && sharesKey(permission, ranges);
      if (mustRevokeFirst) this.#removals.push(toRevocation(name, permission), toGrant(name, permission));
      else this.#additions.push(toGrant(name, permission));
    }
    for (const permission of surplus) this.#removals.push(toRevocation(name, permission));

    const replaced = missing.flatMap((permission) => has.get(identifyRange(permission)) ?? []);
    return compareLines([...surplus, ...replaced].map(describeRange), missing.map(describeRange));
  }

  /** Gives the user `roles`, which may replace what the file gave before. A user who exists keeps the password and other roles. */
  putUser(name: string, roles: readonly string[], replaces: boolean): string[] {
    const held = this.#users.get(name);
    if (!held)
      this.#additions.push((api, options) => api.userAdd({ name, password: '', noPassword: true }, options));
    const missing = roles.filter((role) => !held?.includes(role));
    for (const role of missing)
      this.#additions.push((api, options) => api.userGrantRole({ user: name, role }, options));
    this.#users.set(name, [...(held ?? []), ...missing]);
    const revoked = this.#revoke(name, (role) => replaces && isUserRole(role) && !roles.includes(role));
    return [...wordRoles('+', missing), ...revoked];
  }

  deleteRole(role: string): void {
    this.#removals.push((api, options) => api.roleDelete({ role }, options));
  }

  /** A user who has roles that the file did not give stays, with those. */
  deleteUser(name: string, isGiven = isUserRole): string[] {
    const held = this.#users.get(name);
    if (name === ROOT || !held) return [];
    // A gateway in front of etcd marks the issuers of scoped tokens with an empty role.
    const others = held.filter((role) => !isGiven(role) && !isTokenRole(role));
    if (others.length > 0) {
      this.remaining.set(name, others);
      return this.#revoke(name, isGiven);
    }
    if (held.includes(ROOT)) this.demoted.add(name);
    this.#removals.push((api, options) => api.userDelete({ name }, options));
    return [`-user ${name}`];
  }

  #revoke(name: string, isLost: (role: string) => boolean): string[] {
    const revoked = this.#users.get(name)?.filter(isLost) ?? [];
    if (revoked.includes(ROOT)) this.demoted.add(name);
    for (const role of revoked)
      this.#removals.push((api, options) => api.userRevokeRole({ name, role }, options));
    return wordRoles('-', revoked);
  }
}
