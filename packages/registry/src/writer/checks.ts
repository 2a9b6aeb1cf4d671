/** What a registration with a health check needs besides its document. */

import { EMPTY_BYTES, prefixEnd, utf8, utf8Text } from '@muster/base';
import { ifModRevision, KvError, permitted, type StoredInstance } from '@muster/contract';
import type { CallOptions, EtcdApi, KeyValue, RequestOp } from '@muster/kv';
import { CHECK_INDEX_PREFIX, checkIndexKey, PROBER_ELECTION } from '../store/check-keys.ts';
import type { Change, Transaction } from './compare-and-set.ts';

/** A registration is answered without the warning rather than late. */
const WARNING_TIMEOUT_MS = 500;

/** Returns the compares and operations that enter an instance into the index of checks, under its own lease. */
export async function planIndexEntry(
  { context, name, call }: Change,
  { lease, stored }: { readonly lease: bigint; readonly stored: StoredInstance },
): Promise<Transaction> {
  if (!stored.check) return { compares: [], operations: [] };
  const key = checkIndexKey(name);
  const { kvs } = await context.api.range({ key }, call).catch((error) => {
    if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
    const detail = `a check needs the permission readwrite on the prefix ${CHECK_INDEX_PREFIX}${name.ns}/${name.service}/`;
    throw new KvError('PERMISSION_DENIED', { detail });
  });
  const put: RequestOp = { type: 'put', put: { key, value: EMPTY_BYTES, lease } };
  return {
    compares: [ifModRevision(key, kvs[0]?.modRevision)],
    operations: kvs[0]?.lease === lease ? [] : [put],
  };
}

/**
 * Takes an instance out of the index, provided that its key still has `modRevision`, which is 0 after a deletion. It never
 * rejects, because the prober ignores an entry without a check.
 */
export async function unindex({ context, name, key, call }: Change, modRevision: number): Promise<void> {
  const compare = [ifModRevision(key, modRevision)];
  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key: checkIndexKey(name) } }];
  await context.api
    .txn({ compare, success, failure: [] }, { ...call, internal: true })
    .catch((err) =>
      context.log.debug({ err, ...name }, 'could not take an instance out of the index of checks'),
    );
}

/** A search is enough to tell, and is cheaper than parsing. */
export function mayHaveCheck({ value }: KeyValue): boolean {
  return utf8Text(value).includes('"check"');
}

/** Returns a warning if no server runs the checks. It never rejects, and says nothing if it cannot tell. */
export async function noProberWarning(api: EtcdApi, call: CallOptions): Promise<string | undefined> {
  const options = { ...call, internal: true, timeoutMs: WARNING_TIMEOUT_MS };
  const key = utf8(`${PROBER_ELECTION}/`);
  const found = await permitted(api.range({ key, rangeEnd: prefixEnd(key) }, options)).catch(() => undefined);
  if (found?.kvs.length !== 0) return undefined;
  return (
    'no server runs health checks, so verdicts do not change and a new instance with a check gets no calls: ' +
    'start a member or gateway with --health-check-networks, such as --health-check-networks 10.0.0.0/8'
  );
}
