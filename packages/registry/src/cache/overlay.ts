/** An overlay lets the cache show more of a service than the store has. `AdapterFallbacks` provides the overlays. */
import type { Catalog } from '../catalog/catalog.ts';
import type { Snapshot } from '../catalog/snapshot.ts';
import type { RoutingTable } from '../routing/routing-table.ts';

/** The parts of a `Registry` that read the store: the catalog of ordinary instances, and the table of rules and lanes. */
export type Sources = { readonly catalog: Catalog; readonly routing: RoutingTable };

/** The additions to one service, or to all services of a namespace. */
export type Overlay = {
  /** Adds to a snapshot of the revision `changedAt`. The result is the same object while nothing changes. It never rejects. */
  apply(registered: Snapshot, changedAt: number): Promise<Snapshot>;
  /** If this is set, changes are noticed only if `apply` is called about this often. */
  readonly refreshMs: number | undefined;
  close(): void;
};

export type OverlayProvider = {
  /** Opens the overlay of a service. `onChange` is called when `apply` may give another result. */
  open(ns: string, service: string, onChange: () => void): Overlay;
  /** See `ServiceCache.reconnected`. */
  reconnected(): void;
};
