/** Performs a lease transaction on any store: in one log entry where that is possible, and otherwise with etcd's calls. */
import { ifModRevision, KvError } from '@muster/contract';
import type {
  EtcdApi,
  EtcdCallOptions,
  LeaseTxnRequest,
  LeaseTxnResult,
  RequestOp,
  WithHeader,
} from '@muster/kv';
import { isImplicitLease, revokeGranted, revokeUnused } from './implicit-leases.ts';
import type { StoreContext } from './store-context.ts';

/** The store, and the log for a cleanup that fails. */
export type LeaseTxnStore = Pick<StoreContext, 'api' | 'log'>;

type OnWritten = (revision: number) => void;

/**
 * With etcd's calls the steps are not atomic, which a writer must allow for in two ways. A lease whose id the client chose stays,
 * although the compares fail, for the next attempt. And the lease transaction fails after its writes if another client changes `thenDelete`, which must be one of their keys.
 * So `onWritten` gets the revision of the writes as soon as they are stored, whatever becomes of the rest.
 */
export async function performLeaseTxn(
  store: LeaseTxnStore,
  leaseTxn: LeaseTxnRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
): Promise<WithHeader<LeaseTxnResult>> {
  const { api } = store;
  if (!api.leaseTxn) return performInSteps(store, leaseTxn, call, onWritten);

  const atOnce = await api.leaseTxn(leaseTxn, call);
  // A deletion has a revision of its own, which is the last.
  if (atOnce.succeeded) onWritten?.(leaseTxn.thenDelete ? atOnce.revision - 1 : atOnce.revision);
  return atOnce;
}

async function performInSteps(
  store: LeaseTxnStore,
  leaseTxn: LeaseTxnRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
) {
  const { grant, release } = leaseTxn;
  const ttlSeconds = grant ? (await store.api.leaseGrant(grant, call)).ttlSeconds : 0;

  const { header, succeeded } = await write(store.api, leaseTxn, call, onWritten).catch(async (error) => {
    if (grant && KvError.from(error).row.http < 429) await revokeGranted(store, grant.id, call);
    else if (grant && grantsImplicitLease(leaseTxn)) await revokeUnused(store, grant.id, call);
    throw error;
  });

  if (!succeeded && grant && grantsImplicitLease(leaseTxn)) await revokeGranted(store, grant.id, call);
  if (succeeded && release) await revokeUnused(store, release, call);
  return { header, revision: header.revision ?? 0, succeeded, ttlSeconds };
}

async function write(
  api: EtcdApi,
  { compare, writes, thenDelete: key }: LeaseTxnRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
) {
  const written = await api.txn({ compare, success: writes, failure: [] }, call);
  if (written.succeeded) onWritten?.(written.header.revision ?? 0);
  if (!key || !written.succeeded) return written;

  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key } }];
  return api.txn({ compare: [ifModRevision(key, written.header.revision)], success, failure: [] }, call);
}

const grantsImplicitLease = ({ grant, writes }: LeaseTxnRequest): boolean =>
  writes.some((op) => grant && op.type === 'put' && isImplicitLease(grant.id, op.put.key));
