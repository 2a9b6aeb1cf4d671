/** Every change reads an instance's key, and writes the key only if it is still the same. */

import { ifModRevision, KvError } from '@muster/contract';
import type { CallOptions, Compare, KeyValue, PutRequest, RequestOp, ResponseHeader } from '@muster/kv';
import type { Author, InstanceId } from '@muster/services';
import type { StoreContext } from '@muster/store-access';
import type { Catalog } from '../catalog/catalog.ts';

/** An instance's key at the revision of `header`. `kv` is `undefined` if the instance is not registered. */
type InstanceRecord = { readonly header: ResponseHeader; readonly kv: KeyValue | undefined };

/** Throws to refuse a write. The write takes effect only if the key is still as this function has seen it. */
export type Precondition = (current: InstanceRecord) => void;

/** One client's change of one instance, whose key is `key`. */
export type Change = {
  readonly context: StoreContext;
  readonly catalog: Catalog;
  readonly name: InstanceId;
  readonly key: Uint8Array;
  readonly call: CallOptions;
  readonly precondition: Precondition | undefined;
};

/** Returns the `changedBy` for a document that replaces `kv`. `auditWrites` adds the user and the address. */
export function buildAuthor(action: Author['action'], kv: KeyValue | undefined): Author {
  return { action, replaces: kv?.modRevision ?? 0 };
}

/** The compares and operations that a write of an instance's key adds to its transaction. */
export type Transaction = {
  readonly compares: readonly Compare[];
  readonly operations: readonly RequestOp[];
};

/** A compare-and-set is tried this often before the call fails with CONFLICT. */
export const CAS_ATTEMPTS = 8;

export async function readInstance(
  { context, key, call }: Change,
  serializable = false,
): Promise<InstanceRecord> {
  const { header, kvs } = await context.api.range({ key, serializable }, call);
  await context.yieldToDecode(kvs[0], call);
  return { header, kv: kvs[0] };
}

export async function putIf(
  { context, key, call }: Change,
  kv: KeyValue | undefined,
  write: Omit<PutRequest, 'key'>,
  { compares = [], operations = [] }: Partial<Transaction> = {},
): Promise<ResponseHeader | 'conflict' | 'lease gone'> {
  try {
    const success = [{ type: 'put', put: { key, ...write } } as const, ...operations];
    const compare = [ifModRevision(key, kv?.modRevision), ...compares];
    const result = await context.api.txn({ compare, success, failure: [] }, call);
    return result.succeeded ? result.header : 'conflict';
  } catch (error) {
    if (KvError.from(error).code === 'LEASE_NOT_FOUND') return 'lease gone';
    throw error;
  }
}
