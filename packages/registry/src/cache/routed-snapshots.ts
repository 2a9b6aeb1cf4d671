/** Adds the traffic rules to the cache's snapshots, so that to an adapter a change of rules is a change of the service. */
import { crc32 } from 'node:zlib';
import type { ServiceId } from '@muster/services';
import { type ServiceState, Snapshot } from '../catalog/snapshot.ts';
import { isSameList } from '../catalog/sorted-list.ts';
import type { RoutingTable } from '../routing/routing-table.ts';

/** All users share the result, so that adapters encode a service once. */
const routed = new WeakMap<ServiceState, ServiceState>();

/** Works for one service, or for all of a namespace. */
export class RoutedSnapshots {
  readonly close: () => void;
  readonly table: RoutingTable;
  readonly #name: ServiceId;
  /** The last result, if it has rules. */
  #last: Snapshot | undefined;
  /** The first revision whose rules the last result may lack. */
  #lacksFrom = Number.POSITIVE_INFINITY;

  /** `onChange` says that `apply` may now give another result. */
  constructor(table: RoutingTable, name: ServiceId, onChange: () => void) {
    this.table = table;
    this.#name = name;
    this.close = table.subscribe(name, (service) => {
      // The lanes of a service without rules are no news to an adapter.
      if (!this.#last && !table.getRoutes({ ...name, service })) return;
      this.#lacksFrom = Math.min(this.#lacksFrom, table.changedFrom);
      onChange();
    });
  }

  /** The last result has all changes of rules up to this revision. */
  get revision(): number {
    return Math.max(0, Math.min(this.table.revision, this.#lacksFrom - 1));
  }

  /** Returns the snapshot itself if it has no service with rules. The result is the same object while nothing changes. */
  apply(from: Snapshot): Snapshot {
    this.#lacksFrom = Number.POSITIVE_INFINITY;
    const states = from.states.map((state) => addRoutes(state, this.table, this.#name.ns));
    const { hosts } = from;
    if (isSameList(states, from.states)) this.#last = undefined;
    else if (!this.#last || this.#last.hosts !== hosts || !isSameList(states, this.#last.states))
      this.#last = Object.assign(new Snapshot(states), { hosts });
    return this.#last ?? from;
  }
}

function addRoutes(state: ServiceState, table: RoutingTable, ns: string): ServiceState {
  const name = { ns, service: state.summary.value.name };
  const routes = table.getRoutes(name);
  const affinity = table.get(name)?.affinity;
  if (routes === undefined) return state;
  let last = routed.get(state);
  if (last?.routes !== routes) {
    const checksum = crc32(JSON.stringify(routes.map(({ rule }) => rule)), state.summary.checksum >>> 0) | 0;
    last = { ...state, summary: { ...state.summary, checksum }, routes, affinity };
    routed.set(state, last);
  }
  return last;
}
