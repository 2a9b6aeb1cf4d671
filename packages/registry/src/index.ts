export type { KnownService } from './cache/cached-service.ts';
export type { ServiceCache, ServiceQuery, Subscription } from './cache/service-cache.ts';
export { GATEWAYS_SPAN, type GatewayEntry, Gateways } from './callers/gateways.ts';
export { observeWatches } from './callers/grpc-observers.ts';
export type { SocketClient } from './callers/socket-client.ts';
export type { Listing } from './catalog/listing.ts';
export type { ServiceState, Snapshot } from './catalog/snapshot.ts';
export { type AuditOptions, auditWrites } from './events/audit.ts';
export { EVENTS_SPAN } from './events/event-log.ts';
export {
  HISTORY_LIMITS,
  type InstanceQuery,
  REGISTRY_LIMITS,
  Registry,
  type RegistryLimits,
  type RegistryOptions,
} from './registry.ts';
export { writeLoginIds } from './revocation/login-ids.ts';
export type { Registrants } from './revocation/revocations.ts';
export { toRulesKey } from './routing/keys.ts';
export { Origins } from './routing/origins.ts';
export type { RoutingTable } from './routing/routing-table.ts';
export { CHECK_INDEX_PREFIX, CHECK_SECRETS_PREFIX, REGISTRY_PREFIX } from './store/check-keys.ts';
export {
  decodeInstance,
  type InstanceId,
  instanceKey,
  overrideKey,
  serviceSpan,
} from './store/instances.ts';
export type { Credentials } from './store/login.ts';
export type { QueryPeers } from './store/peer-queries.ts';
export type { VersionTotal } from './traffic/traffic-table.ts';
export type { Precondition } from './writer/compare-and-set.ts';
export type { Registered } from './writer/register.ts';
