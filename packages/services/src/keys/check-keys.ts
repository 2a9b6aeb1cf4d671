/** The keys of the health checks. They clash with no namespace, because a namespace's name cannot begin with `_`. */
import { utf8, utf8Text } from '@muster/base';
import { type InstanceId, REGISTRY_PREFIX } from './service-keys.ts';

/** Each instance with a check has an empty key under this prefix, so that the prober need not read the instances without a check. */
export const CHECK_INDEX_PREFIX = `${REGISTRY_PREFIX}_health/checks/`;
/** Under this prefix, the prober asks the other candidates whether they too find an instance critical, and they answer. */
export const OPINIONS_PREFIX = `${REGISTRY_PREFIX}_health/opinions/`;
/** A server writes this empty key to get a new revision when it has found out more about an expired instance. */
export const EXPIRED_KEY = `${REGISTRY_PREFIX}_health/expired`;

/** The prefix of the checks' headers. It is outside `REGISTRY_PREFIX`, which the readers of all namespaces may read. */
export const CHECK_SECRETS_PREFIX = '/muster-secrets/checks/';

/** Returns the key of the headers that belong to the instance with this key. */
export function toSecretsKey(instanceKey: Uint8Array): string {
  const [, , ns, , service, id] = utf8Text(instanceKey).split('/');
  return `${CHECK_SECRETS_PREFIX}${ns}/${service}/${id}`;
}

export function checkIndexKey({ ns, service, id }: InstanceId): Uint8Array {
  return utf8(`${CHECK_INDEX_PREFIX}${ns}/${service}/${id}`);
}

/** Returns `undefined` unless the key is a `checkIndexKey`. */
export function parseIndexKey(key: Uint8Array): InstanceId | undefined {
  const text = utf8Text(key);
  if (!text.startsWith(CHECK_INDEX_PREFIX)) return undefined;
  const [ns, service, id, more] = text.slice(CHECK_INDEX_PREFIX.length).split('/');
  return ns && service && id && more === undefined ? { ns, service, id } : undefined;
}
