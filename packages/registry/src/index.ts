export { CATALOG_LIMITS, Catalog, type CatalogLimits } from './catalog/catalog.ts';
export type { Listing } from './catalog/listing.ts';
export type { Snapshot } from './catalog/snapshot.ts';
export type { RegistryContext } from './context.ts';
export {
  changedInstance,
  type InstanceFilter,
  type InstanceId,
  instanceKey,
  instanceName,
  instanceOf,
  matchesFilter,
  matchesVersion,
  overrideKey,
  serviceSpan,
} from './instances.ts';
export { loopbackWarning } from './loopback.ts';
export { leaseNear, revokeFormer, underOwnLease } from './own-leases.ts';
export {
  noSuchInstance,
  type Precondition,
  type Registered,
  type Registration,
  RegistryWriter,
} from './writer.ts';
