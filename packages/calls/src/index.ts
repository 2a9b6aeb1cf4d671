export type { RequestOutline } from './attempt/answered-requests.ts';
export { type Attempt, BODY_MAX_MS, LONG_MS } from './attempt/attempt.ts';
export { ServiceCall } from './attempt/call.ts';
export type { CallSpan } from './attempt/call-span.ts';
export type { Connections } from './attempt/connections.ts';
export { DECODING, type Decoded, isCorrupt } from './attempt/decompression-errors.ts';
export { DedicatedConnection } from './attempt/dedicated-connection.ts';
export { DispatcherCall, type DispatcherCallOptions, isIdempotent } from './attempt/dispatcher-call.ts';
export { closeAfterGrace, type DrainListener, STREAMS_MS } from './attempt/drains.ts';
export { isConnectionLost } from './attempt/failure.ts';
export { type BodyKind, GRPC_STATUSES, isStreamType } from './attempt/response-progress.ts';
export type { ServerCheck } from './attempt/server-check.ts';
export { TRIAL_PACE, TrafficMeter } from './attempt/traffic-meter.ts';
export { isUndiciTraced } from './attempt/undici-tracers.ts';
export { closeWebSockets, GOING_AWAY } from './attempt/websockets.ts';
export { formatAnswer, LOAD_PROBE, type LoadReport } from './load/exchange.ts';
export { LoadMeter, LoopMeter } from './load/load-meter.ts';
export { type OpenProbeConnection, openProbeConnection } from './load/probe-connection.ts';
export type { Explanation } from './pick/explanation.ts';
export type { Scheme } from './pick/scheme.ts';
export {
  buildLaneHeaders,
  readLane,
  readTraceContext,
  replaceLane,
  type TraceContext,
} from './route/lane-headers.ts';
export { isCheck, Operations } from './route/operation.ts';
export type { Route } from './route/route.ts';
export type { StickySession } from './route/session.ts';
export { formatList, ServicePool, type ServicePoolOptions } from './service-pool.ts';
export { logsInConnection } from './transport/connection-login.ts';
export { type CallHandler, RequestController } from './transport/handler.ts';
export {
  copyHeaders,
  HOST_PARAMETER,
  MISDIRECTED,
  pairHeaders,
  parseServiceHeader,
  qualifyName,
  readHeader,
  SERVICE_HEADER,
} from './transport/headers.ts';
export { dispatchWithNode, INSTANCE_IDLE_MS, needsNode } from './transport/node-request.ts';
export { RelayedBody } from './transport/relayed-body.ts';
export { REPLAY_BYTES_MAX } from './transport/replayable-body.ts';
export { dispatchOverTcp } from './transport/tcp-pool.ts';
