import { sleep } from '@muster/base';
import type { InstanceList } from '@muster/contract';
import { ListSource } from '@muster/services';
import { NAME_CHECK_MS } from '../../core/limits.ts';
import { getJson, type RestClient } from '../../transport/rest-client.ts';
import { nodeClock } from '../process/node-clock.ts';
import type { InnerView } from './permitted-view.ts';

/**
 * Splits the view of all services into one view per service, for clients that call more services than they can
 * subscribe to. The cost of a change does not depend on the number of services.
 */
export class SharedView {
  readonly #services = new Map<string, ListSource>();
  readonly view: Pick<
    InnerView,
    'all' | 'on' | 'stale' | 'epoch' | 'revision' | 'routing' | 'refusal' | 'routingChanged'
  >;

  constructor(view: SharedView['view']) {
    this.view = view;
    for (const instance of view.all) this.getSource(instance.service).apply({ added: [instance] });
    view.on('change', ({ added, changed, removed }) => {
      for (const instance of added) this.getSource(instance.service).apply({ added: [instance] });
      for (const update of changed) this.getSource(update.after.service).apply({ changed: [update] });
      for (const removal of removed) {
        this.getSource(removal.instance.service).apply({ removed: [removal] });
        this.#forgetUnused(removal.instance.service);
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
    const off = this.view.on('change', () => isShown() && shown.abort(0));
    await sleep(nodeClock, NAME_CHECK_MS, shown.signal);
    off();
  }

  getSource(service: string): ListSource {
    const source = this.#services.get(service) ?? new ListSource(() => this.#forgetUnused(service));
    this.#services.set(service, source);
    return source;
  }

  #forgetUnused(service: string): void {
    if (this.#services.get(service)?.isUnused) this.#services.delete(service);
  }
}
