export { EVENT_TYPES } from '@muster/services';
export { Keyring } from '@muster/store-access/keyring';
export type { KnownService } from './cache/cached-service.ts';
export type { CacheSubscription, ServiceCache, ServiceQuery } from './cache/service-cache.ts';
export { type GatewayEntry, Gateways } from './callers/gateways.ts';
export { observeWatches } from './callers/grpc-observers.ts';
export type { SocketClient } from './callers/socket-client.ts';
export type { CatalogListing } from './catalog/listing.ts';
export type { ServiceState, Snapshot } from './catalog/snapshot.ts';
export { ServerSession } from './election/session.ts';
export { auditAdministration } from './events/administration.ts';
export { type AuditOptions, auditWrites } from './events/audit.ts';
export type { Receiver, WebhookDelivery } from './events/webhook.ts';
export { type Absence, Absences, POLLING_MS } from './presence/absences.ts';
export { AbsentMembers, SILENCE_MS } from './presence/absent-members.ts';
export { ExpectedClients } from './presence/expected-clients.ts';
export { describeUnknown } from './presence/gaps.ts';
export { listKeys, Reflector, type StorePosition } from './reflector/reflector.ts';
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
export type { RoutingTable } from './routing/routing-table.ts';
export type {
  Encrypt,
  KeyFile,
  KeyFileContent,
  KeyInUse,
  SecretKeys,
  ServerKeys,
} from './secrets/secret-keys.ts';
export type { Precondition } from './store/conditions.ts';
export type { Credentials } from './store/login.ts';
export { PeerQueries, type QueryPeers } from './store/peer-queries.ts';
export type { VersionTotal } from './traffic/traffic-table.ts';
export type { Registered } from './writer/register.ts';
