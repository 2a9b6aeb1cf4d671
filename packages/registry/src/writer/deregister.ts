/** Removes instances in a way that lets their callers tell a deregistration from an expiry. */

import { ifAbsent, ifLease, ifModRevision, KvError, NO_SPACE_REMEDY, unless } from '@muster/contract';
import type { Compare, KeyValue, KeyWrite, RequestOp, ResponseHeader } from '@muster/kv';
import {
  computeEffectiveFields,
  decodeStored,
  hasAddress,
  type StoredInstance,
  wantsCalls,
  withMembers,
} from '@muster/services';
import { performLeaseTxn, revokeUnused } from '@muster/store-access';
import { CAS_ATTEMPTS } from '../store/conditions.ts';
import { buildAuthor } from './authors.ts';
import { deleteCheckKeys } from './checks.ts';
import { type InstanceWrite, putIf, readForWrite, readInstance } from './compare-and-set.ts';
import { conflict, noSuchInstance, takenOver } from './errors.ts';

/** A registered instance. `stored` is `undefined` if its value is no document. */
type Listed = { readonly kv: KeyValue; readonly stored: StoredInstance | undefined };
type Removal = ResponseHeader | 'conflict';

/** The errors of a store or a document that has no room for the mark. */
const NO_ROOM: ReadonlySet<string> = new Set([
  'NO_SPACE',
  'REQUEST_TOO_LARGE',
  'PAYLOAD_TOO_LARGE',
  'CONFLICT',
]);

export async function deregister(change: InstanceWrite, lease: bigint | undefined): Promise<ResponseHeader> {
  const { key, precondition } = change;
  for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
    const listed = await readForWrite(change, attempt, (serializable) =>
      readListed(change, lease, serializable),
    );
    // A newer document may be `up` again, so the revision is compared. Constant changes must not prevent the last two attempts.
    const isForced = attempt >= CAS_ATTEMPTS - 2 && !precondition;
    const condition = isForced ? ifHeld(key, lease) : ifModRevision(key, listed.kv.modRevision);
    // With etcd's calls, a change can also come between the mark and the deletion.
    const header =
      isForced && attempt === CAS_ATTEMPTS - 1
        ? await deleteIf(change, listed, condition)
        : await markAndDelete(change, listed, lease !== undefined, condition);
    if (header !== 'conflict') return header;
  }
  throw conflict();
}

/** Holds while the key exists, and has `lease` if that is given. */
const ifHeld = (key: Uint8Array, lease: bigint | undefined): Compare =>
  lease === undefined ? { ...ifAbsent(key), result: 'notEqual' } : ifLease(key, lease);

async function readListed(
  change: InstanceWrite,
  lease: bigint | undefined,
  serializable: boolean,
): Promise<Listed> {
  const { context, name, call, precondition } = change;
  const current = await readInstance(change, serializable);
  const { kv } = current;
  if (!kv) throw noSuchInstance(name);
  precondition?.(current);
  if (lease !== undefined && kv.lease !== lease) throw takenOver(name, kv.lease);

  await context.yieldToParse(kv, call);
  return { kv, stored: decodeStored(kv.value) };
}

/** Works like `deregister`, but accepts an instance that is not listed, if the client would be permitted to delete it. */
export async function deregisterIfListed(change: InstanceWrite, lease: bigint | undefined): Promise<void> {
  const { context, key, call } = change;
  if (await unless('NOT_FOUND', deregister(change, lease))) return;

  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key } }];
  const { succeeded } = await context.api.txn({ compare: [ifAbsent(key)], success, failure: [] }, call);
  if (!succeeded) throw conflict();
}

/**
 * Marks an instance, and then deletes it. Callers cannot tell a deletion from an expiry, and may go on calling an instance that expires
 * while it is `up`. Such an instance is therefore set to `draining` first. The mark also names the author for the event, unless the
 * author is an owner that has drained already.
 */
async function markAndDelete(
  change: InstanceWrite,
  listed: Listed,
  isOwner: boolean,
  condition: Compare,
): Promise<Removal> {
  const { context, name, key, call } = change;
  const { kv, stored } = listed;
  if (!stored || (isOwner && stored.status === 'draining')) return deleteIf(change, listed, condition);

  const isUp = (computeEffectiveFields(stored).status ?? stored.status) === 'up';
  // A short job ends while it is `starting`, which must not look like a loss either. With an address, it could get calls by draining.
  const mustDrain = isUp || (stored.status === 'starting' && !hasAddress(stored));
  const author = await buildAuthor(change, 'deregister', kv);
  try {
    await context.yieldToParse(kv, call);
    const value = withMembers(kv.value, mustDrain ? { status: 'draining' } : {}, author);
    const extras = { thenDelete: key, release: findRelease(listed), author, condition };
    const outcome = await putIf(change, kv, { value, ignoreLease: true }, extras);
    if (typeof outcome === 'string') return 'conflict';

    await releaseCheck(change, listed);
    return outcome.header;
  } catch (error) {
    if (!NO_ROOM.has(KvError.from(error).code)) throw error;
    // A full store or an oversized document must not keep the instance from being deleted.
    context.log.debug({ err: error, service: name.service }, 'could not mark an instance as leaving');
    return deleteIf(change, listed, condition);
  }
}

/**
 * Rethrows the error of an owner's write. A full store cannot record that the instance wants no more calls, but it
 * can still delete, so the instance is removed first.
 */
export async function removeIfMisleading(
  change: InstanceWrite,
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
  if ((await deleteIf(change, { kv, stored: listed })) === 'conflict') throw error;
  const detail = `${name.service}/${name.id} asks for no more calls and was removed, since that cannot be stored. It can register again when there is room, but ${NO_SPACE_REMEDY}`;
  context.log.warn({ ...name }, 'removed an instance that asks for no more calls, because of NOSPACE');
  throw new KvError('NO_SPACE', { detail, extra: { removed: true } });
}

async function deleteIf(
  change: InstanceWrite,
  listed: Listed,
  condition: Compare = ifModRevision(change.key, listed.kv.modRevision),
): Promise<Removal> {
  const { writer, key, call } = change;
  const writes: KeyWrite[] = [{ type: 'deleteRange', deleteRange: { key } }];
  const leaseTxn = { compare: [condition], writes, release: findRelease(listed) };
  const { header, succeeded } = await performLeaseTxn(writer.store, leaseTxn, call);
  if (!succeeded) return 'conflict';

  await releaseCheck(change, listed);
  return header;
}

/** Returns the lease that ends with the instance's key. The keys of a check are under the lease too, and `releaseCheck` ends that. */
const findRelease = ({ kv, stored }: Listed) => (kv.lease === 0n || stored?.check ? undefined : kv.lease);

async function releaseCheck(change: InstanceWrite, { kv, stored }: Listed): Promise<void> {
  if (!stored?.check) return;

  await deleteCheckKeys(change, 0, stored.check);
  if (kv.lease !== 0n) await revokeUnused(change.context, kv.lease, change.call);
}
