/** What lets the cache show more of a service than the store has. `AdapterFallbacks` implements it. */
import type { Catalog } from '../catalog/catalog.ts';
import type { Snapshot } from '../catalog/snapshot.ts';
import type { RoutingTable } from '../routing/routing-table.ts';

/** What the store has: the ordinary instances, and the rules and lanes. A `Registry` will do. */
export type Sources = { readonly catalog: Catalog; readonly routing: RoutingTable };

/** The additions to one service, or to all of a namespace. */
export type Overlay = {
  /** Adds to a snapshot that is as of `changedAt`. The result is the same object while nothing changes. It never rejects. */
  apply(registered: Snapshot, changedAt: number): Promise<Snapshot>;
  /** If this is set, changes are noticed only if `apply` is called about this often. */
  readonly refreshMs: number | undefined;
  close(): void;
};

export type OverlayProvider = {
  /** `onChange` says that `apply` may now give another result. */
  open(ns: string, service: string, onChange: () => void): Overlay;
  /** See `ServiceCache.reconnected`. */
  reconnected(): void;
};
