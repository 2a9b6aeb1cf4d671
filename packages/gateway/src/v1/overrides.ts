/** Overrides are an operator's settings for an instance. Their keys have no lease and outlive the registration. */
import { sortInSteps, utf8Text } from '@muster/base';
import { decodeOverride, type InstanceOverride, ifAbsent, ifModRevision, KvError } from '@muster/contract';
import type { CallOptions, Compare, RequestOp, ResponseHeader } from '@muster/kv';
import type { V1Context } from './context.ts';
import {
  encodeOverride,
  type InstanceId,
  instanceKey,
  instanceName,
  overrideKey,
  overrideName,
  serviceSpan,
} from './instances.ts';
import { scanEach, startingOver } from './scan.ts';

/**
 * Overrides kept per service for unregistered instances. A service with new ids at each start leaves one behind for
 * every drained instance.
 */
const UNREGISTERED_MAX = 100;
/** A request waits for these deletions, one after the other. It adds one override, so any surplus still shrinks. */
const PRUNED_MAX = 16;

export type LastingOverride = {
  readonly override: InstanceOverride | undefined;
  /** Compares that hold as long as the override is unchanged. */
  readonly unchanged: readonly Compare[];
};

export async function readOverride(
  context: V1Context,
  name: InstanceId,
  call: CallOptions,
): Promise<LastingOverride> {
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
      const detail = `through a stand-alone gateway, this call needs the right to read ${utf8Text(key)}`;
      throw new KvError('PERMISSION_DENIED', { detail });
    }
    await (context.turnFor(own, call) ?? context.turnToParse(own, call));
    return { override: own && decodeOverride(own.value), unchanged: [] };
  }
  await (context.turnFor(kv, call) ?? context.turnToParse(kv, call));
  return { override: kv && decodeOverride(kv.value), unchanged: [ifModRevision(key, kv?.modRevision)] };
}

/** Returns the operation that stores the override, or deletes it if it is empty. */
export function keepOverride(name: InstanceId, override: InstanceOverride): RequestOp {
  const key = overrideKey(name);
  if (Object.keys(override).length === 0) return { type: 'deleteRange', deleteRange: { key } };
  return { type: 'put', put: { key, value: encodeOverride(override) } };
}

/** Deletes the override of an unregistered instance. Returns `undefined` if nothing was deleted. */
export async function forgetOverride(
  { api }: V1Context,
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

async function leftovers(
  context: V1Context,
  { ns, service }: InstanceId,
  call: CallOptions,
): Promise<Leftover[]> {
  const registered = new Set<string>();
  const left: Leftover[] = [];
  // An instance's key sorts before its override's key.
  await scanEach(
    context,
    { span: serviceSpan(ns, service), keysOnly: true },
    call,
    ({ key, modRevision }) => {
      const instance = instanceName(key, ns);
      if (instance) registered.add(instance.id);
      const id = overrideName(key, ns)?.id;
      if (id !== undefined && !registered.has(id)) left.push({ id, modRevision });
      return false;
    },
  );
  return left;
}

/** Deletes up to `PRUNED_MAX` of the oldest overrides of unregistered instances beyond `UNREGISTERED_MAX`. */
export async function pruneOverrides(context: V1Context, of: InstanceId, call: CallOptions): Promise<void> {
  const { ns, service } = of;
  const left = await startingOver(context.limits, () => leftovers(context, of, call));
  if (left.length <= UNREGISTERED_MAX) return;
  const newestFirst = await context.inSlices(
    call,
    sortInSteps(left, (a, b) => b.modRevision - a.modRevision),
  );
  for (const { id } of newestFirst.slice(UNREGISTERED_MAX).slice(-PRUNED_MAX)) {
    if (call.caller?.over) return;
    await forgetOverride(context, { ns, service, id }, call);
  }
}

type Leftover = { readonly id: string; readonly modRevision: number };
