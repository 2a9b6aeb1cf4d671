export { EVENT_TYPES, formatEventSentence, SYNC_STATES, wordEvent } from './events/describe-event.ts';
export { hideHeaders, NO_VERDICT, parseCheck, type StoredCheck } from './instance/health-check.ts';
export { instanceIdentity, type KnownInstance, REGISTRATION_TTL_MS } from './instance/instance.ts';
export { isInstanceUrl } from './instance/instance-address.ts';
export {
  type Author,
  computeEffectiveFields,
  DOCUMENT_BOUNDS,
  decodeAuthor,
  decodeInstance,
  decodeOverride,
  decodeStored,
  decodeWithAuthor,
  type StoredInstance,
  shownInstance,
  wantsCalls,
  withMembers,
} from './instance/instance-document.ts';
export { instanceMatcher, splitClusterName } from './instance/instance-filter.ts';
export {
  formatFieldText,
  formatVariable,
  parseFieldTexts,
  REGISTRATION_FIELDS,
  readVariables,
} from './instance/instance-flags.ts';
export {
  checkValue,
  checkValues,
  checkWellFormed,
  FieldError,
  type Fields,
  INSTANCE_FIELDS,
  INSTANCE_FILTERS,
  type InstanceField,
  isMap,
  isWithin,
  NAME_FIELDS,
  PATTERN_FIELDS,
  type ParsedRegistration,
  parseRegistration,
  REASON,
} from './instance/instance-schema.ts';
export {
  computeSlowStart,
  explainExclusion,
  getPriority,
  hasAddress,
  isRunning,
  isServing,
  PRIORITIES,
  type Priority,
  preferLocal,
} from './instance/serving.ts';
export {
  CHECK_INDEX_PREFIX,
  CHECK_SECRETS_PREFIX,
  checkIndexKey,
  EXPIRED_KEY,
  OPINIONS_PREFIX,
  parseIndexKey,
  toSecretsKey,
} from './keys/check-keys.ts';
export { decodeOrigin, Origins, parseOriginKey, STOPPED } from './keys/origins.ts';
export { coversRegistry, REGISTRY_KEYS } from './keys/registry-keys.ts';
export {
  parseRoutingKey,
  ROUTING_PREFIX,
  type ServiceId,
  toLanesKey,
  toRulesKey,
} from './keys/routing-keys.ts';
export { EVENTS_PREFIX, EVENTS_SPAN, GATEWAYS_ELECTION, GATEWAYS_SPAN } from './keys/server-keys.ts';
export {
  describeLanesOff,
  type InstanceId,
  instanceKey,
  instanceOfKey,
  isInstanceKey,
  NO_PROBER_WARNING,
  OVERRIDE_SUFFIX,
  overrideKey,
  PROBER_ELECTION,
  parseInstanceKey,
  parseOverrideKey,
  REGISTRY_PREFIX,
  serviceOfPrefix,
  serviceSpan,
  servicesPrefix,
  toOriginKey,
} from './keys/service-keys.ts';
export { listCalled } from './routing/called-instances.ts';
export {
  type CompiledRoute,
  type CompiledTarget,
  compileRoutes,
  computeShares,
  findCatchAll,
  listServing,
  pickServing,
  weighAmong,
} from './routing/compiled-routes.ts';
export {
  acceptsMore,
  describeRoutes,
  findVersionTarget,
  isCatchAll,
  parseRules,
  type RequestHead,
  type RouteConditions,
} from './routing/rules.ts';
export {
  clearShares,
  replaceCatchAll,
  type Shares,
  setVersionShare,
  splitCatchAll,
} from './routing/shares.ts';
export { ORDINARY, type Subset } from './routing/subset.ts';
export { ListSource } from './source/list-source.ts';
export { CONFIRMATION_MS, type Confirm, getLeaseMs, toConfirmedName } from './source/liveness.ts';
export {
  createProbe,
  type Dial,
  type DialResult,
  INSTANCE_CONNECT_TIMEOUT_MS,
  type PortProbe,
  type PortProbeResult,
} from './source/probe.ts';
export { type RegisteredProtocol, RegisteredProtocols } from './source/registered-protocols.ts';
export { PROBE_INTERVAL_MS, RetainingSource } from './source/retaining-source.ts';
export { type InstanceSource, isRevoked, type SourceChange } from './source/source.ts';
export { isSuccessor } from './source/successors.ts';
export {
  type Condition,
  classifyInstance,
  classifyService,
  describeConnections,
  describeProblem,
  explainStillCalled,
  formatStatuses,
  isPlainTcp,
  type StatusFacts,
  TOLERATED_ERROR_SHARE,
  type Tone,
} from './status/conditions.ts';
export { findCrash, findOutageStart, needsEvents } from './status/outages.ts';
export { compileSearch, toSearchWord } from './status/search.ts';
