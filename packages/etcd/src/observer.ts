import type { GrpcMethod } from './methods.ts';

/** Told what the server does, for metrics. Must not throw. */
export interface GrpcObserver {
  /** `clientVersion` is what the client says of itself, such as `3.6`. */
  grpcStarted(method: GrpcMethod, clientVersion?: string): void;
  /** `code` is gRPC's number. */
  grpcHandled(method: GrpcMethod, code: number, seconds: number): void;
  /** A message of a client; `bytes` with its prefix. */
  grpcReceived?(method: GrpcMethod, bytes: number): void;
  /** A message to a client. */
  grpcSent?(method: GrpcMethod, bytes: number): void;
}
