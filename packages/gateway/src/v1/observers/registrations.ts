import { instanceOfKey, type KvSelection } from '@muster/contract';

/** Each of a client's services counts as a caller of all that it calls, so their number is bounded. */
const SERVICES_MAX = 16;

/**
 * Tells which services one socket's client registers. An owner watches the key of each of its instances, to restore it if
 * it is deleted, whereas callers and pages subscribe to services.
 */
export class Registrations {
  /** By the id of the subscription. Most sockets have none. */
  #instances: Map<string, { readonly namespace: string; readonly service: string }> | undefined;

  /** Ignores a selection that is not the key of an instance. */
  add(id: string, { key }: KvSelection): void {
    const instance = key === undefined ? undefined : instanceOfKey(key);
    if (instance) (this.#instances ??= new Map()).set(id, instance);
  }

  delete(id: string): void {
    this.#instances?.delete(id);
  }

  /** Returns the sorted names of the client's services in a namespace. */
  readonly registers = (ns: string): string[] => {
    const names = new Set<string>();
    for (const { namespace, service } of this.#instances?.values() ?? [])
      if (namespace === ns) names.add(service);
    return [...names].sort().slice(0, SERVICES_MAX);
  };
}
