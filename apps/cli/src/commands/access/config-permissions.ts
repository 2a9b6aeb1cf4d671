/** Translates the fields `config` and `publish` of the access file into permissions on keys. */

import { prefixEnd, utf8 } from '@muster/base';
import {
  CONFIG_PREFIX,
  type ConfigGrant,
  DEFAULT_NAMESPACE,
  isConfigName,
  toConfigHistoryPrefix,
  toConfigLayerKey,
  toConfigSecretKey,
  toLaneNamespace,
} from '@muster/contract';
import type { Permission, PermissionType } from '@muster/kv';

type Scope = Pick<ConfigGrant, 'ns' | 'lane'>;

/** The keys of all layers outside the default namespace begin so. No name has an `@`. */
const OTHER_LAYERS = utf8(`${CONFIG_PREFIX}@`);

/** Whether a text is a name, or has its only star at the end. */
export function isConfigPattern(text: string): boolean {
  const example = text.replace(/\*$/, 'x');
  return isConfigName(example) && !example.includes('*');
}

/** A grant in a namespace also holds in those of its lanes that the holder has. */
export function addLanes(grants: readonly ConfigGrant[], lanes: readonly Scope[]): ConfigGrant[] {
  return grants.flatMap((grant) => {
    const own = lanes.filter(({ ns }) => ns === grant.ns && grant.lane === undefined);
    return [grant, ...own.map(({ lane }) => ({ ...grant, lane }))];
  });
}

/** Returns the permissions on the granted layers, and those to read the layers beneath them. None covers a secret's values. */
export function permitConfigs(grant: ConfigGrant): Permission[] {
  const { kind, pattern } = grant;
  return [
    ...listScopes(grant).flatMap((scope) => permitLayers('read', scope, pattern)),
    ...(kind === 'publish' ? permitLayers('readwrite', grant, pattern) : []),
  ];
}

/** Returns the permissions to read the values of the granted configurations even if they are secrets. */
export function permitSecrets(grant: ConfigGrant): Permission[] {
  const { pattern } = grant;
  return listScopes(grant).map(({ ns, lane }) => {
    const key = utf8(toConfigSecretKey(removeStar(pattern), toLaneNamespace(ns, lane)));
    return { type: 'read', key, ...(pattern.endsWith('*') && { rangeEnd: prefixEnd(key) }) };
  });
}

const removeStar = (pattern: string): string => pattern.replace(/\*$/, '');

/** Returns the scopes whose layers a reader in `scope` gets. The default namespace may come twice. */
function listScopes({ ns, lane }: Scope): Scope[] {
  return [{ ns: DEFAULT_NAMESPACE }, { ns }, ...(lane === undefined ? [] : [{ ns, lane }])];
}

function permitLayers(type: PermissionType, { ns, lane }: Scope, pattern: string): Permission[] {
  const namespace = toLaneNamespace(ns, lane);
  const start = toConfigLayerKey(removeStar(pattern), namespace);
  const key = utf8(start);

  if (!pattern.endsWith('*')) {
    const history = utf8(toConfigHistoryPrefix(pattern, namespace));
    return [
      { type, key },
      { type: 'read', key: history, rangeEnd: prefixEnd(history) },
    ];
  }

  if (start !== CONFIG_PREFIX) return [{ type, key, rangeEnd: prefixEnd(key) }];
  return [
    { type, key, rangeEnd: OTHER_LAYERS },
    { type, key: prefixEnd(OTHER_LAYERS), rangeEnd: prefixEnd(key) },
  ];
}
