/** Overrides are an operator's settings for an instance. Their keys have no lease and outlive the registration. */
import { getScheduler } from '@muster/admission';
import { sortInSteps, utf8Text } from '@muster/base';
import { decodeOverride, type InstanceOverride, ifAbsent, ifModRevision, KvError } from '@muster/contract';
import type { CallOptions, Compare, RequestOp, ResponseHeader } from '@muster/kv';
import type { Catalog } from '../catalog/catalog.ts';
import type { RegistryContext } from '../store/context.ts';
import { encodeStored, type InstanceId, instanceKey, overrideKey } from '../store/instances.ts';

/**
 * Overrides kept per service for unregistered instances. A service with new ids at each start leaves one behind for
 * every drained instance.
 */
const UNREGISTERED_MAX = 100;
/** A request waits for these deletions, one after the other. It adds one override, so any surplus still shrinks. */
const PRUNED_MAX = 16;

export type StoredOverride = {
  readonly override: InstanceOverride | undefined;
  /** Compares that hold as long as the override is unchanged. */
  readonly unchanged: readonly Compare[];
};

export async function readOverride(
  context: RegistryContext,
  name: InstanceId,
  call: CallOptions,
): Promise<StoredOverride> {
  const key = overrideKey(name);
  const read = async (as: CallOptions) => (await context.api.range({ key }, as)).kvs[0];
  const denied = (error: unknown): 'denied' => {
    if (KvError.from(error).code !== 'PERMISSION_DENIED') throw error;
    return 'denied';
  };
  const kv = await read(call).catch(denied);
  if (kv === 'denied') {
    // The override also binds a caller who cannot read it. A remote cluster denies this second read too.
    const own = await read({ ...call, internal: true }).catch(denied);
    if (own === 'denied') {
      const detail = `through a stand-alone gateway or musterctl, this call needs the permission to read ${utf8Text(key)}`;
      throw new KvError('PERMISSION_DENIED', { detail });
    }
    await (context.yieldToDecode?.(own, call) ?? context.yieldToParse?.(own, call));
    return { override: own && decodeOverride(own.value), unchanged: [] };
  }
  await (context.yieldToDecode?.(kv, call) ?? context.yieldToParse?.(kv, call));
  return { override: kv && decodeOverride(kv.value), unchanged: [ifModRevision(key, kv?.modRevision)] };
}

/** Returns the operation that stores the override, or deletes it if it is empty. */
export function storeOverrideOp(name: InstanceId, override: InstanceOverride): RequestOp {
  const key = overrideKey(name);
  if (Object.keys(override).length === 0) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: encodeStored(override) } };
}

/** Deletes the override of an unregistered instance. Returns `undefined` if nothing was deleted. */
export async function deleteOrphanedOverride(
  { api }: RegistryContext,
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
export async function pruneOverrides(
  context: RegistryContext,
  catalog: Catalog,
  { ns, service }: InstanceId,
  call: CallOptions,
): Promise<void> {
  const scheduler = getScheduler(context.clock);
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
