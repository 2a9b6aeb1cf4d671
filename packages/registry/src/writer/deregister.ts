/** Removes instances in a way that lets their callers tell a deregistration from an expiry. */

import { ifAbsent, ifLease, ifModRevision, KvError, NO_SPACE_REMEDY, unless } from '@muster/contract';
import type { Compare, KeyValue, RequestOp, ResponseHeader } from '@muster/kv';
import {
  computeEffectiveFields,
  decodeStored,
  hasAddress,
  type StoredInstance,
  wantsCalls,
  withMembers,
} from '@muster/services';
import { revokeUnused } from '@muster/store-access';
import { decodeCheck, deleteCheckKeys } from './checks.ts';
import { buildAuthor, CAS_ATTEMPTS, type Change, putIf, readInstance } from './compare-and-set.ts';
import { conflict, noSuchInstance, takenOver } from './errors.ts';

export async function deregister(change: Change, lease: bigint | undefined): Promise<ResponseHeader> {
  const { name, precondition } = change;
  for (let left = CAS_ATTEMPTS; left > 0; left--) {
    const current = await readInstance(change);
    const { kv } = current;
    if (!kv) throw noSuchInstance(name);
    precondition?.(current);
    const marked =
      (lease ?? kv.lease) === kv.lease ? await markLeaving(change, kv, lease !== undefined) : undefined;
    // The delete compares the revision, because a newer document may be `up` again. The last attempt does not, or constant changes would prevent it.
    const modRevision = precondition || left > 1 ? (marked ?? kv.modRevision) : undefined;
    const header = await deleteIf(change, lease, modRevision);
    if (header !== 'conflict') return header;
  }
  throw conflict();
}

/** Works like `deregister`, but accepts an instance that is not listed, if the client would be permitted to delete it. */
export async function deregisterIfListed(change: Change, lease: bigint | undefined): Promise<void> {
  const { context, key, call } = change;
  if (await unless('NOT_FOUND', deregister(change, lease))) return;

  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key } }];
  const { succeeded } = await context.api.txn({ compare: [ifAbsent(key)], success, failure: [] }, call);
  if (!succeeded) throw conflict();
}

/**
 * Marks an instance before its deletion. Callers cannot tell a deletion from an expiry, and may go on calling an instance that expires
 * while it is `up`. Such an instance is therefore set to `draining` first. The same write names the author for the event, unless the
 * author is an owner that has drained already. Returns the new revision, if there was a write.
 */
async function markLeaving(change: Change, kv: KeyValue, isOwner: boolean): Promise<number | undefined> {
  const { context, name, call } = change;
  await context.yieldToParse(kv, call);
  const stored = decodeStored(kv.value);
  if (!stored) return undefined;
  const isUp = { ...stored, ...computeEffectiveFields(stored) }.status === 'up';
  // A short job ends while it is `starting`, which must not look like a loss either. With an address, it could get calls by draining.
  const mustDrain = isUp || (stored.status === 'starting' && !hasAddress(stored));
  if (isOwner && stored.status === 'draining') return undefined;
  try {
    await context.yieldToParse(kv, call);
    const value = withMembers(
      kv.value,
      mustDrain ? { status: 'draining' } : {},
      buildAuthor('deregister', kv),
    );
    const header = await putIf(change, kv, { value, ignoreLease: true });
    return typeof header === 'string' ? undefined : (header.revision ?? 0);
  } catch (error) {
    // A full store or an oversized document must not keep the instance from being deleted.
    context.log.debug({ err: error, service: name.service }, 'could not mark an instance as leaving');
    return undefined;
  }
}

/**
 * Rethrows the error of an owner's write. A full store cannot record that the instance wants no more calls, but it
 * can still delete, so the instance is removed first.
 */
export async function removeIfMisleading(
  change: Change,
  error: unknown,
  kv: KeyValue | undefined,
  wanted: StoredInstance,
): Promise<never> {
  const { context, name, call } = change;
  if (!kv || KvError.from(error).code !== 'NO_SPACE') throw error;
  await context.yieldToParse(kv, call);
  const listed = decodeStored(kv.value);
  if (!listed || !wantsCalls(listed) || wantsCalls(wanted)) throw error;
  // A write that crosses the quota is applied although it is refused, and then the revision differs.
  if ((await deleteIf(change, undefined, kv.modRevision)) === 'conflict') throw error;
  const detail = `${name.service}/${name.id} asks for no more calls and was removed, since that cannot be stored. It can register again when there is room, but ${NO_SPACE_REMEDY}`;
  context.log.warn({ ...name }, 'removed an instance that asks for no more calls, because of NOSPACE');
  throw new KvError('NO_SPACE', { detail, extra: { removed: true } });
}

async function deleteIf(
  change: Change,
  lease: bigint | undefined,
  modRevision: number | undefined,
): Promise<ResponseHeader | 'conflict'> {
  const { context, name, key, call } = change;
  const compare: Compare[] = lease === undefined ? [] : [ifLease(key, lease)];
  if (modRevision !== undefined) compare.push(ifModRevision(key, modRevision));
  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key, prevKv: true } }];
  const failure: RequestOp[] = [{ type: 'range', range: { key, keysOnly: true } }];
  const result = await context.api.txn({ compare, success, failure }, call);
  const response = result.responses[0];
  const found = response?.type === 'range' ? response.range.kvs : [];
  const [kv] = response?.type === 'deleteRange' ? response.deleteRange.prevKvs : found;
  if (!kv) throw noSuchInstance(name);
  if (modRevision !== undefined && kv.modRevision !== modRevision) return 'conflict';
  if (lease !== undefined && kv.lease !== lease) throw takenOver(name, kv.lease);
  if (!result.succeeded) return 'conflict';
  await deleteCheckKeys(change, 0, decodeCheck(kv));
  if (kv.lease !== 0n) await revokeUnused(context, kv.lease, call);
  return result.header;
}
