/** Overrides are an operator's settings for an instance. Their keys have no lease and outlive the registration. */

import { sortInSteps, utf8Text } from '@muster/base';
import {
  type InstanceOverride,
  type InstancePatch,
  ifAbsent,
  ifModRevision,
  KvError,
  unless,
} from '@muster/contract';
import type { CallOptions, Compare, KeyValue, RequestOp, ResponseHeader } from '@muster/kv';
import {
  checkValues,
  checkWellFormed,
  decodeOverride,
  decodeStored,
  FieldError,
  type InstanceId,
  instanceKey,
  overrideKey,
  REASON,
  type StoredInstance,
} from '@muster/services';
import type { StoreContext } from '@muster/store-access';
import { encodeStored, isSameOverride, updateDocument } from '../store/instances.ts';
import { buildAuthor, CAS_ATTEMPTS, type Change, putIf, readInstance } from './compare-and-set.ts';
import { conflict, malformed, noSuchInstance } from './errors.ts';

/**
 * The limit on the overrides of a service's unregistered instances. A service with new ids at each start leaves an override behind for
 * every drained instance.
 */
const UNREGISTERED_MAX = 100;
/** One request deletes at most this many old overrides, because it waits for each deletion. It adds only one override, so a surplus still shrinks. */
const PRUNED_MAX = 16;

type StoredOverride = {
  readonly override: InstanceOverride | undefined;
  /** Compares that hold as long as the override is unchanged. */
  readonly unchanged: readonly Compare[];
};

export async function readOverride(
  { context, name, call }: Change,
  serializable = false,
): Promise<StoredOverride> {
  const key = overrideKey(name);
  const read = (as: CallOptions) => unless('PERMISSION_DENIED', context.api.range({ key, serializable }, as));
  const own = await read(call);
  // The override also binds a caller who cannot read it. A remote cluster denies this second read too.
  const found = own ?? (await read({ ...call, internal: true }));
  if (!found) {
    const detail = `through a stand-alone gateway, this call needs the permission to read ${utf8Text(key)}`;
    throw new KvError('PERMISSION_DENIED', { detail });
  }
  const [kv] = found.kvs;
  await (context.yieldToDecode(kv, call) ?? context.yieldToParse(kv, call));
  const unchanged = own ? [ifModRevision(key, kv?.modRevision)] : [];
  return { override: kv && decodeOverride(kv.value), unchanged };
}

/** Applies the override's own key, which wins over the copy in the document, because the owner may have rewritten the document. */
export function withOverride(
  stored: StoredInstance | undefined,
  { override }: StoredOverride,
): StoredInstance | undefined {
  return override ? { status: 'up', health: 'unknown', ...stored, override } : stored;
}

export async function patchOverride(
  change: Change,
  patch: InstancePatch,
): Promise<{ readonly header: ResponseHeader; readonly kv: KeyValue }> {
  const { context, name, call, precondition } = change;
  checkWellFormed(patch);
  checkValues({ reason: REASON }, { reason: patch.reason ?? undefined });
  for (let attempt = 0; attempt < CAS_ATTEMPTS; attempt++) {
    const current = await readInstance(change);
    const { kv } = current;
    if (!kv) throw noSuchInstance(name);
    precondition?.(current);
    await context.yieldToParse(kv, call);
    const before = decodeStored(kv.value);
    if (!before) throw malformed(name);
    const lasting = await readOverride(change);
    const override = mergePatch(lasting.override, patch);
    if (isSameOverride(override, before.override) && isSameOverride(override, lasting.override))
      return { ...current, kv };
    const isEmpty = Object.keys(override).length === 0;
    await context.yieldToParse(kv, call);
    const value = updateDocument(
      kv.value,
      before,
      { override: isEmpty ? undefined : override },
      context.clock,
      { ...buildAuthor('override', kv), reason: patch.reason || undefined },
    );
    const header = await putIf(
      change,
      kv,
      { value, ignoreLease: true },
      {
        compares: lasting.unchanged,
        operations: [buildOverrideOp(name, override)],
      },
    );
    if (typeof header === 'string') continue;
    if (!before.override) await pruneOverrides(change);
    return { header, kv: { ...kv, value, version: kv.version + 1, modRevision: header.revision ?? 0 } };
  }
  throw conflict();
}

/** Merges a patch into an override. A reason explains the status that it came with, so a new status drops the old reason. */
function mergePatch(before: InstanceOverride | undefined, patch: InstancePatch): InstanceOverride {
  const isNewStatus = patch.status !== undefined && patch.status !== before?.status;
  const { reason, ...merged } = { ...before, ...(isNewStatus && { reason: null }), ...patch };
  const fields = Object.entries(merged).filter(([, value]) => value !== null);
  if (reason && Object.keys(merged).length === 0)
    throw new FieldError(
      'reason',
      'status, weight or tags with it, because the instance has no override yet',
    );
  // The reason for a new weight or new tags goes into the event, and must not replace the reason for a drain.
  const keepsReason = before?.status && patch.status === undefined && ('weight' in patch || 'tags' in patch);
  const kept = (keepsReason && patch.reason && before.reason) || reason;
  return Object.fromEntries(kept && fields.length > 0 ? [...fields, ['reason', kept]] : fields);
}

export async function undrain(change: Change): Promise<ResponseHeader> {
  const { context, name, key, call } = change;
  const { override: { status, reason: _, ...others } = {}, unchanged } = await readOverride(change);
  if (status !== undefined) {
    const compare = [ifAbsent(key), ...unchanged];
    const success = [buildOverrideOp(name, others)];
    const { header, succeeded } = await context.api.txn({ compare, success, failure: [] }, call);
    if (succeeded) return header;
  }
  return (await patchOverride(change, { status: null })).header;
}

export async function clearOverride(change: Change): Promise<ResponseHeader> {
  const { context, name, call } = change;
  const forgotten = await deleteOrphanedOverride(context, name, call);
  if (forgotten) return forgotten;
  const { kv } = await readInstance(change);
  const lasting = await readOverride(change);
  await context.yieldToParse(kv, call);
  if (!kv || !withOverride(decodeStored(kv.value), lasting)?.override) {
    throw new KvError('NOT_FOUND', { detail: `there is no override for ${name.service}/${name.id}` });
  }
  if (!decodeStored(kv.value)) {
    return (await context.api.deleteRange({ key: overrideKey(name) }, call)).header;
  }
  const nothing = { status: null, weight: null, tags: null };
  return (await patchOverride(change, nothing)).header;
}

/** Returns the operation that stores the override, or deletes it if it is empty. */
function buildOverrideOp(name: InstanceId, override: InstanceOverride): RequestOp {
  const key = overrideKey(name);
  if (Object.keys(override).length === 0) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: encodeStored(override) } };
}

/** Deletes the override of an unregistered instance. Returns `undefined` if nothing was deleted. */
async function deleteOrphanedOverride(
  { api }: StoreContext,
  name: InstanceId,
  call: CallOptions,
): Promise<ResponseHeader | undefined> {
  const { header, succeeded, responses } = await api.txn(
    {
      compare: [ifAbsent(instanceKey(name))],
      success: [{ type: 'deleteRange', deleteRange: { key: overrideKey(name) } }],
      failure: [],
    },
    call,
  );
  const [response] = responses;
  const isDone = succeeded && response?.type === 'deleteRange' && response.deleteRange.deleted > 0;
  return isDone ? header : undefined;
}

/**
 * Deletes the oldest overrides of a service's unregistered instances, beyond `UNREGISTERED_MAX`. It never rejects, because
 * the next new override prunes again.
 */
async function pruneOverrides({ context, catalog, name, call }: Change): Promise<void> {
  const { ns, service } = name;
  const { scheduler } = context;
  try {
    const { snapshot } = await catalog.read({ ns, service }, call);
    const { entries } = await scheduler.run(snapshot.overrides(), call.caller);
    const left = entries.filter(({ value }) => !value.registered);
    const newestFirst = await scheduler.run(
      sortInSteps(left, (a, b) => b.modRevision - a.modRevision),
      call.caller,
    );
    for (const { value } of newestFirst.slice(UNREGISTERED_MAX).slice(-PRUNED_MAX)) {
      if (call.caller?.aborted) return;
      await deleteOrphanedOverride(context, { ns, service, id: value.id }, call);
    }
  } catch (error) {
    context.log.debug({ err: error, service }, 'could not delete old overrides');
  }
}
