export {
  ACCESS_ROLE,
  type AccessGrant,
  BUILT_IN_ROLES,
  type BuiltInRole,
  type ConfigGrant,
  findServerName,
  formatGrant,
  type GrantKind,
  isCustomRole,
  isGatewayUser,
  isGrantRole,
  isInternalRole,
  isIssuerRole,
  isRuleUser,
  isServerName,
  isTokenRole,
  isUserRole,
  joinServiceName,
  LOGOUTS_ROLE,
  parseConfigRole,
  parseGrantRole,
  parseServiceRole,
  REVOKED_ROLE,
  ROOT,
  splitServiceName,
  toClientUser,
  toConfigRole,
  toGatewayUser,
  toGrantRole,
  toIssuerRole,
  toRuleUser,
  toServerName,
  toServiceRole,
  toStoreRoles,
} from './access-names.ts';
export {
  describeCleartext,
  hostAndPort,
  isCleartext,
  isLocal,
  isLoopback,
  isWildcard,
  PLAIN_HOST,
  PLAIN_URL,
  parseUrlPort,
  socketAddress,
  URL_BEGINS,
} from './addresses.ts';
export type { AnswerRow, AnswerSource, OwnTrial } from './answer-source.ts';
export {
  type AccessDocument,
  type ClaimRule,
  decodeAccess,
  encodeAccess,
  IMPERSONATE_METADATA,
  isAuthError,
  isForwarded,
  isPerson,
  isRefusal,
  isScopedToken,
  matchRule,
  matchUsers,
  NO_ACCESS,
  NO_PASSWORD_LOGIN,
  NO_SPACE_REMEDY,
  type OidcIssuer,
  permitted,
  readClaim,
  SCOPED_TOKEN_HEADER,
  suggestAccessLine,
  suggestGrantLine,
  suggestUserLine,
  unless,
} from './auth.ts';
export { ifAbsent, ifLease, ifModRevision } from './compares.ts';
export {
  CONFIG_FORMATS,
  decodeBinaryValue,
  encodeBinaryValue,
  findFormatOfMediaType,
  getFormatOfContent,
  getFormatOfFile,
  isBinary,
  isConfigFormat,
  type TextFormat,
} from './config-formats.ts';
export type { LayerId } from './config-keys.ts';
export {
  CONFIG_HEADS_PREFIX,
  CONFIG_PREFIX,
  CONFIG_RECORDS_PREFIX,
  CONFIG_SECRETS_PREFIX,
  CONFIG_STORE_PREFIX,
  type CopiedVersion,
  configKey,
  configVersionsPrefix,
  decodeConfigVersion,
  describeCopy,
  describePublishing,
  isConfigName,
  isOnlyAdopted,
  toConfigHistoryPrefix,
  toConfigLayerKey,
  toConfigSecretKey,
} from './config-keys.ts';
export {
  describeDrift,
  describeHiding,
  describeRolloutFailure,
  isHiddenKillSwitch,
  toRolloutExitStatus,
} from './config-outcome.ts';
export { escapeAsUtf16, extendPath, quote } from './config-paths.ts';
export { decodeText, decodeVerbatim, dropByteOrderMark, EncodingError } from './decode-text.ts';
export { parseDurationMs, parseSeconds } from './durations.ts';
export { ANY_EPOCH, DETAIL_METADATA, EPOCH_METADATA, formatEpoch } from './epoch.ts';
export {
  type CallStatus,
  classifyStatus,
  DISK_FULL_PREFIX,
  ERRORS,
  type ErrorCode,
  type ErrorRow,
  GrpcCode,
  grpcCodeOfRecipe,
  httpStatusOfGrpc,
  isError,
  KvError,
  listGrpcCodeNames,
  type Outcome,
} from './errors.ts';
export { CHECK_SCHEMAS, FIELD_SCHEMAS, FILTER_SCHEMAS } from './gen/instance-schemas.ts';
export {
  CHECK_MEMBERS,
  INSTANCE_FIELD_NAMES,
  INSTANCE_HEALTHS,
  INSTANCE_STATUSES,
  ORIGIN_SOURCES,
} from './gen/names.ts';
export { JsonText, parseExactJson, writeJson } from './json/exact-json.ts';
export {
  JSON_PARTS_MAX,
  LONG_JSON_NAME,
  measureJson,
  passedBound,
} from './json/json-bounds.ts';
export { fromBase64, idFromHex, idToHex, leaseIdFromHex, toBase64, toBase64Url } from './json/json-codec.ts';
export { tokenEnd, tokenStart, valueEnd } from './json/json-tokens.ts';
export { JSON_DEPTH_MAX, type JsonBody, parseJsonBody, repeatedName } from './json-body.ts';
export { type LaneScope, parseLaneNamespace, toLaneNamespace } from './lane-scope.ts';
export { findLatencyBin } from './latency-bins.ts';
export {
  CTL_LOCK_HOLDER,
  isQueueEntry,
  leaseInKey,
  parseLockKey,
  SEMAPHORE_PLACES,
  SEMAPHORE_QUEUE,
} from './lock-keys.ts';
export { parseServerFrame } from './parse-server-frame.ts';
export { parseUrl } from './parse-url.ts';
export { isPrefixPattern, listPatterns, matchesPattern, parsePrefix } from './patterns.ts';
export {
  DEFAULT_NAMESPACE,
  isInstanceId,
  isLaneName,
  isNamespace,
  isOriginName,
  isServiceName,
  isServicePattern,
  LOCAL_CLUSTER,
} from './resource-names.ts';
export type * from './resources.ts';
export { watchReason } from './watch-reason.ts';
export {
  type AnswerFrame,
  CALLER_RETURN_MS,
  CLOSE_BAD_FRAME,
  CLOSE_SILENT,
  type ClientFrame,
  CloseCode,
  type ConfigFrame,
  type ConfigSelection,
  type FrameResult,
  type GapReason,
  type KvEvent,
  type KvItem,
  type KvSelection,
  LATENCY_SKETCH,
  RENEW_IDS_MAX,
  REPORT_BYTES_MAX,
  type ReportRow,
  type Revoked,
  type Routing,
  type ServerFrame,
  type ServiceEvent,
  type ServiceItem,
  type ServiceSelection,
  type StreamFrame,
  type SubFrame,
  SYNC_SERVICES_MAX,
  type SyncFrame,
  type TrialFrame,
  WATCH_PROTOCOL,
  WATCH_VERSION,
  type WatchSelection,
} from './ws-frames.ts';
