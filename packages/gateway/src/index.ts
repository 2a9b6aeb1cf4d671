export type { GrpcMethod } from '@muster/etcd';
export {
  createGateway,
  type Gateway,
  type GatewayOptions,
  type StaticFile,
} from './gateway.ts';
export type { FastPathResponder, RequestHead, Responder } from './http/exchange.ts';
export { listensOnLoopback, normalOrigin, OriginPolicy } from './http/origin-policy.ts';
export { defaultClientBytes } from './limits/default-memory-budget.ts';
export { DEFAULT_LIMITS, type GatewayLimits, gatewayLimits } from './limits/gateway-limits.ts';
export type { HistogramName, SampledName } from './ops/metric-names.ts';
export {
  Metrics,
  type MetricsIdentity,
  type MetricsSource,
} from './ops/metrics.ts';
export type { VersionInfo } from './ops/routes.ts';
export { openRatePolicy } from './rate/open-rate-policy.ts';
export type { RatePolicy } from './rate/rate-policy.ts';
export { isRedisUrl } from './rate/redis-url.ts';
export { createV1, type V1, type V1Deps } from './v1/index.ts';
export { isWebSocketUpgrade } from './websocket-server.ts';
