import { sortInSteps } from '@muster/base';
import type { CallOptions } from '@muster/kv';
import { forgetOverride, type InstanceId, instanceName, overrideName, serviceSpan } from '@muster/registry';
import type { V1Context } from './context.ts';
import { readShared } from './for-many.ts';
import { scanEach, startingOver } from './scan.ts';

/**
 * Overrides kept per service for unregistered instances. A service with new ids at each start leaves one behind for
 * every drained instance.
 */
const UNREGISTERED_MAX = 100;
/** A request waits for these deletions, one after the other. It adds one override, so any surplus still shrinks. */
const PRUNED_MAX = 16;

/** Call this after a request has added an override. It never rejects, because the next new override prunes again. */
export async function pruneAfterAdding(
  context: V1Context,
  name: InstanceId,
  call: CallOptions,
): Promise<void> {
  try {
    await readShared(context, ['prune', name.ns, name.service], call, (shared) =>
      pruneOverrides(context, name, shared),
    );
  } catch (error) {
    context.log.debug({ err: error, service: name.service }, 'could not delete old overrides');
  }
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
