/** The gateway's configurable limits. Each is a maximum unless it says otherwise. */
import { LIMITS } from '@muster/admission';
import { assert } from '@muster/base';
import { REGISTRY_LIMITS, type RegistryLimits } from '@muster/registry';

export type GatewayLimits = RegistryLimits & {
  /** One request body. The default fits etcd's request limit of 1.5 MiB, encoded as base64 in JSON. */
  readonly bodyBytes: number;
  /** One raw value under `/v1`. */
  readonly valueBytes: number;
  readonly keyBytes: number;
  /** The request line and the headers together. */
  readonly headerBytes: number;
  /** The time in which a request's headers must arrive. */
  readonly headersTimeoutMs: number;
  /** The time in which a request's body must arrive. */
  readonly requestTimeoutMs: number;
  /** Open TCP connections. */
  readonly connections: number;
  /** Open WebSockets. */
  readonly sockets: number;
  /** Open SSE streams, ndjson streams and long polls together. */
  readonly streams: number;
  /** One WebSocket frame from a client. */
  readonly frameBytes: number;
  /** Larger frames to a client are split into parts. A single event is never split. */
  readonly outFrameBytes: number;
  /** Subscriptions on one `/v1` WebSocket, or watches on one `/v3` WebSocket. */
  readonly subscriptionsPerSocket: number;
  /** Subscriptions to configurations on one `/v1` WebSocket. They are counted apart from the others. */
  readonly configsPerSocket: number;
  /** Unacknowledged revisions per subscription. */
  readonly credit: number;
  readonly creditDefault: number;
  /** When the send buffer of a socket or stream holds this much, backpressure sets in. */
  readonly bufferedBytes: number;
  /** Frames that a client may send before it gets `welcome`. One more closes its socket. */
  readonly pendingFrames: number;
  readonly pageItemsDefault: number;
  /** A page ends once its keys and values reach this size. */
  readonly pageBytes: number;
  /** Keys that one listing may scan before it is refused. */
  readonly scanItemsTotal: number;
  /** Lease ids in one keepalive batch. */
  readonly keepaliveIds: number;
  readonly longPollSeconds: number;
  /** The interval between bookmarks. Either side closes after 2.5 intervals of silence. */
  readonly heartbeatMs: number;
  /** The period over which clients spread their reconnects after a `goaway`. */
  readonly goawayJitterMs: number;
  /** The deadline of a request without `X-Timeout`. */
  readonly deadlineMs: number;
  readonly deadlineMaxMs: number;
  /** A `coalesce: key` subscription that is further behind than this gets a snapshot instead of history. */
  readonly replayRevisions: number;
  /** The interval at which the cluster's state is polled while a client watches it. */
  readonly clusterPollMs: number;
};

const KIB = 1024;
const MIB = 1024 * KIB;

export const DEFAULT_LIMITS: GatewayLimits = {
  ...REGISTRY_LIMITS,
  bodyBytes: 3 * MIB,
  valueBytes: 1.5 * MIB,
  keyBytes: 64 * KIB,
  headerBytes: 16 * KIB,
  headersTimeoutMs: 10_000,
  requestTimeoutMs: 60_000,
  connections: LIMITS.connections.capacity,
  sockets: LIMITS.webSockets.capacity,
  streams: LIMITS.streams.capacity,
  frameBytes: 64 * KIB,
  outFrameBytes: 256 * KIB,
  subscriptionsPerSocket: 256,
  configsPerSocket: 20_000,
  credit: 4096,
  creditDefault: 256,
  bufferedBytes: 1 * MIB,
  pendingFrames: 256,
  pageItemsDefault: 1000,
  pageBytes: 8 * MIB,
  scanItemsTotal: 100_000,
  keepaliveIds: 1000,
  longPollSeconds: 600,
  heartbeatMs: 15_000,
  goawayJitterMs: 5000,
  deadlineMs: 10_000,
  deadlineMaxMs: 60_000,
  replayRevisions: 10_000,
  clusterPollMs: 1000,
};

/** Merges `overrides` into the defaults. Throws if a limit is not a positive integer or contradicts another. */
export function gatewayLimits(overrides: Partial<GatewayLimits> = {}): GatewayLimits {
  const limits = { ...DEFAULT_LIMITS, ...overrides };
  for (const [name, value] of Object.entries(limits)) {
    assert(
      Number.isSafeInteger(value) && value > 0,
      `limit ${name} is ${value}: a whole number above 0 expected`,
    );
  }
  const atMost = (low: keyof GatewayLimits, high: keyof GatewayLimits): void =>
    assert(
      limits[low] <= limits[high],
      () => `limit ${low} is ${limits[low]}, above ${high} ${limits[high]}`,
    );
  atMost('valueBytes', 'bodyBytes');
  atMost('keyBytes', 'valueBytes');
  atMost('creditDefault', 'credit');
  atMost('sliceBytes', 'pageBytes');
  atMost('sliceItemsFirst', 'scanItems');
  atMost('scanItems', 'scanItemsTotal');
  atMost('deadlineMs', 'deadlineMaxMs');
  atMost('outFrameBytes', 'bufferedBytes');
  return limits;
}
