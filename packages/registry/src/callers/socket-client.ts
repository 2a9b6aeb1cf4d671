import { DEFAULT_NAMESPACE, instanceOfKey, type WatchSelection } from '@muster/contract';
import type { ObserverClient, Observers, Permission } from './observers.ts';

/** Each of a client's services counts as a caller of all that it calls, so their number is bounded. */
const SERVICES_MAX = 16;

/**
 * Learns from the subscriptions on one socket which services its client calls, and which it registers. An owner watches the
 * key of each of its instances, to restore it if it is deleted, whereas callers and pages subscribe to services.
 */
export class SocketClient implements ObserverClient {
  /** The name that the client has given itself. */
  client = '';
  readonly address: string;
  readonly #observers: Observers;
  /** Maps the ids of subscriptions to the functions that remove them from the observers. */
  readonly #calling = new Map<string, (isLost: boolean) => void>();
  /** By the id of the subscription. Most sockets have none. */
  #instances: Map<string, { readonly namespace: string; readonly service: string }> | undefined;

  constructor(observers: Observers, address: string) {
    this.#observers = observers;
    this.address = address;
  }

  /** Notes a subscription. The last two arguments are those of `Observers.add`. */
  add(
    id: string,
    selection: WatchSelection,
    token: string | undefined,
    seen: () => number,
    permission: Permission,
  ): void {
    if ('service' in selection && selection.service.calls) {
      const { name, ns = DEFAULT_NAMESPACE } = selection.service;
      this.#calling.set(id, this.#observers.add({ ns, name, token }, this, seen, permission));
    }
    const instance = 'kv' in selection && instanceOfKey(selection.kv.key ?? '');
    if (instance) (this.#instances ??= new Map()).set(id, instance);
  }

  /** `isLost` says that the client may go on calling. */
  delete(id: string, isLost: boolean): void {
    this.#instances?.delete(id);
    this.#calling.get(id)?.(isLost);
    this.#calling.delete(id);
  }

  /** Ends all subscriptions. Reports on a lost client still name its services. */
  close(isLost: boolean): void {
    for (const leave of this.#calling.values()) leave(isLost);
    this.#calling.clear();
  }

  /** Returns the sorted names of the client's services in a namespace. */
  readonly registers = (ns: string): string[] => {
    const names = new Set<string>();
    for (const { namespace, service } of this.#instances?.values() ?? [])
      if (namespace === ns) names.add(service);
    return [...names].sort().slice(0, SERVICES_MAX);
  };
}
