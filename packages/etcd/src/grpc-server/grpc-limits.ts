import { LIMITS } from '@muster/admission';

const KIB = 1024;
const MIB = 1024 * KIB;
const SECOND_MS = 1000;
const HOUR_MS = 3600 * SECOND_MS;

/** etcd adds this to `--max-request-bytes` to allow for gRPC's overhead. */
export const ENVELOPE_BYTES = 512 * KIB;

/** The limits of the gRPC server. The defaults are etcd's wherever etcd has the same limit. */
export const GRPC_LIMITS = {
  /**
   * The largest request: etcd's `--max-request-bytes` plus 512 KiB. A watch that allows fragments is split at this
   * size.
   */
  messageBytes: 1.5 * MIB + ENVELOPE_BYTES,
  /** Decoding stops at a transaction with more operations and compares than this, at all depths together. */
  txnItems: Number.POSITIVE_INFINITY,
  /** The most concurrent calls on one connection. etcd has no limit by default. */
  concurrentStreams: 0xffff_ffff,
  /** The most concurrent calls over all connections. */
  calls: LIMITS.grpcCalls.capacity,
  /** The number of unsent bytes per stream at which backpressure starts. */
  streamBufferBytes: MIB,
  /** The shortest permitted interval between a client's pings while it has calls open. */
  keepAliveMinMs: 5 * SECOND_MS,
  /** The shortest permitted interval while it has none open. */
  keepAliveIdleMinMs: 2 * HOUR_MS,
  /** The server pings a connection that has been silent for this long; 0 turns that off. */
  keepAlivePingMs: 2 * HOUR_MS,
  /** The time that the client has to answer the ping; 0 is no limit. */
  keepAliveTimeoutMs: 20 * SECOND_MS,
};

export type GrpcLimits = Readonly<Record<keyof typeof GRPC_LIMITS, number>>;
