import {
  computeEffectiveFields,
  decodeStored,
  ifLease,
  ifModRevision,
  isServing,
  KvError,
  NO_SPACE_REMEDY,
  type StoredInstance,
  withMembers,
} from '@muster/contract';
import { revokeUnused, type StoreContext } from '@muster/etcd';
import type { CallOptions, Compare, KeyValue, RequestOp, ResponseHeader } from '@muster/kv';
import { type InstanceId, instanceKey } from '../store/instances.ts';
import { mayHaveCheck, unindex } from './checks.ts';
import { CAS_ATTEMPTS, type Precondition, putIf, readInstance } from './compare-and-set.ts';
import { conflict, noSuchInstance, takenOver } from './errors.ts';

export async function deregister(
  context: StoreContext,
  name: InstanceId,
  lease: bigint | undefined,
  call: CallOptions,
  precondition?: Precondition,
): Promise<ResponseHeader> {
  for (let left = CAS_ATTEMPTS; left > 0; left--) {
    const current = await readInstance(context, name, call);
    const { kv } = current;
    if (!kv) throw noSuchInstance(name);
    precondition?.(current);
    const marked = (lease ?? kv.lease) === kv.lease ? await markLeaving(context, name, kv, call) : undefined;
    // A newer document may be `up` again. But one that changes all the time must not prevent its deletion.
    const modRevision = precondition || left > 1 ? (marked ?? kv.modRevision) : undefined;
    const header = await deleteIf(context, name, lease, modRevision, call);
    if (header !== 'conflict') return header;
  }
  throw conflict();
}

/**
 * Callers cannot tell a deletion from an expiry, and may go on calling an instance that expires while it is `up`. Such
 * an instance is therefore set to `draining` first. Returns its new revision, if it was.
 */
async function markLeaving(
  context: StoreContext,
  name: InstanceId,
  kv: KeyValue,
  call: CallOptions,
): Promise<number | undefined> {
  await context.yieldToParse(kv, call);
  const stored = decodeStored(kv.value);
  if (!stored || { ...stored, ...computeEffectiveFields(stored) }.status !== 'up') return undefined;
  try {
    await context.yieldToParse(kv, call);
    const value = withMembers(kv.value, { status: 'draining' });
    const header = await putIf(context, name, kv, { value, ignoreLease: true }, call);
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
  context: StoreContext,
  error: unknown,
  name: InstanceId,
  kv: KeyValue | undefined,
  wanted: StoredInstance,
  call: CallOptions,
): Promise<never> {
  if (!kv || KvError.from(error).code !== 'NO_SPACE') throw error;
  await context.yieldToParse(kv, call);
  const listed = decodeStored(kv.value);
  if (!listed || !wantsCalls(listed) || wantsCalls(wanted)) throw error;
  // A write that crosses the quota is applied although it is refused, and then the revision differs.
  if ((await deleteIf(context, name, undefined, kv.modRevision, call)) === 'conflict') throw error;
  const detail = `${name.service}/${name.id} asks for no more calls and was removed, since that cannot be stored. It can register again when there is room, but ${NO_SPACE_REMEDY}`;
  context.log.warn({ ...name }, 'removed an instance that asks for no more calls, because of NOSPACE');
  throw new KvError('NO_SPACE', { detail, extra: { removed: true } });
}

async function deleteIf(
  context: StoreContext,
  name: InstanceId,
  lease: bigint | undefined,
  modRevision: number | undefined,
  call: CallOptions,
): Promise<ResponseHeader | 'conflict'> {
  const key = instanceKey(name);
  const compare: Compare[] = lease === undefined ? [] : [ifLease(key, lease)];
  if (modRevision !== undefined) compare.push(ifModRevision(key, modRevision));
  const success: RequestOp[] = [{ type: 'deleteRange', deleteRange: { key, prevKv: true } }];
  const failure: RequestOp[] = [{ type: 'range', range: { key, keysOnly: true } }];
  const result = await context.api.txn({ compare, success, failure }, call);
  const response = result.responses[0];
  const kv =
    response?.type === 'deleteRange'
      ? response.deleteRange.prevKvs[0]
      : response?.type === 'range'
        ? response.range.kvs[0]
        : undefined;
  if (!kv) throw noSuchInstance(name);
  if (modRevision !== undefined && kv.modRevision !== modRevision) return 'conflict';
  if (lease !== undefined && kv.lease !== lease) throw takenOver(name, kv.lease);
  if (!result.succeeded) return 'conflict';
  if (mayHaveCheck(kv)) await unindex(context, name, 0, call);
  if (kv.lease !== 0n) await revokeUnused(context, kv.lease, call);
  return result.header;
}

function wantsCalls(stored: StoredInstance): boolean {
  return isServing({ ...stored, ...computeEffectiveFields(stored) });
}
