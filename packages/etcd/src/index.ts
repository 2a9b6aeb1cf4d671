export { JSON_PARTS_MAX, passedBound } from './json/bounds.ts';
export {
  type Decoded,
  decodeMessage,
  enumField,
  enumSpec,
  field,
  type MessageSpec,
  messageField,
} from './json/decode.ts';
export {
  errorBody,
  goString,
  invalidArgument,
  StatusError,
  streamErrorBody,
  tooManyRequests,
  transportClosing,
} from './json/errors.ts';
export {
  bytesOf,
  deleteRangeText,
  leaseTimeToLiveText,
  rangeText,
  type TextParts,
  txnBytes,
  txnText,
  wholeText,
} from './json/long-responses.ts';
export { bytes, flag, headerJson, list, number, object, openWithHeader, text } from './json/members.ts';
export { type JsonValue, parseFirst, parseMessage } from './json/parse.ts';
export {
  alarmListJson,
  bareJson,
  downgradeJson,
  hashJson,
  hashKvJson,
  headerOnlyJson,
  keyValueJson,
  leaseGrantJson,
  leaseKeepAliveJson,
  leaseLeasesJson,
  memberAddJson,
  membersJson,
  putJson,
  snapshotChunkJson,
  statusJson,
} from './json/responses.ts';
export { JsonScanner } from './json/scanner.ts';
export {
  CONCURRENCY_METHODS,
  ETCD_METHODS,
  HEALTH_METHODS,
  type Method,
  type MethodType,
  STREAM_METHODS,
} from './methods.ts';
export { type Codec, encode, encodeFramed, framed } from './protobuf/codec.ts';
export { NO_HEADER } from './protobuf/header.ts';
export { healthCheckRequest, healthCheckResponse } from './protobuf/health.ts';
export type { RangePart } from './protobuf/kv-responses.ts';
export { leaseKeepAliveRequest, leaseKeepAliveResponse } from './protobuf/lease.ts';
export { ProtoError } from './protobuf/reader.ts';
export {
  batchFrame,
  fragmentFrames,
  type WatchMessage,
  type WatchStreamRequest,
  watchRequest,
  watchResponse,
} from './protobuf/watch.ts';
