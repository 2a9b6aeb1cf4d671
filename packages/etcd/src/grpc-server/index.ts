export { ENVELOPE_BYTES, GRPC_LIMITS, type GrpcLimits } from './grpc-limits.ts';
export { GrpcServer, type GrpcServerOptions } from './grpc-server.ts';
