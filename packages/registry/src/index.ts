export { isRefusal, type KnownService } from './cache/cached-service.ts';
export { type Credentials, identifyLogin } from './cache/login.ts';
export { ServiceCache, type ServiceQuery, type Subscription } from './cache/service-cache.ts';
export { CATALOG_LIMITS, Catalog, type CatalogLimits } from './catalog/catalog.ts';
export type { Listing } from './catalog/listing.ts';
export { findNamespaces } from './catalog/namespaces.ts';
export type { ServiceState, Snapshot } from './catalog/snapshot.ts';
export type { RegistryContext } from './store/context.ts';
export {
  changedInstance,
  decodeInstance,
  type InstanceId,
  instanceKey,
  instanceMatcher,
  instanceName,
  overrideKey,
  serviceSpan,
} from './store/instances.ts';
export { noProberWarning } from './writer/checks.ts';
export { noSuchInstance } from './writer/errors.ts';
export { readLeaseLocally, revokePrevious, underImplicitLease } from './writer/implicit-leases.ts';
export { loopbackWarning } from './writer/loopback-warning.ts';
export {
  type Precondition,
  type Registered,
  RegistryWriter,
} from './writer/writer.ts';
