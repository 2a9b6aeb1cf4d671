/** Writes and deletes the keys that a registration with a health check needs besides its document. */

import { EMPTY_BYTES, equalBytes, toSpan, utf8, utf8Text } from '@muster/base';
import { type HealthCheck, ifModRevision, KvError, permitted } from '@muster/contract';
import type { Compare, EtcdApi, EtcdCallOptions, KeyWrite, LeaseTxnRequest, RequestOp } from '@muster/kv';
import {
  checkIndexKey,
  NO_PROBER_WARNING,
  PROBER_ELECTION,
  type StoredInstance,
  toSecretsKey,
} from '@muster/services';
import type { SecretKeys } from '../secrets/secret-keys.ts';
import { encodeSecrets, findDestination } from '../store/check-secrets.ts';
import type { InstanceWrite } from './compare-and-set.ts';

/** The timeout of the read for `noProberWarning`. A registration is answered without the warning rather than late. */
const WARNING_TIMEOUT_MS = 500;

/**
 * Returns the compares and writes that enter an instance into the index of checks and store its check's `headers`, both under the
 * instance's lease. There are no writes if the store has both keys already.
 */
export async function planCheckKeys(
  change: InstanceWrite,
  lease: bigint,
  stored: StoredInstance,
  headers: HealthCheck['headers'],
): Promise<Pick<LeaseTxnRequest, 'compare' | 'writes'>> {
  const plan = { compare: [] as Compare[], writes: [] as KeyWrite[] };
  if (!stored.check) return plan;
  const { context, name, call } = change;
  const add = async (
    what: string,
    key: Uint8Array,
    toValue: (stored?: Uint8Array) => Promise<Uint8Array>,
  ) => {
    const { kvs } = await context.api.range({ key }, call).catch((error) => {
      if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
      const prefix = utf8Text(key).slice(0, -name.id.length);
      const detail = `${what} needs the permission readwrite on the prefix ${prefix}, which the access file gives a service with checks: true`;
      throw new KvError('PERMISSION_DENIED', { detail });
    });
    const [kv] = kvs;
    const value = await toValue(kv?.value);
    plan.compare.push(ifModRevision(key, kv?.modRevision));
    if (kv?.lease !== lease || !equalBytes(kv.value, value))
      plan.writes.push({ type: 'put', put: { key, value, lease } });
  };
  await add('a check', checkIndexKey(name), async () => EMPTY_BYTES);
  const destination = headers && findDestination(stored);
  if (!destination) return plan;

  const key = toSecretsKey(change.key);
  const clear = encodeSecrets(headers, destination);
  await add('a check with headers', utf8(key), (held) =>
    encryptHeaders(change.writer.secretKeys, key, clear, held),
  );
  return plan;
}

/** Resolves with the value for `key`, which is the `stored` one if that has the same headers. */
async function encryptHeaders(
  keys: SecretKeys,
  key: string,
  clear: Uint8Array,
  stored: Uint8Array | undefined,
) {
  if (stored && equalBytes(keys.keyring.decrypt(stored, key) ?? stored, clear)) return stored;

  try {
    return (await keys.getEncrypt())(clear, key);
  } catch (error) {
    // Services start during a rolling upgrade too. These headers are encrypted with all others when that has ended.
    if (await keys.awaitsUpgrade()) return clear;
    throw error;
  }
}

/**
 * Deletes the keys that the check `before` needed and the check `after` does not, provided that the instance's key still has
 * `modRevision`, which is 0 after a deletion. It never rejects, because the prober ignores such keys.
 */
export async function deleteCheckKeys(
  { context, name, key, call }: InstanceWrite,
  modRevision: number,
  before: HealthCheck | undefined,
  after?: HealthCheck,
): Promise<void> {
  const compare = [ifModRevision(key, modRevision)];
  const unused = [
    ...(before && !after ? [checkIndexKey(name)] : []),
    ...(before?.headers && !after?.headers ? [utf8(toSecretsKey(key))] : []),
  ];
  // The keys are deleted separately, because at a remote cluster the caller may have the permission for only one key.
  for (const unusedKey of unused) {
    const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key: unusedKey } }];
    await context.api
      .txn({ compare, success, failure: [] }, { ...call, internal: true })
      .catch((err) => context.log.debug({ err, ...name }, 'could not delete a key of a former check'));
  }
}

/** Returns a warning if no server runs the checks. It never rejects, and says nothing if it cannot tell. */
export async function noProberWarning(api: EtcdApi, call: EtcdCallOptions): Promise<string | undefined> {
  const options = { ...call, internal: true, timeoutMs: WARNING_TIMEOUT_MS };
  const found = await permitted(api.range(toSpan(`${PROBER_ELECTION}/`), options)).catch(() => undefined);
  return found?.kvs.length === 0 ? NO_PROBER_WARNING : undefined;
}
