/** Overrides are an operator's settings for an instance. Their keys have no lease and outlive the registration. */

import { utf8Text } from '@muster/base';
import {
  type InstanceOverride,
  type InstancePatch,
  ifAbsent,
  ifModRevision,
  KvError,
  unless,
} from '@muster/contract';
import type { Compare, EtcdCallOptions, KeyValue, KeyWrite, ResponseHeader } from '@muster/kv';
import {
  checkValues,
  checkWellFormed,
  decodeOverride,
  decodeStored,
  FieldError,
  type InstanceId,
  overrideKey,
  REASON,
  type StoredInstance,
} from '@muster/services';
import { encodeStored, isSameOverride, updateDocument } from '../store/instances.ts';
import { buildAuthor } from './authors.ts';
import {
  awaitNextAttempt,
  type InstanceWrite,
  putIf,
  readForWrite,
  readInstance,
} from './compare-and-set.ts';
import { malformed, noSuchInstance } from './errors.ts';
import { deleteOrphanedOverride } from './override-pruner.ts';

type StoredOverride = {
  readonly override: InstanceOverride | undefined;
  /** Compares that hold as long as the override is unchanged. */
  readonly unchanged: readonly Compare[];
};

export async function readOverride(
  { context, name, call }: InstanceWrite,
  serializable = false,
): Promise<StoredOverride> {
  const key = overrideKey(name);
  const read = (as: EtcdCallOptions) =>
    unless('PERMISSION_DENIED', context.api.range({ key, serializable }, as));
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
  change: InstanceWrite,
  patch: InstancePatch,
): Promise<{ readonly header: ResponseHeader; readonly kv: KeyValue }> {
  const { context, writer, name, call } = change;
  checkWellFormed(patch);
  checkValues({ reason: REASON }, { reason: patch.reason ?? undefined });
  for (let attempt = 0; ; await awaitNextAttempt(change, attempt++)) {
    const { header, kv, before, lasting, override, isSame } = await readForWrite(
      change,
      attempt,
      (serializable) => readPatched(change, patch, serializable),
      (found) => !found.isSame && found.lasting.unchanged.length > 0,
    );
    if (isSame) return { header, kv };

    const author = await buildAuthor(change, 'override', kv, patch.reason || undefined);
    const members = { override: Object.keys(override).length === 0 ? undefined : override };
    await context.yieldToParse(kv, call);
    const value = updateDocument(kv.value, before, members, context.clock, author);
    const extras = { compare: lasting.unchanged, writes: [buildOverrideOp(name, override)], author };
    const outcome = await putIf(change, kv, { value, ignoreLease: true }, extras);
    if (typeof outcome === 'string') continue;

    if (!before.override) await writer.pruner.noteOverride(name, call);
    return {
      header: outcome.header,
      kv: { ...kv, value, version: kv.version + 1, modRevision: outcome.revision },
    };
  }
}

/** Reads an instance and its override, and merges the patch into that. */
async function readPatched(change: InstanceWrite, patch: InstancePatch, serializable: boolean) {
  const { context, name, call, precondition } = change;
  const current = await readInstance(change, serializable);
  const { header, kv } = current;
  if (!kv) throw noSuchInstance(name);
  precondition?.(current);

  await context.yieldToParse(kv, call);
  const before = decodeStored(kv.value);
  if (!before) throw malformed(name);

  const lasting = await readOverride(change, serializable);
  const override = mergePatch(lasting.override, patch);
  const isSame = isSameOverride(override, before.override) && isSameOverride(override, lasting.override);
  return { header, kv, before, lasting, override, isSame };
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

export async function undrain(change: InstanceWrite): Promise<ResponseHeader> {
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

export async function clearOverride(change: InstanceWrite): Promise<ResponseHeader> {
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
function buildOverrideOp(name: InstanceId, override: InstanceOverride): KeyWrite {
  const key = overrideKey(name);
  if (Object.keys(override).length === 0) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: encodeStored(override) } };
}
