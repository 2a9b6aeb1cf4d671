/** Applies the traffic rules to the list of instances that a view offers for calls. */
import { groupBy } from '@muster/base';
import { compileRoutes, computeShares, findCatchAll } from '@muster/services';
import type { Off } from '../../core/events.ts';
import type { Diff, Instance } from '../../services/service-view.ts';
import type { View } from './permitted-view.ts';

type Routed = Pick<View, 'all' | 'instances' | 'revision' | 'routing' | 'routingChanged' | 'on'>;

export class ListToCall {
  readonly #view: Routed;
  /** The latest list, and the view's list from which it was made. A change of the rules drops it. */
  #latest: { readonly from: readonly Instance[]; readonly instances: readonly Instance[] } | undefined;

  constructor(view: Routed) {
    this.#view = view;
    view.routingChanged.add(() => (this.#latest = undefined));
  }

  get instances(): readonly Instance[] {
    const from = this.#view.instances;
    if (this.#latest?.from !== from) this.#latest = { from, instances: applyRules(this.#view) };
    return this.#latest.instances;
  }

  /** Calls `listener` at each change of the view, and with an empty difference if only the rules have changed the list. */
  onChange(listener: (diff: Diff) => void): Off {
    const view = this.#view;
    let routing = new Map(view.routing);
    const offChange = view.on('change', listener);
    const offRouting = view.routingChanged.add(() => {
      const before = applyRules({ all: view.all, instances: view.instances, routing });
      routing = new Map(view.routing);
      if (!isSameList(before, this.instances))
        listener({ added: [], changed: [], removed: [], revision: view.revision });
    });

    return () => {
      offChange();
      offRouting();
    };
  }
}

/** A service whose catch-all route has a serving target lists the instances that have a share, as it does in the adapters. */
function applyRules({
  all,
  instances,
  routing,
}: Pick<Routed, 'all' | 'instances' | 'routing'>): readonly Instance[] {
  if (routing.size === 0) return instances;

  const usual = groupBy(instances, ({ service }) => service);
  return [...groupBy(all, ({ service }) => service)].flatMap(([service, own]) => {
    const rules = routing.get(service);
    const shares = rules && computeShares(findCatchAll(compileRoutes(rules)), own);
    return shares ? own.filter((instance) => shares.has(instance)) : (usual.get(service) ?? []);
  });
}

const isSameList = (a: readonly Instance[], b: readonly Instance[]): boolean =>
  a.length === b.length && a.every((instance, at) => instance === b[at]);
