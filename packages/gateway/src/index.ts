export type { GrpcMethod } from '@muster/etcd';
export { defaultClientBytes } from './client-bytes.ts';
export {
  createGateway,
  type Gateway,
  type GatewayLog,
  type GatewayOptions,
  type StaticFile,
} from './gateway.ts';
export { DEFAULT_LIMITS, type GatewayLimits, gatewayLimits } from './limits.ts';
export type { RequestHead, Responder, ShortResponder } from './middleware/exchange.ts';
export { listensOnLoopback, normalOrigin, PageGuard } from './middleware/page-guard.ts';
export type { HistogramName, SampledName } from './ops/metric-names.ts';
export {
  createMetrics,
  Metrics,
  type MetricsIdentity,
  type MetricsSource,
} from './ops/metrics.ts';
export type { VersionInfo } from './ops/routes.ts';
export { openRateLimit } from './rate/open.ts';
export type { RateLimit } from './rate/rate-limit.ts';
export { isRedisUrl } from './rate/redis-url.ts';
export { turnsAtMember, withUpstreamTurns } from './upstream-turns.ts';
export { createV1, type SocketRoute, type V1, type V1Deps } from './v1/index.ts';
export { asksForSocket } from './ws/socket-server.ts';
