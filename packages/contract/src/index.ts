export {
  ACCESS_ROLE,
  type AccessDocument,
  BUILT_IN_ROLES,
  type BuiltInRole,
  type ClaimRule,
  decodeAccess,
  encodeAccess,
  GATEWAY_USER_PREFIX,
  type Grant,
  IMPERSONATE_METADATA,
  isAuthError,
  isForwarded,
  isRefusal,
  isScopedToken,
  matchRule,
  matchUsers,
  NO_ACCESS,
  NO_SPACE_REMEDY,
  type OidcIssuer,
  permitted,
  REVOKED_ROLE,
  readClaim,
  SCOPED_TOKEN_HEADER,
  splitServiceName,
  suggestAccessLine,
  suggestGrantLine,
  suggestUserLine,
  toClientUser,
  toRuleUser,
  unless,
} from './auth.ts';
export { ifAbsent, ifLease, ifModRevision } from './compares.ts';
export {
  CONFIG_PREFIX,
  type ConfigVersion,
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  isConfigName,
} from './config-keys.ts';
export {
  type Config,
  type ConfigChange,
  type ConfigEntry,
  type ConfigReader,
  findRollback,
  planConfigWrite,
  planRestore,
  readConfig,
  whyNotJson,
} from './config-versions.ts';
export { parseDurationMs, parseSeconds } from './durations.ts';
export { ANY_EPOCH, DETAIL_METADATA, EPOCH_METADATA, formatEpoch } from './epoch.ts';
export {
  DISK_FULL_PREFIX,
  ERRORS,
  type ErrorCode,
  type ErrorRow,
  GrpcCode,
  grpcCodeOfRecipe,
  httpStatusOfGrpc,
  KvError,
  listGrpcCodeNames,
} from './errors.ts';
export { parseAnyNames } from './exact-json.ts';
export { INSTANCE_FIELD_NAMES, INSTANCE_HEALTHS, INSTANCE_STATUSES, ORIGIN_SOURCES } from './gen/names.ts';
export { hideHeaders, NO_VERDICT, parseCheck, type StoredCheck } from './health-check.ts';
export {
  describeCleartext,
  hostAndPort,
  isCleartext,
  isInstanceUrl,
  isLocal,
  isLoopback,
  isWildcard,
  parseUrlPort,
  socketAddress,
} from './instance-address.ts';
export {
  type Author,
  computeEffectiveFields,
  DOCUMENT_BOUNDS,
  decodeAuthor,
  decodeOverride,
  decodeStored,
  type StoredInstance,
  shownInstance,
  wantsCalls,
  withMembers,
} from './instance-document.ts';
export { formatVariable, parseFieldTexts, REGISTRATION_FIELDS, readVariables } from './instance-flags.ts';
export {
  CARET_RANGE,
  checkValue,
  checkValues,
  checkWellFormed,
  type Field,
  FieldError,
  type Fields,
  INSTANCE_FIELDS,
  INSTANCE_FILTERS,
  NAME_FIELDS,
  parseRegistration,
  REASON,
  type Registration,
} from './instance-schema.ts';
export { countParts, hasInexactNumber, JSON_PARTS_MAX, LONG_JSON_NAME, passedBound } from './json-bounds.ts';
export { fromBase64, idFromHex, idToHex, leaseIdFromHex, toBase64, toBase64Url } from './json-codec.ts';
export { jsonDifferences } from './json-differences.ts';
export { isQueueEntry, leaseInKey, parseLockKey, SEMAPHORE_PLACES, SEMAPHORE_QUEUE } from './lock-keys.ts';
export { type CallStatus, classifyStatus, isError, type Outcome } from './outcome.ts';
export { parseServerFrame } from './parse-server-frame.ts';
export { parseUrl } from './parse-url.ts';
export type * from './resources.ts';
export {
  compileConditions,
  describeRoutes,
  describeTarget,
  isCatchAll,
  parseRules,
  type RequestHead,
  type RouteConditions,
  replaceCatchAll,
  setVersionShare,
  splitCatchAll,
} from './rules.ts';
export {
  DEFAULT_NAMESPACE,
  describeLanesOff,
  instanceOfKey,
  isLaneName,
  isNamespace,
  isOriginName,
  isServiceName,
  LOCAL_CLUSTER,
  NO_PROBER_WARNING,
  OVERRIDE_SUFFIX,
  PROBER_ELECTION,
  serviceOfPrefix,
  servicesPrefix,
  toLaneNamespace,
  toOriginKey,
} from './service-keys.ts';
export {
  type Condition,
  classifyInstance,
  classifyService,
  compileSearch,
  computeSlowStart,
  describeProblem,
  type Evidence,
  formatStatuses,
  instanceIdentity,
  isServing,
  preferLocal,
  REGISTRATION_TTL_MS,
} from './serving.ts';

export {
  CALLER_RETURN_MS,
  CLOSE_BAD_FRAME,
  CLOSE_SILENT,
  type ClientFrame,
  CloseCode,
  type FrameResult,
  type GapReason,
  type KvEvent,
  type KvItem,
  type KvSelection,
  LATENCY_SKETCH,
  RENEW_IDS_MAX,
  REPORT_BYTES_MAX,
  type ReportRow,
  type Routing,
  type ServerFrame,
  type ServiceEvent,
  type ServiceItem,
  type ServiceSelection,
  type StreamFrame,
  type SubFrame,
  SYNC_SERVICES_MAX,
  type SyncFrame,
  WATCH_PROTOCOL,
  WATCH_VERSION,
  type WatchSelection,
} from './ws-frames.ts';
