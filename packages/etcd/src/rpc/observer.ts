import type { GrpcMethod } from './methods.ts';

/** Receives the server's calls and messages, for metrics. Its methods must not throw. */
export interface GrpcObserver {
  /** `clientVersion` is the API version that the client reports, such as `3.6`. */
  grpcStarted(method: GrpcMethod, clientVersion?: string): void;
  /** `code` is the gRPC status code. */
  grpcHandled(method: GrpcMethod, code: number, seconds: number): void;
  /** A client sent a message. `bytes` includes the gRPC prefix, and is 0 for JSON. */
  grpcReceived?(method: GrpcMethod, bytes: number): void;
  /** The server sent a message. */
  grpcSent?(method: GrpcMethod, bytes: number): void;
}
