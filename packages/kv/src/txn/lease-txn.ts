/** Applies the compares and writes of a lease transaction. It touches only a few single keys, so it never takes more than one step. */
import { EMPTY_BYTES, equalBytes, mark, runSteps } from '@muster/base';
import { KvError } from '@muster/contract';
import type { KeyWrite, LeaseTxnRequest, RequestOp, TxnRequest } from '../api/types.ts';
import type { MvccStore, RevisionWriter } from '../mvcc/mvcc-store.ts';
import type { KeyHead } from '../storage/key-records.ts';
import { holdsFor } from './compare.ts';
import type { DeleteLimit } from './delete-limit.ts';

/** A write that has passed its checks, with the newest record of its key. */
type PlannedWrite = { readonly write: KeyWrite; readonly head: KeyHead | undefined };

const keyOf = (write: KeyWrite): Uint8Array => (write.type === 'put' ? write.put.key : write.deleteRange.key);
const ifLive = (head: KeyHead | undefined) => (head?.deleted ? undefined : head);

/** Returns a transaction on the same keys, which needs the same permissions and as much room. */
export function toTxn({ compare, writes, thenDelete }: LeaseTxnRequest): TxnRequest {
  const deletion: RequestOp[] = thenDelete ? [{ type: 'deleteRange', deleteRange: { key: thenDelete } }] : [];
  return { compare, success: writes, failure: deletion };
}

/** Returns the writes, or `undefined` if a compare fails. It throws whatever could keep a step from happening, and changes nothing. */
export function planLeaseTxn(
  store: MvccStore,
  { compare, grant, writes }: LeaseTxnRequest,
  limit: DeleteLimit | undefined,
): PlannedWrite[] | undefined {
  const heads = compare.map(({ key }) => store.head(key));
  if (!compare.every((each, at) => holdsFor(store, each, ifLive(heads[at])))) {
    mark('kv: lease-txn-finds-a-changed-key');
    return undefined;
  }

  if (grant) store.leases.checkGrant(grant.id, grant.ttlSeconds);
  return writes.map((write, at) => {
    const key = keyOf(write);
    if (writes.findIndex((other) => equalBytes(keyOf(other), key)) < at) throw new KvError('DUPLICATE_KEY');

    const comparedAt = compare.findIndex((each) => equalBytes(each.key, key));
    const head = comparedAt < 0 ? store.head(key) : heads[comparedAt];
    if (write.type === 'deleteRange') return { write, head };

    const { lease = 0n, ignoreLease } = write.put;
    if (ignoreLease && !ifLive(head)) throw new KvError('KEY_NOT_FOUND');
    // The new lease has room, since one request cannot fill it.
    if (!ignoreLease && lease !== 0n && lease !== grant?.id) {
      store.leases.checkExists(lease);
      if (limit) runSteps(limit.put(write.put));
    }
    return { write, head };
  });
}

export function executeWrite(writer: RevisionWriter, { write, head }: PlannedWrite): void {
  if (write.type === 'deleteRange') {
    if (head && !head.deleted) writer.delete(write.deleteRange.key, head, false);
    return;
  }

  const { key, value = EMPTY_BYTES, lease = 0n, ignoreLease } = write.put;
  writer.put(key, value, ignoreLease && head ? head.lease : lease, head, false);
}
