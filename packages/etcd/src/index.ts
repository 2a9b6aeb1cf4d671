export { chargedRoute, FREE_BYTES } from './charged-route.ts';
export type { TextParts } from './json/incremental-responses.ts';
export { parseFirst, parseFirstInSteps } from './json/parse.ts';
export type { JsonLine } from './json/responses.ts';
export { JsonScanner, TOO_DEEP } from './json/scanner.ts';
export type { JsonValue } from './json/values.ts';
export { chargeForEvents, countEventBytes } from './messages/event-batches.ts';
export { chained } from './messages/event-chain.ts';
export { callWhenDecoded, LONG_REQUEST_BYTES } from './messages/incremental-decoding.ts';
export { countBytes, ITEM_BYTES, LEASE_ID_BYTES, txnBytes } from './messages/sizes.ts';
export {
  evicted,
  GrpcStatus,
  invalidArgument,
  messageTooLarge,
  TIMEOUT_UNIT_MS,
  toGrpcStatus,
  tooManyRequests,
  transportClosing,
} from './messages/status.ts';
export { encode, encodeFramed, type ProtoCodec } from './protobuf/codec.ts';
export { NO_HEADER } from './protobuf/header.ts';
export type { RangePart } from './protobuf/kv-responses.ts';
export type { WatchMessage, WatchStreamRequest } from './protobuf/watch.ts';
export { createRoutes, type RpcRoute, type StreamRoute, type UnaryRoute } from './routes.ts';
export { JSON_LINES } from './rpc/encoding.ts';
export { type GrpcMethod, METHOD_ROWS, METHODS, type Method } from './rpc/methods.ts';
export type { GrpcObserver } from './rpc/observer.ts';
export type { CallStream, StreamSession } from './streams/session.ts';
