import { sleep } from '@muster/base';
import type { InstanceList } from '@muster/contract';
import type { Change, InstanceSource } from '../../balancer/retained-view.ts';
import { NAME_CHECK_MS } from '../../core/limits.ts';
import type { Instance, ServiceView } from '../../services/service-view.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { nodeClock } from '../process/node-clock.ts';

/**
 * Splits the view of all services into one view per service, for clients that call more services than they can
 * subscribe to. The cost of a change does not depend on the number of services.
 */
export class SharedView {
  readonly #services = new Map<string, Part>();
  readonly #view: Pick<ServiceView, 'on'>;

  constructor(view: Pick<ServiceView, 'all' | 'on'>) {
    this.#view = view;
    for (const instance of view.all) this.#getPart(instance.service).apply({ added: [instance] });
    view.on('change', ({ added, changed, removed }) => {
      for (const instance of added) this.#getPart(instance.service).apply({ added: [instance] });
      for (const one of changed) this.#getPart(one.after.service).apply({ changed: [one] });
      for (const one of removed) {
        this.#getPart(one.instance.service).apply({ removed: [one] });
        this.#forgetUnused(one.instance.service);
      }
    });
  }

  /**
   * A subscription of its own would start with all instances that are registered by now, but this view may lag. So if it
   * has none, this asks the registry, and waits for the view if there are some. It never rejects.
   */
  async catchUp(service: string, restClient: RestClient): Promise<void> {
    const isShown = () => (this.#services.get(service)?.all.length ?? 0) > 0;
    if (isShown()) return;
    const path = `/v1/services/${encodeURIComponent(service)}/instances`;
    const isRegistered = await getJson<InstanceList>(restClient, path, { timeout: NAME_CHECK_MS })
      .then(({ instances }) => instances.length > 0)
      .catch(() => false);
    if (!isRegistered || isShown()) return;
    const shown = new AbortController();
    const off = this.#view.on('change', () => isShown() && shown.abort(0));
    await sleep(nodeClock, NAME_CHECK_MS, shown.signal);
    off();
  }

  of(service: string): InstanceSource {
    const part = this.#getPart(service);
    return {
      get all() {
        return part.all;
      },
      on: (_event, listener) => {
        part.listeners.add(listener);
        return () => part.listeners.delete(listener);
      },
      close: async () => this.#forgetUnused(service),
    };
  }

  #getPart(service: string): Part {
    const part = this.#services.get(service) ?? new Part();
    this.#services.set(service, part);
    return part;
  }

  #forgetUnused(service: string): void {
    const part = this.#services.get(service);
    if (part?.all.length === 0 && part.listeners.size === 0) this.#services.delete(service);
  }
}

/** The instances of one service. */
class Part {
  readonly listeners = new Set<(change: Change) => void>();
  readonly #instances = new Map<string, Instance>();
  #all: readonly Instance[] | undefined;

  /** Each change creates a new array. */
  get all(): readonly Instance[] {
    this.#all ??= [...this.#instances.values()];
    return this.#all;
  }

  apply({ added = [], changed = [], removed = [] }: Partial<Change>): void {
    for (const instance of added) this.#instances.set(instance.id, instance);
    for (const { after } of changed) this.#instances.set(after.id, after);
    for (const { instance } of removed) this.#instances.delete(instance.id);
    this.#all = undefined;
    for (const listener of this.listeners) listener({ added, changed, removed });
  }
}
