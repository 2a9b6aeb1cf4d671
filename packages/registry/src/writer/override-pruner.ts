/** Bounds the overrides that outlive their instances. */

import { type Steps, setRecent, sortInSteps, utf8Text } from '@muster/base';
import { ifAbsent } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import {
  type InstanceId,
  instanceKey,
  instanceOfKey,
  OVERRIDE_SUFFIX,
  overrideKey,
  type ServiceId,
  serviceSpan,
} from '@muster/services';
import { SCAN_LIMITS, type StoreContext, scan } from '@muster/store-access';

/**
 * The limit on the overrides of a service's unregistered instances. A service with new ids at each start leaves an override behind for
 * every drained instance.
 */
const UNREGISTERED_MAX = 100;
/** One request deletes at most this many old overrides, because it waits for each deletion. It adds only one override, so a surplus still shrinks. */
const PRUNED_MAX = 16;
/** A service is listed at most once for this share of its instances, so that an override costs the same in a service of any size. */
const LISTED_SHARE = 1 / 4;
/** The counts of this many services are kept. A service that is forgotten is listed at its next override. */
const SERVICES_MAX = 10_000;

type Orphan = { readonly id: string; readonly modRevision: number };

export class OverridePruner {
  readonly #context: StoreContext;
  /** How many new overrides each service may get before its keys are listed again. */
  readonly #credits = new Map<string, number>();

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /**
   * Counts a new override, and when it is due deletes the oldest overrides of the service's unregistered instances, beyond
   * `UNREGISTERED_MAX`. It never rejects, because a later override prunes again.
   */
  async noteOverride({ ns, service }: ServiceId, call: EtcdCallOptions): Promise<void> {
    const name = `${ns}/${service}`;
    const credit = this.#credits.get(name) ?? 0;
    setRecent(this.#credits, name, credit > 0 ? credit - 1 : UNREGISTERED_MAX, SERVICES_MAX);
    if (credit > 0) return;

    try {
      setRecent(this.#credits, name, await this.#prune({ ns, service }, call), SERVICES_MAX);
    } catch (error) {
      this.#context.log.debug({ err: error, service }, 'could not delete old overrides');
    }
  }

  /** Returns the service's new credit. */
  async #prune(service: ServiceId, call: EtcdCallOptions): Promise<number> {
    const { orphans, instances } = await this.#list(service, call);
    const sorting: Steps<Orphan[]> = sortInSteps(orphans, (a, b) => b.modRevision - a.modRevision);
    const surplus = (await this.#context.scheduler.run(sorting, call.caller)).slice(UNREGISTERED_MAX);
    for (const { id } of surplus.slice(-PRUNED_MAX)) {
      if (call.caller?.aborted) return 0;
      await deleteOrphanedOverride(this.#context, { ...service, id }, call);
    }

    if (surplus.length > PRUNED_MAX) return 0;
    return Math.max(UNREGISTERED_MAX - orphans.length, Math.floor(LISTED_SHARE * instances));
  }

  /** The keys need not be current, because a deletion compares the instance's key. */
  async #list({ ns, service }: ServiceId, call: EtcdCallOptions) {
    const options = { span: serviceSpan(ns, service), keysOnly: true, serializable: true };
    const registered = new Set<string>();
    const orphans: Orphan[] = [];
    for await (const { kvs } of scan(this.#context.api, options, SCAN_LIMITS, call)) {
      for (const { key, modRevision } of kvs) {
        const text = utf8Text(key);
        const instance = instanceOfKey(text);
        if (instance) registered.add(instance.id);
        if (instance || !text.endsWith(OVERRIDE_SUFFIX)) continue;

        // An instance's key comes before the key of its override.
        const id = instanceOfKey(text.slice(0, -OVERRIDE_SUFFIX.length))?.id;
        if (id !== undefined && !registered.has(id)) orphans.push({ id, modRevision });
      }
    }
    return { orphans, instances: registered.size };
  }
}

/** Deletes the override of an unregistered instance. Returns `undefined` if nothing was deleted. */
export async function deleteOrphanedOverride(
  { api }: StoreContext,
  name: InstanceId,
  call: EtcdCallOptions,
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
