/** Performs an act on any store: in one log entry where that is possible, and otherwise with etcd's calls. */
import { ifModRevision, KvError } from '@muster/contract';
import type { ActRequest, ActResult, EtcdApi, EtcdCallOptions, RequestOp, WithHeader } from '@muster/kv';
import { isImplicitLease, revokeGranted, revokeUnused } from './implicit-leases.ts';
import type { StoreContext } from './store-context.ts';

/** The store, and the log for a cleanup that fails. */
export type ActStore = Pick<StoreContext, 'api' | 'log'>;

type OnWritten = (revision: number) => void;

/**
 * With etcd's calls the steps are not atomic, which a writer must allow for in two ways. A lease whose id the client chose stays,
 * although the compares fail, for the next attempt. And the act fails after its writes if another client changes `thenDelete`, which must be one of their keys.
 * So `onWritten` gets the revision of the writes as soon as they are stored, whatever becomes of the rest.
 */
export async function performAct(
  store: ActStore,
  act: ActRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
): Promise<WithHeader<ActResult>> {
  const { api } = store;
  if (!api.act) return performInSteps(store, act, call, onWritten);

  const atOnce = await api.act(act, call);
  // A deletion has a revision of its own, which is the last.
  if (atOnce.succeeded) onWritten?.(act.thenDelete ? atOnce.revision - 1 : atOnce.revision);
  return atOnce;
}

async function performInSteps(
  store: ActStore,
  act: ActRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
) {
  const { grant, release } = act;
  const ttlSeconds = grant ? (await store.api.leaseGrant(grant, call)).ttlSeconds : 0;

  const { header, succeeded } = await write(store.api, act, call, onWritten).catch(async (error) => {
    if (grant && KvError.from(error).row.http < 429) await revokeGranted(store, grant.id, call);
    else if (grant && grantsImplicitLease(act)) await revokeUnused(store, grant.id, call);
    throw error;
  });

  if (!succeeded && grant && grantsImplicitLease(act)) await revokeGranted(store, grant.id, call);
  if (succeeded && release) await revokeUnused(store, release, call);
  return { header, revision: header.revision ?? 0, succeeded, ttlSeconds };
}

async function write(
  api: EtcdApi,
  { compare, writes, thenDelete: key }: ActRequest,
  call: EtcdCallOptions,
  onWritten?: OnWritten,
) {
  const written = await api.txn({ compare, success: writes, failure: [] }, call);
  if (written.succeeded) onWritten?.(written.header.revision ?? 0);
  if (!key || !written.succeeded) return written;

  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key } }];
  return api.txn({ compare: [ifModRevision(key, written.header.revision)], success, failure: [] }, call);
}

const grantsImplicitLease = ({ grant, writes }: ActRequest): boolean =>
  writes.some((op) => grant && op.type === 'put' && isImplicitLease(grant.id, op.put.key));
