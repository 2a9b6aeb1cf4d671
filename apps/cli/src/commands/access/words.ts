/** Says in the access file's words what a change of permissions or roles means. The store keeps only ranges of keys, so the words are read back from those. */
import { equalBytes, prefixEnd, utf8Text } from '@muster/base';
import {
  CONFIG_SECRETS_PREFIX,
  DEFAULT_NAMESPACE,
  joinServiceName,
  parseConfigRole,
  parseGrantRole,
  parseLaneNamespace,
  ROOT,
  splitServiceName,
} from '@muster/contract';
import type { Permission } from '@muster/kv';
import { CHECK_INDEX_PREFIX } from '@muster/services';
import { permitService } from './access-file.ts';

/** One item of a line of the file, such as `payments` in `calls: [payments]`. */
type Item = {
  readonly field: string;
  /** For `config` and `publish`, the `NAMESPACE` or `NAMESPACE/LANE`, unless that is the holder's own namespace. */
  readonly scope?: string | undefined;
  readonly value: string;
};

/** An item with the permissions that it adds to its service. */
type Explanation = Item & { readonly permissions: readonly Permission[] };

const SERVICES_KEY = /^\/muster\/([^/]+)\/services\/(.*)$/;
const SECRET_KEY = new RegExp(`^${CONFIG_SECRETS_PREFIX}([^/]+)/(.*)$`);
const LAYER_KEY = /^config\/(?:@([^/]+)\/)?(.*)$/;
/** These fields take one value and no list. */
const SCALARS = ['role', 'checks'];

export function describeRange({ type, key, rangeEnd }: Permission): string {
  const start = `${type} ${utf8Text(key)}`;
  if (!rangeEnd?.length) return start;
  return equalBytes(rangeEnd, prefixEnd(key)) ? `${start}*` : `${start} up to ${utf8Text(rangeEnd)}`;
}

/** Returns lines such as `+calls: [payments]`. A permission that no line of the file could give keeps the store's words. */
export function wordPermissions(
  user: string,
  held: readonly Permission[],
  wanted: readonly Permission[],
): string[] {
  const before = explain(user, held);
  const after = explain(user, wanted);
  const explained = [...permitService(user, {}), ...before.flatMap(({ permissions }) => permissions)];
  const foreign = held.filter((permission) => !covers([...explained, ...wanted], permission));
  return [
    ...formatItems('+', listNew(after, before)),
    ...formatItems('-', listNew(before, after)),
    ...foreign.map((permission) => `-${describeRange(permission)}`),
  ];
}

/** Returns lines such as `+role: admin` and `-lanes: [alice]` for the roles of a user. */
export function wordRoles(sign: '+' | '-', roles: readonly string[]): string[] {
  return formatItems(sign, roles.map(toRoleItem));
}

function toRoleItem(role: string): Item {
  const configs = parseConfigRole(role);
  if (configs)
    return {
      field: configs.kind,
      scope: toScope(configs.ns, configs.lane, DEFAULT_NAMESPACE),
      value: configs.pattern,
    };

  const granted = parseGrantRole(role);
  if (granted) return { field: `${granted.kind}s`, value: joinServiceName(granted.ns, granted.name) };
  return { field: 'role', value: role === ROOT ? 'admin' : role };
}

function toScope(ns: string, lane: string | undefined, home: string): string | undefined {
  if (lane !== undefined) return `${ns}/${lane}`;
  return ns === home ? undefined : ns;
}

/** Guesses items from the keys, and keeps those whose permissions the service has in full. */
function explain(user: string, held: readonly Permission[]): Explanation[] {
  const guesses = held.flatMap((permission) => guessItems(user, permission));
  const items = [...new Map(guesses.map((item) => [identifyItem(item), item])).values()];
  const lanes = items.filter(({ field }) => field === 'lanes').map(({ value }) => value);

  const explanations = items.map((item) => {
    // A grant of configurations also holds in the service's lanes.
    const context = item.field === 'lanes' ? {} : { lanes };
    const given = permitService(user, context);
    const permissions = permitService(user, { ...context, ...toLine(item) }).filter(
      (permission) => !covers(given, permission),
    );
    return { ...item, permissions };
  });
  return explanations.filter(({ permissions }) => permissions.length > 0 && coversAll(held, permissions));
}

function guessItems(user: string, { type, key: bytes, rangeEnd }: Permission): Item[] {
  const home = splitServiceName(user).ns;
  const key = utf8Text(bytes);
  const toConfigItem = (field: string, [, namespace = DEFAULT_NAMESPACE, name]: RegExpExecArray): Item => {
    const { ns, lane } = parseLaneNamespace(namespace);
    return { field, scope: toScope(ns, lane, home), value: rangeEnd?.length ? `${name}*` : (name as string) };
  };

  const service = SERVICES_KEY.exec(key);
  if (service) {
    const [, namespace = '', rest = ''] = service;
    const { ns, lane } = parseLaneNamespace(namespace);
    const pattern = rest.endsWith('/') ? rest.slice(0, -1) : `${rest}*`;
    if (lane !== undefined) return [{ field: 'lanes', value: lane }];
    return [{ field: type === 'read' ? 'calls' : 'sync', value: joinServiceName(ns, pattern, home) }];
  }

  const secret = SECRET_KEY.exec(key);
  if (secret) return [toConfigItem('config', secret)];
  if (type !== 'readwrite') return [];
  if (key.startsWith(CHECK_INDEX_PREFIX)) return [{ field: 'checks', value: 'true' }];

  const layer = LAYER_KEY.exec(key);
  const keys = key.startsWith('/muster') ? [] : [{ field: 'keys', value: key }];
  return layer ? [toConfigItem('publish', layer), ...keys] : keys;
}

function toLine({ field, scope, value }: Item): object {
  if (field === 'checks') return { checks: true };
  return { [field]: scope === undefined ? [value] : { [scope]: [value] } };
}

const identifyItem = ({ field, scope = '', value }: Item): string => `${field} ${scope} ${value}`;

/** Lists the items that `others` lacks, but for those that follow from another, as a default layer follows from that of a namespace. */
function listNew(own: readonly Explanation[], others: readonly Explanation[]): Item[] {
  const known = new Set(others.map(identifyItem));
  const follows = (item: Explanation, other: Explanation) => {
    if (other === item || !coversAll(other.permissions, item.permissions)) return false;
    const isEqual = coversAll(item.permissions, other.permissions);
    return !isEqual || (other.scope ?? '').length < (item.scope ?? '').length;
  };
  return own.filter((item) => !known.has(identifyItem(item)) && !own.some((other) => follows(item, other)));
}

function covers(held: readonly Permission[], wanted: Permission): boolean {
  const range = describeRange({ ...wanted, type: 'read' });
  const isEnough = ({ type }: Permission) => type === wanted.type || type === 'readwrite';
  return held.some(
    (permission) =>
      equalBytes(permission.key, wanted.key) &&
      isEnough(permission) &&
      describeRange({ ...permission, type: 'read' }) === range,
  );
}

const coversAll = (held: readonly Permission[], wanted: readonly Permission[]): boolean =>
  wanted.every((permission) => covers(held, permission));

function formatItems(sign: '+' | '-', items: readonly Item[]): string[] {
  const groups = Map.groupBy(items, ({ field, scope }) => `${field} ${scope}`);
  return [...groups.values()].map((group) => {
    const { field, scope } = group[0] as Item;
    const values = group.map(({ value }) => (value.includes('*') ? JSON.stringify(value) : value)).sort();
    const list = SCALARS.includes(field) ? values.join(', ') : `[${values.join(', ')}]`;
    return `${sign}${field}: ${scope === undefined ? list : `{ ${scope}: ${list} }`}`;
  });
}
