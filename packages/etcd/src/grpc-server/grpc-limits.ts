import { LIMITS } from '@muster/admission';

/** The limits of the gRPC server. */
export type GrpcLimits = {
  /**
   * The largest request: etcd's `--max-request-bytes` plus 512 KiB. A watch that allows fragments is split at this
   * size.
   */
  readonly messageBytes: number;
  /** Decoding stops at a transaction with more operations and compares than this, at all depths together. */
  readonly txnItems: number;
  /** The most concurrent calls on one connection. etcd has no limit by default. */
  readonly concurrentStreams: number;
  /** The most concurrent calls over all connections. */
  readonly calls: number;
  /** The number of unsent bytes per stream at which backpressure starts. */
  readonly streamBufferBytes: number;
  /** The shortest permitted interval between a client's pings while it has calls open. */
  readonly keepAliveMinMs: number;
  /** The shortest permitted interval while it has none open. */
  readonly keepAliveIdleMinMs: number;
  /** The server pings a connection that has been silent for this long; 0 turns that off. */
  readonly keepAlivePingMs: number;
  /** The time that the client has to answer the ping. */
  readonly keepAliveTimeoutMs: number;
};

const KIB = 1024;
const MIB = 1024 * KIB;
const SECOND_MS = 1000;
const HOUR_MS = 3600 * SECOND_MS;

/** etcd adds this to `--max-request-bytes` to allow for gRPC's overhead. */
export const ENVELOPE_BYTES = 512 * KIB;

/** The defaults are etcd's wherever etcd has the same limit. */
export const GRPC_LIMITS: GrpcLimits = {
  messageBytes: 1.5 * MIB + ENVELOPE_BYTES,
  txnItems: Number.POSITIVE_INFINITY,
  concurrentStreams: 0xffff_ffff,
  calls: LIMITS.grpcCalls.capacity,
  streamBufferBytes: MIB,
  keepAliveMinMs: 5 * SECOND_MS,
  keepAliveIdleMinMs: 2 * HOUR_MS,
  keepAlivePingMs: 2 * HOUR_MS,
  keepAliveTimeoutMs: 20 * SECOND_MS,
};
