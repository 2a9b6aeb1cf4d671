export { ENVELOPE_BYTES, GRPC_LIMITS, type GrpcLimits } from './grpc-limits.ts';
export { type GrpcRoute, GrpcServer, type GrpcServerOptions } from './grpc-server.ts';
